"""Who may do what. One table has a valid request for each route that names somebody's object, and the callers who succeed.

Everybody else gets 404, so that an id reveals nothing, unless the row lists the caller as `forbidden`, which is 403. A refusal
changes nothing. The routes under `/admin/` need a row only if they admit more than administrators.
"""

import re
from collections.abc import Iterator, Set
from typing import Any, NamedTuple

import msgspec
import pytest

from deskraft.api.app import API_ROUTES
from deskraft.api.core.problems import TYPE_PREFIX
from tests.api.conftest import HOOK_URL
from tests.api.support.accounts import id_of
from tests.api.support.bookings import create_booking
from tests.api.support.callers import (
    ADMIN,
    ATTENDEE,
    BOT,
    DEPUTY,
    MEMBER,
    OTHER_STAFF,
    OWNER,
    PLAIN_TOKEN,
    STAFF,
    place,
)
from tests.api.support.events import listen
from tests.api.support.paths import BOOKINGS, REQUIRED_QUERIES, WEEK
from tests.api.support.rooms import VERA
from tests.api.support.spaces import reserve_attic

EVERYBODY = {OWNER, DEPUTY, BOT, ATTENDEE, MEMBER, STAFF, OTHER_STAFF, ADMIN, PLAIN_TOKEN}
FRONT_DESK = {STAFF, ADMIN}
ALL_STAFF = {STAFF, OTHER_STAFF, ADMIN}
MANAGERS = {OWNER, DEPUTY, BOT, STAFF, ADMIN}
TOKENS = {PLAIN_TOKEN, BOT}
OTHER_SESSIONS = EVERYBODY - {OWNER, *TOKENS}


class Row(NamedTuple):
    request: str
    succeed: Set[str]
    body: Any = None
    forbidden: Set[str] = frozenset()
    get_nothing: Set[str] = frozenset()  # These callers get an empty list, or a 204 that changes nothing.


def only(succeed: Set[str], request: str, body: Any = None, get_nothing: Set[str] = frozenset()) -> Row:
    """Return a row in which every refusal is 403."""
    return Row(request, succeed, body, EVERYBODY, get_nothing)


FOR_ALICE = {"user_id": "{alice}"}
FREE_DESK = place("A1", "12-07") | FOR_ALICE
WEEKLY = FREE_DESK | {"rrule": "FREQ=WEEKLY;COUNT=2"}
AT_NOON = "date=2026-12-01&time=12:00&space_id=hq"
COST = "/api/v1/spaces/hq/cost?seat_id=B1&starts_at=2026-12-01T09:00:00Z"
FIXED_DESK = "/api/v1/spaces/hq/assignments/{fixed_desk}"
DAYS = FOR_ALICE | {"unit": "day"}

TABLE = [
    # One booking.
    Row("GET /api/v1/bookings/{meeting}", MANAGERS | {ATTENDEE}),
    Row("GET /api/v1/bookings/{meeting}/calendar", MANAGERS | {ATTENDEE}),
    Row("GET /api/v1/bookings/{meeting}/history", MANAGERS),
    Row("GET /api/v1/bookings/{meeting}/refund", MANAGERS),
    Row("POST /api/v1/bookings/{meeting}/note", MANAGERS, {"note": "tea"}),
    Row("POST /api/v1/bookings/{meeting}/move", MANAGERS, {"starts_at": "2026-12-01T12:00:00+03:00"}),
    Row("POST /api/v1/bookings/{meeting}/cancel", MANAGERS, {}),
    Row("POST /cancel", MANAGERS, {"booking_id": "{meeting}"}),
    Row("POST /api/v1/bookings/{cancelled}/restore", MANAGERS, {}),
    Row("PUT /api/v1/bookings/{meeting}/attendees", MANAGERS, {"attendees": []}),
    Row("PATCH /api/v1/bookings/{meeting}/attendees", MANAGERS, {"remove_attendees": [VERA]}),
    Row("POST /api/v1/bookings/{meeting}/attendees/decline", {ATTENDEE}, {}),
    Row("POST /api/v1/bookings/{running}/checkin", MANAGERS | {ATTENDEE}, {}),
    Row("POST /api/v1/bookings/{running}/end", MANAGERS, {}),
    Row("POST /api/v1/bookings/{running}/no-show", FRONT_DESK, {}, forbidden=MANAGERS),
    Row("POST /api/v1/bookings/{running}/free", FRONT_DESK, {}, forbidden=MANAGERS),
    Row("POST /api/v1/bookings/{requested}/approve", FRONT_DESK, {}, forbidden=MANAGERS),
    Row("POST /api/v1/bookings/{requested}/decline", FRONT_DESK, {}, forbidden=MANAGERS),
    # A series.
    Row("GET /api/v1/series/{series}", MANAGERS),
    Row("PATCH /api/v1/series/{series}", MANAGERS, {"subject": "Plans"}),
    Row("POST /api/v1/series/{series}/move", MANAGERS, {"time": "12:00"}),
    Row("POST /api/v1/series/{series}/move/preview", MANAGERS, {"time": "12:00"}),
    Row("POST /api/v1/series/{series}/extend", MANAGERS, {"until": "2026-12-23"}),
    Row("POST /api/v1/series/{series}/extend/preview", MANAGERS, {"until": "2026-12-23"}),
    Row("POST /api/v1/series/{series}/restore", MANAGERS, {"booking_id": "{cancelled_date}"}),
    Row("POST /api/v1/series/{series}/cancel", MANAGERS, {}),
    Row("POST /api/v1/series/{requested_series}/approve", FRONT_DESK, {}, forbidden=MANAGERS),
    Row("POST /api/v1/series/{requested_series}/decline", FRONT_DESK, {}, forbidden=MANAGERS),
    # A place on the waitlist, and a fixed desk.
    Row("GET /api/v1/waitlist/{waiting}", MANAGERS),
    Row("POST /api/v1/waitlist/{waiting}/leave", MANAGERS, {}),
    Row(f"GET {FIXED_DESK}", MANAGERS),
    Row(f"POST {FIXED_DESK}/release", MANAGERS, {"first": "2026-12-23", "last": "2026-12-23"}),
    Row(f"POST {FIXED_DESK}/reclaim", MANAGERS, {"first": "2026-12-22", "last": "2026-12-22"}),
    only(FRONT_DESK, f"PATCH {FIXED_DESK}", {"until": "2026-12-31"}),
    only(FRONT_DESK, f"DELETE {FIXED_DESK}"),
    only(
        FRONT_DESK,
        "POST /api/v1/spaces/hq/assignments",
        {"seat_id": "A1", "user_id": "{bob}", "from": "2026-12-21"},
    ),
    # Booking for Alice.
    only(MANAGERS, "POST /api/v1/bookings", FREE_DESK),
    only(
        MANAGERS,
        "POST /book",
        {"space": "hq", "seat": "A1", "date": "2026-12-07", "time": "10:00"} | FOR_ALICE,
    ),
    only(MANAGERS, "POST /api/v1/series", WEEKLY),
    only(MANAGERS, "POST /api/v1/series/preview", WEEKLY),
    only(MANAGERS, "POST /api/v1/waitlist", place("A1", "12-03", 11) | FOR_ALICE),
    # What Alice could book, or move her booking to.
    only(MANAGERS, "GET /api/v1/spaces/hq/availability?date=2026-12-01&user_id={alice}"),
    # Only a deputy gets more than without `user_id`; see test_availability_for_others.py.
    Row("GET /api/v1/spaces?user_id={alice}", EVERYBODY),
    only(MANAGERS, f"GET /api/v1/suggestions?{AT_NOON}&user_id={{alice}}"),
    only(MANAGERS, f"GET /api/v1/rooms?{AT_NOON}&user_id={{alice}}"),
    only(MANAGERS, f"GET {COST}&user_id={{alice}}"),
    Row(f"GET /api/v1/suggestions?{AT_NOON}&booking_id={{requested}}", MANAGERS),
    Row(f"GET /api/v1/rooms?{AT_NOON}&booking_id={{meeting}}", MANAGERS),
    Row(f"GET {COST}&booking_id={{meeting}}", MANAGERS),
    Row("GET /api/v1/spaces/hq/availability?date=2026-12-01&booking_id={meeting}", MANAGERS),
    # Alice's lists.
    only(MANAGERS, "GET /api/v1/bookings?user_id={alice}", get_nothing={OTHER_STAFF}),
    only(MANAGERS, "GET /api/v1/agenda?user_id={alice}", get_nothing={OTHER_STAFF}),
    only({OWNER, DEPUTY, ADMIN}, "GET /api/v1/me/week?user_id={alice}"),
    only({OWNER, DEPUTY}, "GET /api/v1/me/passes?user_id={alice}"),
    only(MANAGERS, "GET /api/v1/series?user_id={alice}", get_nothing={OTHER_STAFF}),
    only(MANAGERS, "GET /api/v1/waitlist?user_id={alice}", get_nothing={OTHER_STAFF}),
    only(MANAGERS, "GET /api/v1/assignments?user_id={alice}", get_nothing={OTHER_STAFF}),
    # Alice's account. No token may manage an account.
    Row("DELETE /api/v1/me/sessions/{session}", {OWNER}, forbidden=TOKENS),
    Row("DELETE /api/v1/me/tokens/{token}", {OWNER}, forbidden=TOKENS),
    Row("DELETE /api/v1/me/calendars/{calendar}", {OWNER}, forbidden=TOKENS, get_nothing=OTHER_SESSIONS),
    Row("DELETE /api/v1/me/devices/{device}", {OWNER}, forbidden=TOKENS, get_nothing=OTHER_SESSIONS),
    Row("DELETE /api/v1/me/factors/{factor}", {OWNER}, forbidden=TOKENS),
    Row("POST /api/v1/me/factors/{factor}/keep", {OWNER}, {}, forbidden=TOKENS),
    Row("POST /api/v1/me/security-log/{log_entry}/not-me", {OWNER}, {}, forbidden=TOKENS),
    # The front desk.
    only(FRONT_DESK, "GET /api/v1/spaces/hq/day?date=2026-12-01"),
    only(FRONT_DESK, "GET /api/v1/spaces/hq/requests"),
    only(FRONT_DESK, "GET /api/v1/spaces/hq/kiosks"),
    only(FRONT_DESK, "POST /api/v1/spaces/hq/kiosks", {"name": "Door"}),
    only(FRONT_DESK, "DELETE /api/v1/spaces/hq/kiosks/{kiosk}"),
    only(ALL_STAFF | {BOT}, "GET /api/v1/people/{login}"),
    # Passes are valid in every space, so all staff handle them.
    only(ALL_STAFF, "GET /api/v1/admin/passes?user_id={alice}"),
    only(ALL_STAFF, "GET /api/v1/admin/passes/ledger?user_id={alice}"),
    only(ALL_STAFF, "GET /api/v1/admin/passes/plan-change?unit=day&user_id={alice}"),
    only(ALL_STAFF, "POST /api/v1/admin/passes", DAYS | {"amount": 1}),
    only(ALL_STAFF, "POST /api/v1/admin/passes/corrections", DAYS | {"amount": -1, "reason": "A mistake"}),
    only(ALL_STAFF, "POST /api/v1/admin/passes/stop-plan", DAYS),
]

# Who finds the seat A1 in a read while its zone is hidden. An administrator's plain token sees it, but is not offered it.
SEE_HIDDEN = FRONT_DESK | {PLAIN_TOKEN}
HIDDEN_SEAT_TABLE = {
    "/api/v1/spaces": SEE_HIDDEN,
    "/api/v1/spaces/hq": SEE_HIDDEN,
    "/api/v1/spaces/hq/availability?date=2026-12-01": SEE_HIDDEN,
    "/api/v1/spaces/hq/now": SEE_HIDDEN,
    "/api/v1/spaces/hq/seats/A1/day?date=2026-12-01": SEE_HIDDEN,
    "/api/v1/spaces/hq/qr?seat_id=A1": SEE_HIDDEN,
    "/api/v1/events?after=0&type=deskraft.space": SEE_HIDDEN,
    f"/api/v1/suggestions?{AT_NOON}": FRONT_DESK,
}

# These parts of a path name something public, a node, or a secret that is itself the permission.
NOBODYS = {"space_id", "seat_id", "provider", "id", "index", "link", "key", "secret"}
# These requests name an invitee, or a date of the series in their path.
NOT_AN_OWNER = {"attendees", "add_attendees", "remove_attendees", "from_booking_id"}


async def result_of(callers, caller: str, row: Row) -> str:
    """Send the request, and return "succeeds", "gets nothing" or the refusal's status, with any tables that a refusal changed."""
    response = await callers.send(caller, row.request, row.body)
    if response.status == 403:
        code = (await response.json())["type"].removeprefix(TYPE_PREFIX)
        assert code == "forbidden" or (caller in TOKENS and code == "not-in-scope"), row.request
    if not response.ok:
        return " ".join([str(response.status), *callers.changed_tables()])
    if not row.get_nothing:
        return "succeeds"
    if response.status == 204:
        return "succeeds" if callers.changed_tables() else "gets nothing"
    return "gets nothing" if b'{"items":[]' in await response.read() else "succeeds"


def expected_result(row: Row, caller: str) -> str:
    if caller in row.succeed:
        return "succeeds"
    if caller in row.get_nothing:
        return "gets nothing"
    return "403" if caller in row.forbidden else "404"


@pytest.mark.parametrize("row", TABLE, ids=lambda row: row.request)
async def test_only_the_listed_callers_succeed(callers, row):
    results = {caller: await result_of(callers, caller, row) for caller in sorted(EVERYBODY)}
    assert results == {caller: expected_result(row, caller) for caller in EVERYBODY}


@pytest.mark.slow
async def test_only_the_listed_callers_see_a_hidden_seat(callers):
    await reserve_attic(callers.node, hidden=True)
    for path, expected in HIDDEN_SEAT_TABLE.items():
        responses = {caller: await callers.node.get(path, token) for caller, token in callers.tokens.items()}
        seeing = {
            caller for caller, response in responses.items() if re.search(r"\bA1\b", await response.text())
        }
        assert seeing == expected, path
        if PLAIN_TOKEN in seeing and (etag := responses[PLAIN_TOKEN].headers.get("ETag")):
            again = await callers.node.get(path, callers.tokens[MEMBER], If_None_Match=etag)
            assert again.status == responses[MEMBER].status, path


@pytest.mark.slow
async def test_stream_names_a_hidden_seat_to_a_plain_token_but_not_to_a_member(callers):
    admin = await reserve_attic(callers.node, hidden=True)
    display = await listen(callers.node, callers.tokens[PLAIN_TOKEN], "?type=deskraft.seat.state")
    member = await listen(callers.node, callers.tokens[MEMBER], "?type=deskraft.seat.state")
    for seat_id in ("A1", "A2"):
        await create_booking(callers.node, admin, seat_id=seat_id, user_id=callers.ids["bob"])
    assert [(await stream.event())["subject"][-2:] for stream in (display, member)] == ["A1", "A2"]


@pytest.mark.slow
async def test_invited_administrators_plain_token_sees_a_meeting_as_an_attendee_does(callers):
    node, meeting = callers.node, f"{BOOKINGS}/{callers.ids['meeting']}"
    attendees = [{"user_id": await id_of(node, callers.tokens[ADMIN])}, VERA]
    assert (await node.put(f"{meeting}/attendees", {"attendees": attendees}, callers.tokens[OWNER])).ok
    assert (await node.post(f"{meeting}/note", {"note": "a quiet corner"}, callers.tokens[OWNER])).ok
    for path in (meeting, BOOKINGS, f"{WEEK}?space_id=hq&date=2026-12-01"):
        for caller in (PLAIN_TOKEN, ADMIN):
            text = await (await node.get(path, callers.tokens[caller])).text()
            assert "Budget" in text
            assert ("a quiet corner" in text) == (VERA["email"] in text) == (caller == ADMIN), (path, caller)


def rows_of(route) -> list[Row]:
    pattern = f"{route.method} " + re.sub(r"\{\w+\}", "[^/]+", route.path)
    return [row for row in TABLE if re.fullmatch(pattern, row.request.partition("?")[0])]


def is_for_administrators(route) -> bool:
    return "/admin/" in route.path and not rows_of(route)


def admin_row(route) -> Row:
    """Return a row with the route's example as its body. Only a missing check of rights would get as far as an unknown id."""
    path = route.path.replace("{space_id}", "hq").replace("{seat_id}", "A1")
    path = re.sub(r"\{\w+\}", lambda name: "{alice}" if name[0] == "{user_id}" else "unknown", path)
    body = route.example
    if body is not None:
        body = body | {name: HOOK_URL for name in ("url", "issuer") if name in body}
    return only({ADMIN}, f"{route.method} {path}{REQUIRED_QUERIES.get(route.path, '')}", body)


@pytest.mark.system
async def test_admin_routes_refuse_everybody_but_administrators(callers):
    results = {}
    for route in filter(is_for_administrators, API_ROUTES):
        row = admin_row(route)
        for caller in sorted(EVERYBODY - {ADMIN}):
            results[row.request, caller] = await result_of(callers, caller, row)
    assert len(results) > 500
    assert {attempt: result for attempt, result in results.items() if result != "403"} == {}


def fields_of(body: msgspec.inspect.Type) -> Iterator[str]:
    """Yield the names of a body's fields, at any depth."""
    for field in getattr(body, "fields", ()):
        if field.name not in NOT_AN_OWNER:
            yield field.name
            yield from fields_of(field.type)
    for part in (*getattr(body, "types", ()), getattr(body, "type", None), getattr(body, "item_type", None)):
        if part is not None:
            yield from fields_of(part)


def test_every_route_that_names_somebodys_object_has_a_row():
    missing = []
    for route in API_ROUTES:
        if is_for_administrators(route):
            continue
        rows = rows_of(route)
        if set(re.findall(r"\{(\w+)\}", route.path)) - NOBODYS and not rows:
            missing.append(f"{route.method} {route.path}")
        parameters = [parameter.name for parameter in route.query]
        fields = fields_of(msgspec.inspect.type_info(route.body)) if route.body else ()
        for name in (*parameters, *fields):
            is_used = any(name in f"{row.request} {row.body}" for row in rows)
            if name.endswith(("user_id", "user_ids", "booking_id")) and not is_used:
                missing.append(f"{route.method} {route.path} with {name}")
    assert missing == []
