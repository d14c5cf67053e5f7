"""Extra requests for a release's recorded session. They run after those of docs/reference/samples.md and reuse their users."""

from collections.abc import Callable
from typing import Any

from scripts.make_api_samples import Step

LOFT = {
    "id": "loft", "name": "Loft", "timezone": "Europe/Berlin", "opens": "08:00", "closes": "20:00", "slot_minutes": 60,
    "seats": [{"id": "L1"}],
}  # fmt: skip
SEATS = {"id": "P1", "zone": "paid"}, {"id": "M1", "label": "Library", "kind": "room", "capacity": 4}
RULES = {
    "zone_rules": [{"zone": "paid", "groups": [], "passes_required": True}],
    "room_policy": {"longest_minutes": 180},
    "room_gap_minutes": 60,
}
DATE = "2030-12-03"
GUEST = {"name": "Vera Orlova", "email": "vera@example.org"}
BOOKINGS, PASSES, ASSIGNMENTS = "/api/v1/bookings", "/api/v1/admin/passes", "/api/v1/spaces/loft/assignments"
MEETING, ASSIGNMENT = BOOKINGS + "/{meeting_id}", ASSIGNMENTS + "/{assignment_id}"


def _id_as(name: str) -> dict[str, Callable[[Any, Any], str]]:
    return {name: lambda answer, _: str(answer["id"])}


def _place(seat_id: str, hour: int = 10) -> dict[str, Any]:
    return {"space_id": "loft", "seat_id": seat_id, "starts_at": f"{DATE}T{hour}:00:00+01:00"}


# fmt: off
STEPS = (
    Step("", 0, "POST", "/api/v1/admin/spaces", LOFT, "admin", expect=201),
    *(Step("", 0, "POST", "/api/v1/admin/spaces/loft/seats", seat, "admin", expect=201) for seat in SEATS),
    Step("", 0, "PATCH", "/api/v1/admin/spaces/loft", RULES, "admin"),
    Step("", 0, "PUT", "/api/v1/me/display-name", {"display_name": "Bob Ross"}, "bob", expect=204),
    Step("", 0, "PUT", "/api/v1/admin/users/{eve_id}/display-name", {"display_name": "Eve Curie"}, "admin", expect=204),
    Step("", 0, "PUT", "/api/v1/me/visibility", {"shown_to": "everybody"}, "eve", expect=204),
    Step("", 0, "GET", "/api/v1/me", user="bob", keep=_id_as("bob_id")),

    Step("", 0, "GET", f"/api/v1/rooms?date={DATE}&time=10:00&people=3", user="bob"),
    Step("", 0, "GET", "/api/v1/invitees?search=eve", user="bob"),
    Step("", 0, "POST", BOOKINGS, {**_place("M1"), "subject": "Planning", "attendees": [GUEST]}, "bob",
         keep=_id_as("meeting_id"), expect=201),
    Step("", 0, "PUT", MEETING + "/attendees", {"attendees": [GUEST, {"user_id": "{eve_id}"}]}, "bob"),
    Step("", 0, "POST", BOOKINGS, _place("M1", 11), "eve", expect=409),
    Step("", 0, "GET", MEETING, user="eve"),
    Step("", 0, "POST", MEETING + "/attendees/decline", user="eve"),
    Step("", 0, "POST", MEETING + "/end", user="bob", expect=409),

    Step("", 0, "POST", ASSIGNMENTS, {"seat_id": "L1", "user_id": "{eve_id}", "from": "2030-12-02", "weekdays": ["mon", "tue"]}, "admin",
         keep=_id_as("assignment_id"), expect=201),
    Step("", 0, "POST", BOOKINGS, _place("L1"), "bob", expect=409),
    Step("", 0, "POST", ASSIGNMENT + "/release", {"first": "2030-12-02", "last": DATE}, "eve"),
    Step("", 0, "POST", BOOKINGS, _place("L1"), "bob", expect=201),
    Step("", 0, "POST", ASSIGNMENT + "/reclaim", {"first": "2030-12-02"}, "eve"),
    Step("", 0, "GET", "/api/v1/assignments", user="eve"),
    Step("", 0, "GET", ASSIGNMENTS, user="admin"),
    Step("", 0, "PATCH", ASSIGNMENT, {"until": "2030-12-31"}, "admin"),
    Step("", 0, "GET", ASSIGNMENT, user="eve"),

    Step("", 0, "POST", BOOKINGS, _place("P1", 14), "bob", expect=409),
    Step("", 0, "POST", PASSES, {"user_id": "{bob_id}", "unit": "day", "amount": 10, "expires_on": "2030-12-31"}, "admin", expect=201),
    Step("", 0, "POST", PASSES, {"group_id": "founders", "unit": "room_hour", "amount": 7.5}, "admin", expect=201),
    Step("", 0, "POST", PASSES + "/corrections", {"user_id": "{bob_id}", "unit": "day", "amount": -1, "reason": "a mistake"}, "admin",
         expect=201),
    Step("", 0, "POST", PASSES + "/import", {"csv": "login,unit,amount\neve,day,5\n"}, "admin"),
    Step("", 0, "GET", f"/api/v1/spaces/loft/cost?seat_id=P1&starts_at={DATE}T13:00:00Z", user="bob"),
    Step("", 0, "POST", BOOKINGS, _place("P1", 14), "bob", expect=201),
    Step("", 0, "GET", "/api/v1/me/passes", user="bob"),
    Step("", 0, "GET", PASSES, user="admin"),
    Step("", 0, "GET", PASSES + "/ledger", user="admin"),

    Step("", 0, "POST", "/api/v1/series", {**_place("M1", 16), "rrule": "FREQ=WEEKLY;COUNT=2"}, "bob", keep=_id_as("meetings_id"), expect=201),
    Step("", 0, "PATCH", "/api/v1/series/{meetings_id}", {"subject": "Review", "attendees": [GUEST]}, "bob"),
    Step("", 0, "GET", MEETING + "/refund", user="bob"),
    Step("", 0, "PATCH", "/api/v1/admin/settings", {"directory": "everyone"}, "admin"),
    Step("", 0, "PUT", "/api/v1/me/directory", {"listed": False}, "eve", expect=204),
    Step("", 0, "GET", "/api/v1/me/directory", user="eve"),
    Step("", 0, "GET", "/api/v1/me/inbox", user="bob"),
    Step("", 0, "POST", "/api/v1/me/inbox/read", {"index": 1}, "bob", expect=204),
    Step("", 0, "POST", "/api/v1/admin/import", {"what": "people", "csv": "login,email\nmarch,march@example.org\n"}, "admin"),
    Step("", 0, "POST", "/api/v1/admin/invitations/people", {"by_mail": False}, "admin",
         keep={"personal_code": lambda answer, _: str(answer["items"][0]["code"])}),
    Step("", 0, "POST", "/api/v1/auth/invitation/check", {"code": "{personal_code}"}),
    Step("", 0, "POST", "/api/v1/auth/invitation/accept", {"code": "{personal_code}", "password": "a long pass phrase"}),

    Step("", 0, "GET", f"/api/v1/spaces/loft/day?date={DATE}", user="admin"),
    Step("", 0, "GET", f"/api/v1/spaces/loft/availability?date={DATE}", user="bob"),
    Step("", 0, "DELETE", ASSIGNMENT, user="admin", expect=204),

    Step("", 0, "POST", "/api/v1/admin/users/{eve_id}/last-day", {"last_day": "2030-12-31"}, "admin", expect=204),
    Step("", 0, "POST", "/api/v1/admin/spaces/loft/seats", {"id": "L2"}, "admin", expect=201),
    Step("", 0, "PATCH", "/api/v1/admin/spaces/loft", {"slot_minutes": 30, "policy": {"passes_required": True}}, "admin"),
)
# fmt: on
