"""HTTP tests of the front desk: the staff's day view with names, and actions that staff take on behalf of others."""

import csv
import io
from typing import Any

import pytest

from deskraft.api.core.transport import pacing
from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.api.support.accounts import create_clerk, id_of
from tests.api.support.bookings import PLACE, create_booking
from tests.api.support.events import listen
from tests.api.support.paths import BOOKINGS, EVENTS, FRONT_DESK_DAY


async def test_day_view_lists_bookings_only_for_staff_of_space(node: Node) -> None:
    alice, clerk, other = (
        await node.user(),
        await create_clerk(node),
        await create_clerk(node, "berlin", login="other"),
    )
    mine = await create_booking(node, alice, seat_id="A2", note="a quiet place, please")
    guest = await create_booking(node, clerk, guest={"name": "Vera"}, slots=2)
    early = await create_booking(node, alice, starts_at="2026-12-01T08:00:00+03:00")
    await create_booking(node, alice, starts_at="2026-12-02T08:00:00+03:00")
    answer = await node.get(FRONT_DESK_DAY, clerk)
    day = await answer.json()
    assert {name: day[name] for name in ("space_id", "date", "timezone")} == {
        "space_id": "hq",
        "date": "2026-12-01",
        "timezone": "Europe/Moscow",
    }
    user = {"id": mine["user_id"], "login": "alice", "display_name": None}
    assert day["items"] == [
        {
            "id": booking["id"],
            "seat_id": booking["seat_id"],
            "starts_at": booking["starts_at"],
            "ends_at": booking["ends_at"],
            "status": "confirmed",
            "checked_in": False,
            "user": who,
            "guest": booking["guest"],
            "note": booking["note"],
            "seat_unavailable": False,
            "assignment_id": None,
            "visitors": [],
            "no_show_from": booking["starts_at"].replace(":00:00+", ":15:00.000+"),
            "passes_paid": False,
            "began_at": None,
            "left_at": None,
            "revision": booking["revision"],
            "answers": {},
        }
        for booking, who in ((early, user), (guest, None), (mine, user))
    ]
    assert (await node.get(FRONT_DESK_DAY, await node.admin())).status == 200
    for token in (alice, other):
        await expect_problem(await node.get(FRONT_DESK_DAY, token), 403, "forbidden")
    await expect_problem(await node.get(FRONT_DESK_DAY), 401, "unauthenticated")
    await expect_problem(await node.get(FRONT_DESK_DAY.replace("hq", "none"), clerk), 404, "not-found")
    await expect_problem(await node.get("/api/v1/spaces/hq/day", clerk), 422, "invalid-parameter")


async def test_day_view_shows_check_ins_and_no_shows(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pacing, "ROWS_A_TURN", 1)
    clerk, admin = await create_clerk(node), await node.admin()
    await node.post("/api/v1/admin/spaces/hq/checkin", {"grace_minutes": 15}, admin)
    came, late, never = [
        await create_booking(node, clerk, seat_id=seat, guest={"name": seat}) for seat in ("A1", "A2", "A3")
    ]
    assert (await node.post(f"{BOOKINGS}/{never['id']}/cancel", None, clerk)).status == 200
    node.replica.set_clock("2026-12-01T10:00:00+03:00")
    clerk = (await node.tokens("clerk"))["access_token"]
    assert (await node.post(f"{BOOKINGS}/{came['id']}/checkin", None, clerk)).status == 200
    node.replica.set_clock("2026-12-01T10:15:00+03:00")
    # The login appends a log entry, which fires the due release timer.
    clerk = (await node.tokens("clerk"))["access_token"]
    items = (await (await node.get(FRONT_DESK_DAY, clerk)).json())["items"]
    assert [(each["id"], each["status"], each["checked_in"]) for each in items] == [
        (came["id"], "confirmed", True),
        (late["id"], "released", False),
    ]


async def test_day_view_csv_escapes_spreadsheet_formulas(node: Node) -> None:
    clerk = await create_clerk(node)
    made = await create_booking(node, clerk, guest={"name": "=HYPERLINK(1)"}, note="+7 999")
    answer = await node.get(f"{FRONT_DESK_DAY}&format=csv", clerk)
    assert (answer.content_type, answer.headers["Cache-Control"]) == ("text/csv", "no-store")
    assert answer.headers["Content-Disposition"] == 'attachment; filename="hq-2026-12-01.csv"'
    (row,) = csv.DictReader(io.StringIO(await answer.text()))
    assert row == {
        "seat_id": "A1",
        "starts_at": made["starts_at"],
        "ends_at": made["ends_at"],
        "status": "confirmed",
        "checked_in": "no",
        "login": "",
        "guest": "'=HYPERLINK(1)",
        "note": "'+7 999",
        "id": made["id"],
        "display_name": "",
        "visitors": "",
        "passes_paid": "no",
    }


async def test_booking_made_by_staff_belongs_to_member_and_is_audited(node: Node) -> None:
    alice, clerk = await node.user(), await create_clerk(node)
    found = await (await node.get("/api/v1/people/ALICE", clerk)).json()
    assert found == {"id": await id_of(node, alice), "login": "alice", "display_name": None}
    made = await create_booking(node, clerk, user_id=found["id"], note="as always")
    assert (made["user_id"], made["guest"], made["note"]) == (found["id"], None, "as always")
    seen = await node.get(f"{BOOKINGS}/{made['id']}", alice)
    assert (await seen.json(), seen.headers["ETag"]) == (made, f'"{made["revision"]}"')
    moved = await node.post(
        f"{BOOKINGS}/{made['id']}/move", {"seat_id": "A2"}, clerk, If_Match=f'"{made["revision"]}"'
    )
    assert (moved.status, (await moved.json())["note"]) == (200, "as always")
    late = await node.post(f"{BOOKINGS}/{made['id']}/cancel", None, clerk, If_Match=f'"{made["revision"]}"')
    await expect_problem(late, 412, "revision-changed")
    assert (await node.post(f"{BOOKINGS}/{made['id']}/cancel", None, alice)).status == 200
    steps = (await (await node.get(f"{BOOKINGS}/{made['id']}/history", clerk)).json())["items"]
    clerk_id = await id_of(node, clerk)
    assert [each["by_user_id"] for each in steps] == [clerk_id, clerk_id, found["id"]]
    audit = (await (await node.get("/api/v1/admin/audit", await node.admin())).json())["items"]
    assert [(each["what"], each["actor_login"], each["subject_login"], each["detail"]) for each in audit] == [
        ("booking-moved", "clerk", "alice", made["id"]),
        ("booked-for", "clerk", "alice", made["id"]),
        ("staff-changed", "admin", "clerk", "hq"),
    ]


async def test_guest_booking_via_shorthand_endpoint_is_idempotent(node: Node) -> None:
    clerk = await create_clerk(node)
    body = {"seat": "A1", "date": "2026-12-01", "time": "10:00", "guest": {"name": "Vera"}}
    first, again = [await node.post("/book", body, clerk, Idempotency_Key="k") for _ in range(2)]
    assert await first.json() == await again.json()
    made = await first.json()
    assert (made["user_id"], made["guest"]) == (None, {"name": "Vera"})
    other = body | {"guest": {"name": "Vera O."}}
    await expect_problem(await node.post("/book", other, clerk, Idempotency_Key="k"), 422, "key-reused")


@pytest.mark.parametrize(
    ("whom", "status", "code"),
    [
        ({"user_id": "nobody"}, 404, "user-not-found"),
        ({"user_id": "blocked"}, 409, "person-blocked"),
        ({"user_id": "x", "guest": {"name": "Vera"}}, 422, "invalid-body"),
        ({"guest": {"name": " "}}, 422, "invalid-body"),
        ({"guest": {"name": "x" * 101}}, 422, "invalid-body"),
        ({"guest": {"name": "Vera\u202e"}}, 422, "invalid-body"),
        ({"guest": {"name": "Vera", "age": 7}}, 422, "invalid-body"),
        ({"guest": "Vera"}, 422, "invalid-body"),
        ({"note": "x" * 201}, 422, "invalid-body"),
        ({"note": "two\nlines"}, 422, "invalid-body"),
    ],
    ids=lambda value: str(value)[:40],
)
async def test_booking_for_invalid_user_guest_or_note_is_rejected(
    node: Node, whom: dict[str, Any], status: int, code: str
) -> None:
    clerk = await create_clerk(node)
    if whom.get("user_id") == "blocked":
        whom = {"user_id": await node.register("mallory")}
        admin = await node.admin()
        assert (await node.post(f"/api/v1/admin/users/{whom['user_id']}/block", None, admin)).status == 204
    await expect_problem(await node.post(BOOKINGS, PLACE | whom, clerk), status, code)
    assert not node.replica.state.bookings.by_id


async def test_members_and_other_spaces_staff_cannot_act_for_others(node: Node) -> None:
    alice, bob, clerk = await node.user(), await node.user("bob"), await create_clerk(node, "berlin")
    mine = await create_booking(node, alice)
    for token in (bob, clerk):
        for whom in ({"user_id": await id_of(node, alice)}, {"guest": {"name": "Vera"}}):
            refused = await node.post(BOOKINGS, PLACE | {"seat_id": "A2"} | whom, token)
            await expect_problem(refused, 403, "forbidden")
        for path, body in (("cancel", None), ("checkin", None), ("move", {"seat_id": "A2"})):
            refused = await node.post(f"{BOOKINGS}/{mine['id']}/{path}", body, token)
            await expect_problem(refused, 404, "booking-not-found")
        for path in ("", "/history"):
            refused = await node.get(f"{BOOKINGS}/{mine['id']}{path}", token)
            await expect_problem(refused, 404, "booking-not-found")
    await expect_problem(await node.get("/api/v1/people/alice", bob), 403, "forbidden")
    for nobody in ("alic", "x", "a%20b", "nobody"):
        await expect_problem(await node.get(f"/api/v1/people/{nobody}", clerk), 404, "user-not-found")


async def test_staff_roles_are_shown_to_user_and_admin_and_cleared_on_block(node: Node) -> None:
    clerk, admin = await create_clerk(node, "hq", "berlin"), await node.admin()
    me = await (await node.get("/api/v1/me", clerk)).json()
    assert me["staff_of"] == ["berlin", "hq"]
    path = f"/api/v1/admin/users/{me['id']}"
    assert (await (await node.get(path, admin)).json())["staff_of"] == ["berlin", "hq"]
    assert (await (await node.get("/api/v1/me/export", clerk)).json())["profile"]["staff_of"] == [
        "berlin",
        "hq",
    ]
    await expect_problem(
        await node.post(f"{path}/staff", {"staff_of": ["none"]}, admin), 422, "unknown-space"
    )
    await expect_problem(await node.post(f"{path}/staff", {"staff_of": []}, clerk), 403, "forbidden")
    assert (await node.post(f"{path}/block", None, admin)).status == 204
    assert (await (await node.get(path, admin)).json())["staff_of"] == []
    await expect_problem(await node.post(f"{path}/staff", {"staff_of": ["hq"]}, admin), 409, "person-blocked")


async def test_staff_receive_their_spaces_events_until_role_is_removed(node: Node) -> None:
    """Staff get booking events with user ids but without guest names or notes. Removing the staff role closes the open stream."""
    alice, clerk = await node.user(), await create_clerk(node)
    await create_booking(node, alice, note="quiet")
    berlin = await create_booking(node, alice, space_id="berlin", seat_id="D1")
    await create_booking(node, clerk, seat_id="A2", guest={"name": "Vera"})
    page = await (await node.get(f"{EVENTS}?after=0&limit=200&type=deskraft.booking", clerk)).json()
    assert [each["data"]["user_id"] for each in page["items"]] == [await id_of(node, alice), None]
    assert "Vera" not in str(page) and "quiet" not in str(page) and berlin["id"] not in str(page)
    reader = await listen(node, clerk)
    path = f"/api/v1/admin/users/{await id_of(node, clerk)}/staff"
    assert (await node.post(path, {"staff_of": []}, await node.admin())).status == 204
    while (event := await reader.next()) is not None:
        assert event[1]["type"] != "deskraft.booking.confirmed"


async def test_booking_note_is_editable_by_owner_and_staff(node: Node) -> None:
    alice, bob, clerk = await node.user(), await node.user("bob"), await create_clerk(node)
    made = await create_booking(node, alice, note="by the window")
    path = f"{BOOKINGS}/{made['id']}/note"
    answer = await node.post(path, {"note": "comes at noon"}, clerk)
    assert answer.status == 200, await answer.text()
    changed = await answer.json()
    assert changed == made | {"note": "comes at noon", "revision": changed["revision"]}
    assert changed["revision"] != made["revision"]
    assert (await (await node.post(path, {"note": ""}, alice)).json())["note"] is None
    await expect_problem(await node.post(path, {"note": "mine"}, bob), 404, "booking-not-found")
    await expect_problem(await node.post(path, {"note": "x" * 1_000}, alice), 422, "invalid-body")


async def test_taken_seat_returns_409_even_if_start_is_days_ago(node: Node) -> None:
    """Alternatives are searched within three days of the start, and in this test all those days are in the past."""
    alice, clerk = await node.user(), await create_clerk(node, "berlin")
    week = {"space_id": "berlin", "starts_at": "2026-11-17T10:00:00+01:00", "slots": 7 * 24, "here": True}
    await create_booking(node, alice, seat_id="D1", **week)
    refused = await expect_problem(
        await node.post(BOOKINGS, week | {"seat_id": "D1"}, alice), 409, "seat-taken"
    )
    assert [each["seat_id"] for each in refused["alternatives"]] == ["D2"]
    other = await create_booking(node, alice, seat_id="D2", **week)
    answer = await node.post(f"{BOOKINGS}/{other['id']}/move", {"seat_id": "D1"}, clerk)
    await expect_problem(answer, 409, "seat-taken")


async def test_bookings_erased_together_are_not_mixed_up(node: Node) -> None:
    """Erasure gives all of the user's bookings the same revision, so the revision alone does not identify a booking."""
    alice, clerk = await node.user(), await create_clerk(node)
    ids = [(await create_booking(node, alice, seat_id=seat))["id"] for seat in ("A1", "A2")]
    for each in ids:
        assert (await node.post(f"{BOOKINGS}/{each}/cancel", {}, alice)).status == 200
    headers = {"Authorization": f"Bearer {alice}"}
    assert (
        await node.client.delete("/api/v1/me", json={"password": PASSWORD}, headers=headers)
    ).status == 204
    assert [(await (await node.get(f"{BOOKINGS}/{each}", clerk)).json())["id"] for each in ids] == ids


async def test_staff_receive_grants_of_passes_but_members_and_staff_tokens_do_not(node: Node) -> None:
    clerk, bob = await create_clerk(node), await node.user("bob")
    terms = {"name": "door", "scopes": ["bookings:read"], "expires_in_days": 1}
    token = (await (await node.post("/api/v1/me/tokens", terms, clerk)).json())["token"]
    grant = {"user_id": await id_of(node, await node.user()), "unit": "day", "amount": 1}
    await node.post("/api/v1/admin/passes", grant, await node.admin())
    for reader, count in ((clerk, 1), (bob, 0), (token, 0)):
        feed = await (await node.get("/api/v1/events?type=deskraft.passes&limit=100", reader)).json()
        assert len(feed["items"]) == count
