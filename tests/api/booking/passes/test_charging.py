"""API tests of how bookings are charged to passes, with at least one example for each row of the manual's charging table."""

import csv
from collections import Counter
from typing import Any

import pytest
from msgspec.structs import replace

from deskraft.statemachine.booking.passes import store
from tests.api.conftest import expect_problem
from tests.api.support.accounts import create_clerk
from tests.api.support.passes import DAY_MINUTES, ROOM, PassOffice, change_space, close_day, sell_room_hours
from tests.api.support.paths import BOOKINGS, HQ, PASSES


async def outage(
    office: PassOffice, seat: str, days: int, hours: tuple[int, int], if_affected: str = "keep"
) -> None:
    starts_at, ends_at = (office.place(days, hour)["starts_at"] for hour in hours)
    await change_space(
        office, f"/seats/{seat}", {"outages": [{"starts_at": starts_at, "ends_at": ends_at}]}, if_affected
    )


async def with_paid_zone(office: PassOffice, *seats: str) -> None:
    for seat in seats:
        await change_space(office, f"/seats/{seat}", {"zone": "loft"})
    zone = {"zone": "loft", "groups": [], "passes_required": True}
    await office.set(policy={"passes_required": False}, zone_rules=[zone])


async def ledger(office: PassOffice, *fields: str) -> list[tuple[Any, ...]]:
    lines = (await office.get(PASSES + "/ledger", office.admin))["items"]
    return [tuple(line[field] for field in fields) for line in reversed(lines)]


async def lots(office: PassOffice) -> list[tuple[Any, ...]]:
    (balance,) = (await office.get("/api/v1/me/passes"))["balances"]
    return [(lot["amount"], lot["expires_on"], lot["valid_until"]) for lot in balance["lots"]]


def target(office: PassOffice, *where: Any) -> dict[str, Any]:
    return {name: value for name, value in office.place(*where).items() if name != "space_id"}


async def too_late(office: PassOffice, booking: str) -> None:
    await expect_problem(
        await office.node.post(booking + "/cancel", None, office.alice), 409, "too-late-to-cancel"
    )


# --- Refunds for closures, seat outages and staff cancellations.


@pytest.mark.parametrize("how", ["closed", "out of service", "retired"])
@pytest.mark.parametrize("then", ["cancels", "stays away", "stays away where nobody checks in", "moves"])
async def test_booking_on_unavailable_seat_is_refunded(office: PassOffice, how: str, then: str) -> None:
    await office.grant(1)
    await office.set(policy={"cancel_cutoff_minutes": 2 * DAY_MINUTES})
    await office.post(HQ + "/checkin", {"grace_minutes": 15 if then == "stays away" else 0})
    booking = await office.book(1, slots=2)
    await too_late(office, booking)
    if how == "closed":
        await close_day(office, 1)
    elif how == "retired":
        await change_space(office, "/seats/A1", {"retired": True})
    else:
        await outage(office, "A1", 1, (9, 13))
    if then == "moves":
        await office.post(booking + "/move", target(office, 5, 10, "A2"), office.alice)
        assert await office.left() == 0
        return
    if then == "cancels":
        await office.post(booking + "/cancel", token=office.alice)
    else:
        await office.go_to(1, *((10, 15) if then == "stays away" else (12, 0)))
    assert (await office.get(booking))["status"] != "released"
    assert (await ledger(office, "kind", "balance", "cause"))[-1] == ("refunded", 1, "unavailable")


async def test_booking_on_day_closed_then_reopened_is_charged_and_cannot_be_cancelled_late(
    office: PassOffice,
) -> None:
    await office.grant(1)
    await office.set(policy={"cancel_cutoff_minutes": 2 * DAY_MINUTES})
    booking = await office.book(1)
    await close_day(office, 1)
    await change_space(office, "/days", {"first": office.day(1), "usual": True})
    await too_late(office, booking)
    await office.go_to(1, 12)
    assert await office.left() == 0


@pytest.mark.parametrize(("hour", "left"), [(17, 1), (11, 0)])
@pytest.mark.parametrize("how", ["repaired", "restored", "reopened", "replaced"])
async def test_time_lost_before_desk_became_usable_again_stays_refunded(
    office: PassOffice, how: str, hour: int, left: int
) -> None:
    await office.grant(1)
    booking = await office.book(1, 9, slots=9)
    if how == "restored":
        await change_space(office, "/seats/A1", {"retired": True})
    else:
        await (close_day(office, 1) if how == "reopened" else outage(office, "A1", 1, (9, 18)))
    await office.go_to(1, hour)
    if how == "replaced":
        await office.post(booking + "/move", {"seat_id": "A2"})
    elif how == "reopened":
        await change_space(office, "/days", {"first": office.day(1), "usual": True})
    else:
        await change_space(office, "/seats/A1", {"outages": [], "retired": False})
    await office.go_to(1, 18)
    assert await office.left() == left


@pytest.mark.slow
@pytest.mark.parametrize(("then", "left"), [("waits", 2), ("end", 3), ("cancel", 3)])
@pytest.mark.parametrize("in_bulk", [False, True])
async def test_renaming_room_after_its_outage_keeps_refund(
    office: PassOffice, in_bulk: bool, then: str, left: int
) -> None:
    await sell_room_hours(office, 4)
    booking = await office.book(1, 10, ROOM, slots=4)
    await outage(office, ROOM, 1, (10, 12))
    await office.go_to(1, 12, 30)
    if in_bulk:
        await office.post(HQ + "/seat-changes", {"change": [{"id": ROOM, "label": "Library"}]})
    else:
        await change_space(office, f"/seats/{ROOM}", {"label": "Library"})
    if then != "waits":
        await office.post(f"{booking}/{then}", token=office.alice)
    await office.go_to(1, 14)
    assert await office.left() == left


async def test_later_closure_does_not_refund_hours_that_were_used(office: PassOffice) -> None:
    await sell_room_hours(office, 8)
    await office.book(1, 10, ROOM, slots=8)
    await outage(office, ROOM, 1, (10, 11))
    await office.go_to(1, 16)
    await close_day(office, 1)
    await office.go_to(1, 18)
    assert await office.left() == 3


@pytest.mark.parametrize("is_running", [False, True])
async def test_replacement_for_broken_free_desk_is_free_only_from_staff(
    office: PassOffice, is_running: bool
) -> None:
    await with_paid_zone(office, "A2")
    booking, intact = await office.book(1, slots=4), await office.book(2)
    await outage(office, "A1", 1, (9, 18))
    await office.refused(booking + "/move", {"seat_id": "A2"})
    await office.refused(intact + "/move", {"seat_id": "A2"}, office.admin)
    await office.grant(1)
    if is_running:
        await office.go_to(1, 10, 30)
    await office.post(booking + "/move", {"seat_id": "A2"})
    await office.post(booking + "/move", {"slots": 5}, office.alice)
    assert await office.left() == 1


async def test_replacement_room_costs_only_time_that_it_adds(office: PassOffice) -> None:
    await sell_room_hours(office, 5, "A3")
    await with_paid_zone(office, "A3")
    booking = await office.book(1, 10, ROOM, slots=2)
    await outage(office, ROOM, 1, (9, 18))
    await office.post(booking + "/move", {"seat_id": "A3", "slots": 3})
    assert await office.left() == 4


@pytest.mark.parametrize(("closed_until", "valid_until"), [(2, 32), (4, 34), (60, 90)])
@pytest.mark.parametrize("if_affected", ["cancel", "keep"])
async def test_refunded_pass_stays_usable_for_30_days_after_closure(
    office: PassOffice, if_affected: str, closed_until: int, valid_until: int
) -> None:
    await office.grant(1, valid_until=office.day(4))
    await office.book(2)
    await change_space(
        office, "/days", {"first": office.day(2), "last": office.day(closed_until)}, if_affected
    )
    await office.go_to(2, 12)
    assert await lots(office) == [(1, None, office.day(valid_until))]
    await office.book(valid_until)


@pytest.mark.parametrize(("closed_until", "valid_until"), [(3, 4), (4, 34)])
async def test_pass_of_booking_cancelled_by_staff_is_extended_if_space_stays_closed(
    office: PassOffice, closed_until: int, valid_until: int
) -> None:
    await office.grant(1, valid_until=office.day(4))
    booking = await office.book(1, 15)
    await change_space(office, "/days", {"first": office.day(2), "last": office.day(closed_until)})
    await office.go_to(1, 12)
    await office.post(booking + "/cancel")
    assert await lots(office) == [(1, None, office.day(valid_until))]


@pytest.mark.slow
async def test_room_booking_is_charged_only_for_usable_hours(office: PassOffice) -> None:
    await sell_room_hours(office, 8)
    await office.post(HQ + "/checkin", {"grace_minutes": 15})
    late = await office.book(1, 10, ROOM, slots=4)
    await outage(office, ROOM, 1, (10, 11))
    await office.go_to(1, 10, 15)
    await office.go_to(1, 11, 10)
    await office.post(late + "/checkin", token=office.alice)
    await office.go_to(1, 14)
    assert await office.left() == 5
    interrupted = await office.book(1, 14, ROOM, slots=4, here=True)
    await office.go_to(1, 16, 10)
    await change_space(office, f"/seats/{ROOM}", {"retired": True}, "cancel")
    assert ((await office.get(interrupted))["status"], await office.left()) == ("cancelled", 3)


@pytest.mark.parametrize(("hour", "left"), [(11, 1), (17, 0)])
async def test_day_pass_is_refunded_if_closure_removes_at_least_half_of_booked_time(
    office: PassOffice, hour: int, left: int
) -> None:
    await office.grant(1)
    await office.book(1, slots=8)
    await office.go_to(1, hour, 30)
    await close_day(office, 1, "cancel")
    assert await office.left() == left


@pytest.mark.parametrize("how", ["closure", "staff", "decline"])
async def test_expired_pass_is_extended_when_staff_cancel_or_decline_its_booking(
    office: PassOffice, how: str
) -> None:
    await office.grant(1, expires_on=office.day(1))
    await office.set(policy={"approval_minutes": 5 * DAY_MINUTES if how == "decline" else 0})
    booking = await office.book(9)
    await office.go_to(3, 9)
    if how == "closure":
        await close_day(office, 9, "cancel")
    else:
        await office.post(booking + ("/cancel" if how == "staff" else "/decline"))
    assert await lots(office) == [(1, office.day(33), None)]
    await office.go_to(33, 20)
    await office.book(34)


async def test_pass_refunded_because_space_closed_gets_later_expiry_date(office: PassOffice) -> None:
    await office.grant(1, valid_until=office.day(2))
    await office.book(2)
    await close_day(office, 2, "cancel")
    assert await lots(office) == [(1, None, office.day(32))]


@pytest.mark.slow
@pytest.mark.parametrize(("hour", "left"), [(10, 1), (13, 0)])
async def test_staff_cancelling_walk_in_within_an_hour_refunds_pass(
    office: PassOffice, hour: int, left: int
) -> None:
    await office.grant(1)
    await office.go_to(1, 10, 20)
    clerk = await create_clerk(office.node)
    booking = await office.book(1, slots=6, token=clerk, user_id=office.alice_id)
    await office.go_to(1, hour, 50)
    await office.post(booking + "/cancel")
    assert await office.left() == left


# --- Charges inside the cancellation cutoff.


@pytest.mark.slow
@pytest.mark.parametrize("action", ["end", "move"])
@pytest.mark.parametrize(
    ("cutoff", "grace", "left"), [(0, 0, 7), (120, 0, 5), (DAY_MINUTES, 0, 0), (120, 15, 0)]
)
async def test_booked_time_given_up_after_cancellation_deadline_is_freed_but_not_refunded(
    office: PassOffice, action: str, cutoff: int, grace: int, left: int
) -> None:
    await sell_room_hours(office, 8, cancel_cutoff_minutes=cutoff)
    await office.post(HQ + "/checkin", {"grace_minutes": grace})
    booking = await office.book(1, 10, ROOM, slots=8)
    await office.go_to(1, 10, 1)
    await office.post(f"{booking}/{action}", {"slots": 1} if action == "move" else None, office.alice)
    assert await office.left() == left
    await office.post(booking + "/move", {"slots": 2}, office.alice)
    await office.post(booking + "/end", token=office.alice)
    assert await office.left() == left
    await office.book(1, 11, ROOM, slots=7, token=office.admin)


async def test_move_to_free_of_charge_desk_after_cancellation_deadline_is_not_refunded(
    office: PassOffice,
) -> None:
    await with_paid_zone(office, "A1")
    await office.set(policy={"cancel_cutoff_minutes": 2 * DAY_MINUTES})
    await office.grant(1)
    booking = await office.book(1)
    for seat in "A2", "A1", "A3":
        await office.post(booking + "/move", {"seat_id": seat}, office.alice)
        assert await office.left() == 0


# --- Charges for time added by a change.


async def test_booking_made_before_passes_were_required_is_charged_only_for_added_time(
    office: PassOffice,
) -> None:
    await sell_room_hours(office, 2)
    await office.set(policy={"passes_required": False})
    room, desk = await office.book(1, 10, ROOM, slots=4), await office.book(2)
    await office.set(policy={"passes_required": True})
    for slots, left in (5, 1), (6, 0), (4, 2):
        await office.post(room + "/move", {"slots": slots}, office.alice)
        assert await office.left() == left
    await office.post(desk + "/move", {"slots": 3}, office.alice)
    await office.refused(desk + "/move", target(office, 3))


async def import_as_paid(office: PassOffice, seat: str) -> str:
    table = f"space,seat,date,from,to,who\nhq,{seat},{office.day(1)},10:00,12:00,alice\n"
    await office.post("/api/v1/admin/import", {"what": "bookings", "csv": table, "paid": True})
    bookings = (await office.get(BOOKINGS))["items"]
    return next(f"{BOOKINGS}/{booking['id']}" for booking in bookings if booking["seat_id"] == seat)


@pytest.mark.slow
async def test_room_imported_as_paid_is_charged_only_for_added_time(office: PassOffice) -> None:
    await sell_room_hours(office, 3)
    booking = await import_as_paid(office, ROOM)
    moves = (
        (target(office, 1, 15, ROOM), 3),
        ({"slots": 3}, 2),
        ({"slots": 2}, 3),
        (target(office, 2, 9, ROOM), 3),
    )
    for body, left in moves:
        await office.post(booking + "/move", body, office.alice)
        assert await office.left() == left
    assert (await office.get(booking + "/refund"))["unit"] is None
    await office.post(booking + "/cancel", token=office.alice)
    assert await office.totals("balance", "spent") == [3, 0]


async def test_desk_imported_as_paid_moves_free_of_charge_and_holds_no_real_pass(office: PassOffice) -> None:
    await with_paid_zone(office, "A2", "A3")
    booking = await import_as_paid(office, "A1")
    for body in target(office, 1, 15, "A2"), target(office, 2, 9, "A2"):
        await office.post(booking + "/move", body, office.alice)
    await office.grant(1)
    charged = await office.book(1, 18, "A2")
    await import_as_paid(office, "A3")
    await office.post(charged + "/cancel", token=office.alice)
    assert await office.left() == 1


async def test_hours_paid_for_no_show_are_credited_to_only_one_replacement_booking(
    office: PassOffice,
) -> None:
    await sell_room_hours(office, 5, "A3")
    await office.post(HQ + "/checkin", {"grace_minutes": 15})
    await office.book(1, 10, ROOM, slots=4)
    await office.go_to(1, 10, 15)
    both = [office.place(1, 11, seat, slots=3) for seat in (ROOM, "A3")]
    await office.refused(BOOKINGS + "/basket", {"items": both})
    again = await office.book(1, 11, "A3", slots=4)
    assert await office.left() == 0
    await office.refused(BOOKINGS, office.place(1, 11, ROOM))
    await office.post(again + "/cancel", token=office.alice)
    assert await office.left() == 1
    await office.book(1, 10, ROOM, slots=4, here=True)
    assert await office.left() == 1


# --- Charges when the system picks the seat.


async def test_waitlist_and_suggested_replacement_seats_prefer_desks_that_need_no_pass(
    office: PassOffice,
) -> None:
    await with_paid_zone(office, "A1", "A2")
    await office.grant(1)
    await office.book(2, token=office.admin)
    response = await office.node.post(BOOKINGS, office.place(2), office.alice)
    alternatives = (await expect_problem(response, 409, "seat-taken"))["alternatives"]
    assert [place["seat_id"] for place in alternatives[:2]] == ["A3", "B1"]
    any_seat = {name: value for name, value in office.place(3).items() if name != "seat_id"}
    await office.post("/api/v1/waitlist", any_seat, office.alice, 201)
    assert [booking["seat_id"] for booking in (await office.get(BOOKINGS))["items"]] == ["A3"]
    assert await office.left() == 1


@pytest.mark.slow
@pytest.mark.parametrize("then", ["cancels", "stays away", "checks in", "had time", "got it at once"])
async def test_booking_made_from_waitlist_at_short_notice_is_refundable_until_check_in(
    office: PassOffice, then: str
) -> None:
    await office.grant(1)
    await office.set(policy={"cancel_cutoff_minutes": DAY_MINUTES})
    await office.post(HQ + "/checkin", {"grace_minutes": 30})
    taken = await office.book(3, token=office.admin)
    await office.go_to(1 if then == "had time" else 3, 3)
    steps = [("/api/v1/waitlist", office.place(3), office.alice, 201), (taken + "/cancel",)]
    for step in reversed(steps) if then == "got it at once" else steps:
        await office.post(*step)
    booking = f"{BOOKINGS}/{(await office.get(BOOKINGS))['items'][0]['id']}"
    await office.go_to(3, *((10, 30) if then == "stays away" else (9, 50)))
    if then == "checks in":
        await office.post(booking + "/checkin", token=office.alice)
    if then == "cancels":
        await office.post(booking + "/cancel", token=office.alice)
    elif then != "stays away":
        await too_late(office, booking)
    assert await office.left() == (then in ("cancels", "stays away"))


# --- Pass validity and expiry dates.


@pytest.mark.slow
@pytest.mark.parametrize(("unit", "seat"), [("day", "A1"), ("room_hour", ROOM)])
async def test_pass_cannot_pay_for_booking_after_its_last_valid_date(
    office: PassOffice, unit: str, seat: str
) -> None:
    await change_space(office, f"/seats/{ROOM}", {"kind": "room", "capacity": 4})
    line = await office.grant(1, unit=unit, valid_until=office.day(3))
    assert (line["valid_until"], line["expires_on"]) == (office.day(3), None)
    assert (await office.refused(BOOKINGS, office.place(4, 10, seat)))["left"] == 0
    booking = await office.book(2, 10, seat)
    await office.post(booking + "/move", target(office, 3, 10, seat), office.alice)
    await office.refused(booking + "/move", target(office, 4, 10, seat))
    await office.grant(1, unit=unit)
    await office.post(booking + "/move", target(office, 9, 10, seat), office.alice)
    assert await lots(office) == [(1, None, office.day(3))]
    await office.go_to(4, 12)
    assert await office.totals("balance", "expired") == [0, 1]


@pytest.mark.slow
async def test_cancelling_before_deadline_refunds_pass_that_expires_last(office: PassOffice) -> None:
    await office.grant(1, expires_on=office.day(1))
    await office.grant(1, expires_on=office.day(20))
    far = await office.book(9)
    await office.book(1), await office.book(1, 15)
    await office.go_to(3, 9)
    await office.post(far + "/cancel", token=office.alice)
    assert await lots(office) == [(1, office.day(20), None)]


async def test_booking_and_cancelling_does_not_extend_pass_expiry(office: PassOffice) -> None:
    await office.grant(1)
    await office.book(5)
    await office.go_to(1, 9)
    await office.grant(1, expires_on=office.day(2))
    await office.post(await office.book(6) + "/cancel", token=office.alice)
    assert await lots(office) == [(1, office.day(2), None)]


# --- The pass ledger.


async def test_pass_ledger_records_date_of_every_charge_and_survives_user_erasure(office: PassOffice) -> None:
    await sell_room_hours(office, 3)
    await office.grant(1, reason="Alice's invoice")
    for booking in await office.book(1), await office.book(1, 10, ROOM, slots=2):
        await office.post(booking + "/move", {"starts_at": office.place(2)["starts_at"]}, office.alice)
    await office.go_to(3, 9)
    await office.delete_alice()
    text = await (await office.node.get(PASSES + "/ledger?format=csv", office.admin)).text()
    rows = [
        (row["kind"], row["amount"], row["date"], row["cause"]) for row in csv.DictReader(text.splitlines())
    ]
    first, second = office.day(1), office.day(2)
    assert rows[2:] == [
        ("spent", "-1", first, ""), ("spent", "-2", first, ""),
        ("refunded", "1", first, "moved"), ("spent", "-1", second, "moved"),
        ("refunded", "2", first, "moved"), ("spent", "-2", second, "moved"),
        ("expired", "-1", "", "erased"),
    ]  # fmt: skip
    assert "alice" not in text.lower()


@pytest.mark.slow
async def test_repeated_moves_and_cancellations_cannot_evict_charges_from_ledger(
    office: PassOffice, monkeypatch
) -> None:
    monkeypatch.setattr(store, "MAX_LEDGER_LINES_PER_HOLDER", 8)
    await sell_room_hours(office, 9)
    await office.book(1, 10, ROOM)
    for _ in range(6):
        booking = await office.book(2, 10, ROOM, slots=3)
        for body in {"slots": 2}, {"starts_at": office.place(3)["starts_at"]}:
            await office.post(booking + "/move", body, office.alice)
        await office.post(booking + "/cancel", token=office.alice)
    totals: Counter[str | None] = Counter()
    for day, amount in await ledger(office, "date", "amount"):
        totals[day] += amount
    assert totals == Counter({None: 9, office.day(1): -1})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("limit", "holder"),
    [
        ("MAX_LEDGER_LINES_PER_HOLDER", {}),
        ("MAX_LEDGER_LINES_PER_GROUP", {"group_id": "team"}),
        ("MAX_LEDGER_LINES", {}),
        ("MAX_LEDGER_LINES", {"group_id": "team"}),
    ],
)
async def test_full_ledger_adds_old_charges_together_and_still_sums_to_balance(
    office: PassOffice, monkeypatch, limit: str, holder: dict[str, str]
) -> None:
    monkeypatch.setattr(store, limit, 5)
    await office.grant(20, **holder)
    tokens = office.alice, office.bob if holder else office.alice
    bookings = [await office.book(days, token=tokens[days % 2]) for days in range(1, 10)]
    for booking in bookings[0], bookings[1], bookings[8], bookings[2], bookings[3]:
        await office.post(booking + "/cancel")
        lines = await ledger(office, "amount", "cause")
        assert len(lines) <= 5 and sum(amount for amount, _ in lines) == await office.left()
    assert lines[0] == (20, None) and lines[1][1] == "carried"


async def test_booking_made_under_rules_version_3_is_charged_correctly_after_upgrade_to_4(
    office: PassOffice,
) -> None:
    state = office.node.replica.state
    state.version = 3
    state.past.drop_space("hq")  # Version 3 stores no earlier settings, and no revisions of time zones.
    state.zone_data.clear()
    for user in list(state.accounts.users.values()):
        state.accounts.put_user(replace(user, admission=""))  # Version 3 does not record admissions.
    await sell_room_hours(office, 6)
    booking = await office.book(1, 10, ROOM, slots=3)
    await office.go_to(1, 10, 30)
    await office.post(booking + "/move", {"slots": 4}, office.alice)
    state.version = 4
    for action, body, left in ("move", {"slots": 6}, 0), ("end", None, 5):
        await office.post(f"{booking}/{action}", body, office.alice)
        assert await office.left() == left
