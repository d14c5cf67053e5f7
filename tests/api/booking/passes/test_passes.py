"""Tests for how passes are charged and refunded when bookings are created, changed and ended through the API."""

from datetime import UTC, datetime, timedelta
from typing import Any
from urllib.parse import quote
from zoneinfo import ZoneInfo

import pytest

from deskraft.api.core.local_time import grid_for
from deskraft.node.time_zones import offsets_of
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.booking.passes import store
from deskraft.statemachine.booking.passes.prices import dated
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.spaces.time_zones.model import ZoneData
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import VERSION
from tests.api.conftest import expect_problem
from tests.api.support.accounts import create_clerk, erase_account
from tests.api.support.passes import PassOffice
from tests.api.support.paths import BOOKINGS, GROUPS, HQ, PASSES
from tests.api.support.responses import expect_ok

HOUR_MS = 3_600_000


async def test_day_pass_is_charged_once_per_date_and_refunded_when_last_booking_is_cancelled(
    office: PassOffice,
) -> None:
    problem = await office.refused(BOOKINGS, office.place(2))
    assert (problem["limit"], problem["left"]) == (1, 0)
    await office.grant(1)
    morning, evening = await office.book(2), await office.book(2, 18)
    await office.refused(BOOKINGS, office.place(3))
    await office.post(morning + "/cancel", token=office.alice)
    assert await office.left() == 0
    await office.post(evening + "/cancel", token=office.alice)
    ledger = (await office.get("/api/v1/me/passes"))["ledger"]
    assert [(each["kind"], each["balance"], each["date"]) for each in ledger] == [
        ("refunded", 1, office.day(2)), ("spent", 0, office.day(2)), ("granted", 1, None),
    ]  # fmt: skip


async def test_soonest_expiring_pass_is_spent_first_and_lost_if_refunded_after_expiry(
    office: PassOffice,
) -> None:
    await office.grant(5)
    await office.grant(2, group_id="team", expires_on=office.day(1))
    booking = await office.book(9)
    await office.go_to(3, 9)
    assert await office.totals("spent", "expired", "balance") == [1, 1, 5]
    await office.post(booking + "/move", {"starts_at": office.place(10)["starts_at"]}, office.alice)
    assert await office.totals("spent", "expired", "balance") == [1, 1, 5]
    await office.post(booking + "/cancel", token=office.alice)
    assert await office.totals("spent", "expired", "balance") == [0, 2, 5]


async def test_no_show_and_used_booking_are_charged_but_promptly_cancelled_booking_is_not(
    office: PassOffice,
) -> None:
    await office.grant(3)
    await office.post(HQ + "/checkin", {"grace_minutes": 15})
    missed = await office.book(1)
    await office.go_to(1, 10, 15)
    assert ((await office.get(missed))["status"], await office.left()) == ("released", 2)
    await office.post(await office.book(1, 15) + "/cancel", token=office.alice)
    await office.go_to(2, 10, 30)
    await office.post(await office.book(2, here=True) + "/cancel", token=office.alice)
    assert await office.left() == 2
    used = await office.book(2, here=True)
    await office.go_to(2, 10, 40)
    await office.post(used + "/cancel", token=office.alice)
    assert await office.left() == 1


@pytest.mark.parametrize("answer", ["approve", "decline"])
async def test_move_awaiting_approval_is_charged_for_both_dates(office: PassOffice, answer: str) -> None:
    await office.grant(1)
    booking = await office.book(2)
    await office.set(policy={"approval_minutes": 600})
    later = {"starts_at": office.place(3)["starts_at"]}
    await office.refused(booking + "/move", later)
    await office.grant(1)
    await office.post(booking + "/move", later, office.alice)
    assert await office.left() == 0
    await office.post(f"{booking}/{answer}")
    await office.post(await office.book(5) + "/decline")
    assert await office.left() == 1


async def test_multi_booking_recurring_and_import_requests_need_passes_for_every_booking(
    office: PassOffice,
) -> None:
    await office.grant(2, group_id="team")
    await office.refused(BOOKINGS + "/basket", {"items": [office.place(days) for days in (2, 3, 4)]})
    weekly = office.place(2) | {"rrule": "FREQ=WEEKLY;COUNT=3"}
    await office.refused("/api/v1/series", weekly)
    rows = [
        f"hq,A1,{office.day(days)} 10:00,{office.day(days)} 11:00,{who}"
        for days, who in enumerate(("alice", "bob", "bob"), 2)
    ]
    table = {"what": "bookings", "csv": "\n".join(["space,seat,starts_at,ends_at,login", *rows])}
    problem = await expect_problem(
        await office.node.post("/api/v1/admin/import", table, office.admin), 422, "import-refused"
    )
    assert [(each["line"], each["code"]) for each in problem["lines"]] == [(4, "no-pass")]
    made = await office.post("/api/v1/series", weekly | {"mode": "free"}, office.alice, 201)
    assert [each["code"] for each in made["items"]] == ["ok", "ok", "no-pass"]
    await office.post(f"/api/v1/series/{made['id']}/cancel", token=office.alice)
    assert await office.left() == 2


async def test_booking_made_for_user_costs_pass_but_admin_and_guest_bookings_do_not(
    office: PassOffice,
) -> None:
    for token in office.admin, await create_clerk(office.node):
        await office.refused(BOOKINGS, office.place(2, user_id=office.alice_id), token)
    await office.book(2, token=office.admin)
    await office.book(3, token=office.admin, guest={"name": "Ada"})


async def test_waitlisted_user_gets_booking_as_soon_as_they_have_a_pass(office: PassOffice) -> None:
    await office.grant(1, group_id="team")
    taken, bobs = await office.book(2, token=office.admin), await office.book(3, token=office.bob)
    await office.post("/api/v1/waitlist", office.place(2), office.alice, 201)
    await office.post(taken + "/cancel")
    assert (await office.get(BOOKINGS))["items"] == []
    await office.post(bobs + "/cancel", token=office.bob)
    assert (len((await office.get(BOOKINGS))["items"]), await office.left()) == (1, 0)


async def test_importing_pass_balances_books_seats_for_waitlisted_users_in_queue_order(
    office: PassOffice,
) -> None:
    for token in office.bob, office.alice:
        await office.post("/api/v1/waitlist", office.place(2), token, 201)
    await office.post(PASSES + "/import", {"csv": "login,amount\nalice,1\nbob,1\n"})
    assert [len((await office.get(BOOKINGS, each))["items"]) for each in (office.bob, office.alice)] == [1, 0]


async def test_unaffordable_seats_are_not_offered(office: PassOffice) -> None:
    date = f"date={office.day(2)}"
    assert (await office.get(f"/api/v1/spaces/hq/availability?{date}"))["refusals"][0]["code"] == "no-pass"
    await expect_ok(await office.node.patch(HQ + "/seats/A2", {"zone": "loft"}, office.admin))
    await office.set(
        policy={"passes_required": False},
        zone_rules=[{"zone": "loft", "groups": [], "passes_required": True}],
    )
    day = await office.get(f"/api/v1/spaces/hq/availability?{date}")
    assert (day["no_pass_seats"], "refusals" in day) == (["A2"], False)
    await office.book(2, token=office.bob)
    problem = await expect_problem(
        await office.node.post(BOOKINGS, office.place(2), office.alice), 409, "seat-taken"
    )
    assert {each["seat_id"] for each in problem["alternatives"]} == {"A1", "A3", "B1"}
    start = quote(office.place(2)["starts_at"])
    found = await office.get(f"/api/v1/suggestions?space_id=hq&{date}&time=10:00")
    assert {each["seat_id"] for each in found["items"]} == {"A3", "B1"}
    free = await office.book(2, 10, "A3")
    await office.refused(free + "/move", {"seat_id": "A2"})
    cost = f"/api/v1/spaces/hq/cost?seat_id=A2&starts_at={start}"
    assert await office.get(cost) == {"unit": "day", "amount": 1, "balance": 0, "affordable": False}
    await office.grant(1, group_id="team")
    assert "no_pass_seats" not in await office.get(f"/api/v1/spaces/hq/availability?{date}")
    await office.post(free + "/move", {"seat_id": "A2"}, office.alice)
    assert await office.get(cost) == {"unit": "day", "amount": 0, "balance": 0, "affordable": True}
    await office.post(free + "/move", {"seat_id": "A3"}, office.alice)
    assert await office.left() == 1


@pytest.mark.parametrize(
    ("change", "status", "code"),
    [
        ({"amount": 0}, 422, "invalid-body"),
        ({"amount": 1.5}, 422, "invalid-body"),
        ({"amount": 1e300}, 422, "invalid-body"),
        ({"group_id": "team"}, 422, "invalid-body"),
        ({"expires_on": "soon"}, 422, "invalid-body"),
        ({"expires_on": "2020-01-01"}, 422, "pass-expired"),
        ({"user_id": "nobody"}, 404, "user-not-found"),
    ],
)
async def test_invalid_pass_grant_is_rejected(
    office: PassOffice, change: dict[str, Any], status: int, code: str
) -> None:
    body = {"user_id": office.alice_id, "unit": "day", "amount": 1} | change
    await expect_problem(await office.node.post(PASSES, body, office.admin), status, code)


async def test_staff_can_grant_and_correct_passes_and_export_ledger(office: PassOffice) -> None:
    node, clerk = office.node, await create_clerk(office.node)
    body = {"user_id": office.alice_id, "unit": "room_hour", "amount": 2.5}
    await expect_problem(await node.post(PASSES, body, office.alice), 403, "forbidden")
    await expect_problem(await node.get(PASSES + "/ledger", office.alice), 403, "forbidden")
    first, again = [
        await expect_ok(await node.post(PASSES, body, clerk, Idempotency_Key="k"), 201) for _ in range(2)
    ]
    assert first == again
    await expect_problem(await node.post(PASSES + "/corrections", body, clerk), 422, "invalid-body")
    less = body | {"amount": -2, "reason": "=typo"}
    await office.post(PASSES + "/corrections", less, clerk, 201)
    await expect_problem(await node.post(PASSES + "/corrections", less, clerk), 409, "balance-too-low")
    assert await office.totals("granted", "corrected", "balance") == [2.5, -2, 0.5]
    rows = (await (await node.get(PASSES + "/ledger?format=csv", clerk)).text()).splitlines()
    assert (
        len(rows) == 3
        and ",corrected,alice,,room_hour,-2,0.5," in rows[2]
        and rows[2].endswith(",'=typo,,,2026-11-22")
    )


async def test_exported_balances_import_unchanged(office: PassOffice) -> None:
    table = f"login;group;unit;amount;expires_on\nalice;;day;3;{office.day(9)}\n;Team;room_hour;1,5;\n"
    assert (await office.post(PASSES + "/import?dry_run=true", {"csv": table}))["added"] == 2
    assert await office.left() == 0
    await office.post(PASSES + "/import", {"csv": table})
    exported = await (await office.node.get(PASSES + "?format=csv", office.admin)).text()
    assert ((await office.post(PASSES + "/import", {"csv": exported}))["unchanged"], await office.left()) == (
        2,
        4.5,
    )
    wrong = {"csv": "login,amount\nnobody,1\nbob,x\nalice,1\nalice,2\n"}
    problem = await expect_problem(
        await office.node.post(PASSES + "/import", wrong, office.admin), 422, "import-refused"
    )
    assert [each["line"] for each in problem["lines"]] == [2, 3, 5]


async def test_erasure_refunds_group_passes_and_removes_user_from_ledger(office: PassOffice) -> None:
    await office.grant(1, reason="invoice 7")
    await office.grant(1, group_id="team")
    await office.book(2), await office.book(3)
    assert len((await office.get("/api/v1/me/export"))["passes"]["ledger"]) == 3
    await office.delete_alice()
    passes = office.node.replica.state.passes
    assert office.alice_id not in repr([passes.accounts, passes.payments, passes.ledger, passes.lines_of])
    assert [each["balance"] for each in (await office.get(PASSES, office.admin))["items"]] == [1]


@pytest.mark.parametrize(("by_admin", "left"), [(False, 1), (True, 2)])
async def test_erasing_own_account_does_not_refund_bookings_past_cancellation_deadline(
    office: PassOffice, by_admin: bool, left: int
) -> None:
    await office.set(policy={"passes_required": True, "cancel_cutoff_minutes": 2 * 24 * 60})
    await office.grant(2, group_id="team")
    await office.book(1), await office.book(5)
    if by_admin:
        response = await office.node.delete(f"/api/v1/admin/users/{office.alice_id}", office.admin)
    else:
        response = await erase_account(office.node, office.alice)
    assert response.status == 204
    assert [each["balance"] for each in (await office.get(PASSES, office.admin))["items"]] == [left]
    passes = office.node.replica.state.passes
    assert office.alice_id not in repr([passes.accounts, passes.payments, passes.ledger, passes.lines_of])


async def test_refund_for_deleted_group_skips_new_group_with_same_id(office: PassOffice) -> None:
    await office.grant(1, group_id="team")
    await expect_problem(await office.node.delete(f"{GROUPS}/team", office.admin), 409, "group-has-passes")
    booking = await office.book(2)
    assert (await office.node.delete(f"{GROUPS}/team", office.admin)).status == 204
    await office.post(GROUPS, {"id": "team", "name": "Team"}, status=201)
    await office.grant(4, group_id="team")
    await office.post(booking + "/cancel", token=office.alice)
    assert [each["balance"] for each in (await office.get(PASSES, office.admin))["items"]] == [4]


async def test_ledger_evicts_old_lines_but_keeps_balance(office: PassOffice, monkeypatch) -> None:
    monkeypatch.setattr(store, "MAX_LEDGER_LINES_PER_HOLDER", 3)
    for _ in range(5):
        await office.grant(1)
    first = await office.get("/api/v1/me/passes?limit=2")
    rest = await office.get(f"/api/v1/me/passes?cursor={first['next']}")
    assert [each["balance"] for each in first["ledger"] + rest["ledger"]] == [5, 4, 3]


@pytest.mark.parametrize(
    "zone", ["Europe/Berlin", "Pacific/Kiritimati", "Pacific/Pago_Pago", "Asia/Jerusalem", "America/Santiago"]
)
@pytest.mark.parametrize("has_offsets", [True, False])
def test_day_passes_are_charged_per_local_date_across_dst_changes(zone: str, has_offsets: bool) -> None:
    state, space = State(), Space(zone, zone, zone, 0, 1440, 60, (), "1.0")
    state.version = VERSION
    state.put_space(space)
    if has_offsets:
        state.zone_data[zone] = (ZoneData(zone, offsets_of(ZoneInfo(zone)), 0),)
    for first in datetime(2027, 3, 24, tzinfo=UTC), datetime(2027, 10, 26, tzinfo=UTC):
        for hour in range(12 * 24):
            start = first + timedelta(hours=hour)
            cell = int(start.timestamp()) // 300
            want = BookSeat("b", zone, "A1", cell, 2, grid_for(space, cell, 2, None))
            dates = {
                (start + timedelta(hours=more)).astimezone(ZoneInfo(zone)).toordinal() for more in (0, 1)
            }
            assert [each.day for each in dated(state, "day", want, cell, cell + 24)] == sorted(dates), start


@pytest.mark.parametrize(
    ("zone", "starts_at"),
    [
        ("Asia/Jerusalem", "2027-03-27T00:00:00+03:00"),
        ("Africa/Cairo", "2027-05-01T00:00:00+03:00"),
        ("Africa/Cairo", "2027-10-29T00:00:00+02:00"),
    ],
)
async def test_whole_day_slot_after_clock_change_on_weekday_costs_one_day(
    office: PassOffice, zone: str, starts_at: str
) -> None:
    space = {"id": "far", "name": "Far", "timezone": zone, "opens": "00:00", "closes": "24:00"}
    await office.post(
        "/api/v1/admin/spaces", space | {"slot_minutes": 1440, "seats": [{"id": "A1"}]}, status=201
    )
    await expect_ok(
        await office.node.patch(
            "/api/v1/admin/spaces/far", {"policy": {"passes_required": True}}, office.admin
        )
    )
    await office.grant(2)
    await office.post(
        BOOKINGS, {"space_id": "far", "seat_id": "A1", "starts_at": starts_at}, office.alice, 201
    )
    ledger = (await office.get("/api/v1/me/passes"))["ledger"]
    assert [line["date"] for line in ledger if line["kind"] == "spent"] == [starts_at[:10]]


@pytest.mark.slow
async def test_room_is_charged_by_duration_and_unused_time_is_refunded(office: PassOffice) -> None:
    await expect_ok(await office.node.patch(HQ + "/seats/B1", {"kind": "room", "capacity": 4}, office.admin))
    await office.grant(5)
    await office.refused(BOOKINGS, office.place(1, 10, "B1"))
    await office.grant(1.5, unit="room_hour", expires_on=office.day(5))
    await office.grant(2.5, unit="room_hour", group_id="team")

    async def hours() -> list[float]:
        return [each["balance"] for each in (await office.get("/api/v1/me/passes"))["balances"][1:]]

    meeting = await office.book(1, 10, "B1", slots=2)
    assert await hours() == [0, 2]
    assert (await office.refused(meeting + "/move", {"slots": 5}))["limit"] == 180
    await office.post(meeting + "/move", {"slots": 4}, office.alice)
    assert await hours() == [0, 0]
    await office.go_to(1, 12, 10)
    await office.post(meeting + "/end", token=office.alice)
    assert await hours() == [0, 1]
    later = await office.book(2, 10, "B1")
    # A room booking cannot move to a desk.
    await office.post(later + "/move", {"seat_id": "A1"}, office.alice, status=422)
    assert await hours() == [0, 0]
    await office.post(later + "/cancel", token=office.alice)
    assert await office.totals("balance") == [5 + 1]


async def test_archiving_deletes_payment_record_but_keeps_totals(office: PassOffice) -> None:
    await office.grant(2)
    await office.book(1)
    await office.go_to(60, 10)
    assert office.node.replica.state.passes.payments == {}
    assert await office.totals("spent", "balance") == [1, 1]


async def test_list_of_seats_that_user_lacks_passes_for_omits_hidden_zone(office: PassOffice) -> None:
    await office.post(GROUPS, {"id": "others", "name": "Others"}, status=201)
    await expect_ok(await office.node.patch(HQ + "/seats/A2", {"zone": "loft"}, office.admin))
    await office.set(zone_rules=[{"zone": "loft", "groups": ["others"], "hidden": True}])
    day = await office.get(f"/api/v1/spaces/hq/availability?date={office.day(2)}")
    assert day["no_pass_seats"] == ["A1", "A3", "B1"]


async def test_price_quote_for_moving_booking_defaults_to_its_current_length(office: PassOffice) -> None:
    await expect_ok(await office.node.patch(HQ + "/seats/B1", {"kind": "room", "capacity": 4}, office.admin))
    await office.grant(3, unit="room_hour")
    booking_id = (await office.book(2, 10, "B1", slots=2)).rpartition("/")[2]
    start = quote(office.place(3)["starts_at"])
    cost = f"/api/v1/spaces/hq/cost?seat_id=B1&starts_at={start}&booking_id={booking_id}"
    assert [(await office.get(cost + more))["amount"] for more in ("", "&slots=1", "&slots=3")] == [0, -1, 1]


async def test_desk_suggestions_return_no_pass_error_if_user_has_only_meeting_room_passes(
    office: PassOffice,
) -> None:
    await expect_ok(await office.node.patch(HQ + "/seats/B1", {"kind": "room", "capacity": 4}, office.admin))
    await office.grant(2, unit="room_hour")
    path = f"/api/v1/suggestions?space_id=hq&date={office.day(2)}&time=10:00&explain=true"
    await expect_problem(await office.node.get(path, office.alice), 409, "no-pass")
