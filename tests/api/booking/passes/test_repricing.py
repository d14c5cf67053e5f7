"""A booking is priced again when its owner's flat rate begins or ends."""

import pytest

from tests.api.support.imports import import_table
from tests.api.support.invoices import FLAT, PLAN, balances, billed, set_flat_rate
from tests.api.support.passes import ROOM, change_space, close_day
from tests.api.support.paths import GROUPS, PASSES, USERS

TEAM_IS_FLAT = [{"group": "team", "policy": FLAT}]


@pytest.fixture(autouse=True)
async def _hourly_desks(office):
    await office.set(policy={"desks_by_hour": True})


async def by_own_limits(office, *, on):
    await set_flat_rate(office, office.alice_id, on=on)


async def by_group_rule(office, *, on):
    await office.set(group_policies=TEAM_IS_FLAT if on else [])


async def by_membership(office, *, on):
    change = {"add" if on else "remove": [office.alice_id]}
    assert (await office.node.post(f"{GROUPS}/team/members", change, office.admin)).ok
    await office.set(group_policies=TEAM_IS_FLAT)


WAYS = pytest.mark.parametrize("flat_rate", [by_own_limits, by_group_rule, by_membership])


async def will_cost(office, booking):
    listed = {item["id"]: item for item in (await office.get("/api/v1/bookings"))["items"]}
    view = await office.get(booking)
    assert listed[view["id"]] == view
    return view["will_cost"] and view["will_cost"]["amount"]


async def go_to(office, days, hour=12):
    """Move the clock without logging the members in, who may be blocked."""
    office.node.replica.set_clock(f"{office.day(days)}T{hour:02}:00:00+03:00")
    office.admin = await office.node.admin()


@WAYS
async def test_bookings_after_a_flat_rate_are_paid_at_once_or_charged_at_their_start(office, flat_rate):
    await office.grant(5, unit="desk_hour")
    await flat_rate(office, on=True)
    first, second = [await office.book(days, slots=4) for days in (2, 3)]
    assert await will_cost(office, first) is None
    await flat_rate(office, on=False)
    assert [await will_cost(office, booking) for booking in (first, second)] == [None, 4]
    assert await billed(office, 0, 5) == {"alice": (4, 0)}
    assert (await office.get(first))["paid"]["amount"] == 4
    await office.go_to(3, 10)
    assert await billed(office, 0, 5) == {"alice": (8, 3)}
    assert await balances(office, "not_covered") == {"alice": 3}


@WAYS
async def test_flat_rate_refunds_what_a_stopped_plan_had_drawn(office, flat_rate):
    await office.grant(40, unit="desk_hour", **PLAN, renews_on=office.day(5))
    await office.book(1, slots=2)
    later = await office.book(6, slots=8)
    await office.go_to(2, 10)
    await flat_rate(office, on=True)
    await office.post(f"{PASSES}/stop-plan", {"user_id": office.alice_id, "unit": "desk_hour"}, status=201)
    assert (await will_cost(office, later), (await office.get(later))["paid"]) == (None, None)
    assert await billed(office, 2, 9) == await balances(office, "not_covered") == {}
    assert await billed(office, 0, 1) == {"alice": (2, 0)}


async def test_mistaken_flat_rate_does_not_refund_a_pass_that_has_expired(office):
    await office.grant(4, unit="desk_hour", expires_on=office.day(0))
    booking = await office.book(3, slots=4)
    await office.go_to(2, 9)
    await by_own_limits(office, on=True)
    assert await will_cost(office, booking) == 0
    await by_own_limits(office, on=False)
    assert await will_cost(office, booking) is None
    await office.go_to(3, 11)
    assert [line["kind"] for line in (await office.get("/api/v1/me/passes"))["ledger"]] == [
        "spent",
        "granted",
    ]


async def test_pack_that_expires_during_a_flat_rate_still_pays_for_a_booking_after_it(office):
    await office.grant(4, unit="desk_hour", expires_on=office.day(1))
    booking = await office.book(3, slots=4)
    await by_own_limits(office, on=True)
    await office.go_to(2, 9)
    await by_own_limits(office, on=False)
    assert await will_cost(office, booking) is None
    await office.go_to(3, 11)
    assert await billed(office, 0, 5) == {"alice": (4, 0)}


async def test_room_in_a_charged_zone_stays_paid_under_a_flat_rate(office):
    await change_space(office, f"/seats/{ROOM}", {"kind": "room", "capacity": 4, "zone": "rooms"})
    await office.set(zone_rules=[{"zone": "rooms", "groups": [], "passes_required": True}])
    await office.grant(5, unit="room_hour")
    await office.book(2, seat=ROOM, slots=2)
    await by_own_limits(office, on=True)
    await office.go_to(2, 11)
    assert await billed(office, 0, 5, "room_hour") == {"alice": (2, 0)}


@pytest.mark.slow
async def test_booking_from_before_passes_were_required_stays_free(office):
    await office.set(policy={"passes_required": False})
    await office.book(2)
    await office.set(policy={"passes_required": True})
    await set_flat_rate(office, office.bob_id)
    await office.go_to(2, 11)
    assert await billed(office, 0, 5) == {}


@pytest.mark.parametrize(("is_ended", "expected"), [(False, {}), (True, {"alice": (1, 1)})])
async def test_block_neither_ends_a_flat_rate_nor_hides_its_end(office, is_ended, expected):
    await by_own_limits(office, on=True)
    await office.book(2)
    assert (await office.node.post(f"{USERS}/{office.alice_id}/block", {}, office.admin)).ok
    await by_own_limits(office, on=not is_ended)
    assert (await office.node.post(f"{USERS}/{office.alice_id}/unblock", {}, office.admin)).ok
    await go_to(office, 2)
    assert await billed(office, 0, 5) == expected


@pytest.mark.slow
@pytest.mark.parametrize("had_flat_rate", [False, True])
async def test_booking_that_was_imported_as_paid_stays_paid(office, had_flat_rate):
    await by_own_limits(office, on=had_flat_rate)
    table = f"space,seat,starts,ends,login\nhq,A1,{office.day(2)} 10:00,{office.day(2)} 12:00,alice"
    await import_table(office.node, "bookings", table, paid=True)
    await by_own_limits(office, on=not had_flat_rate)
    await office.go_to(2, 11)
    (payment,) = office.node.replica.state.passes.payments.values()
    assert (await billed(office, 0, 5), payment.paid[0].lot.amount) == ({}, 120)


@pytest.mark.slow
async def test_booking_is_priced_at_the_start_that_it_has_after_an_undo_and_an_extension(office):
    await office.grant(1, unit="desk_hour")
    await by_own_limits(office, on=True)
    booking = await office.book(2, 10, slots=2)
    await by_own_limits(office, on=False)
    await office.post(f"{booking}/cancel", token=office.alice)
    await office.post(f"{booking}/restore", token=office.alice)
    await office.post(
        f"{booking}/move", {"starts_at": office.place(2, 9)["starts_at"], "slots": 3}, office.alice
    )
    assert await will_cost(office, booking) == 3
    await office.go_to(2, 9)
    assert await billed(office, 0, 5) == {"alice": (3, 2)}


@pytest.mark.slow
async def test_cancelled_booking_and_closed_day_are_not_charged(office):
    await by_own_limits(office, on=True)
    cancelled, _ = [await office.book(days) for days in (2, 3)]
    await close_day(office, 3)
    await by_own_limits(office, on=False)
    await office.post(f"{cancelled}/cancel", token=office.alice)
    await office.go_to(4, 9)
    assert await billed(office, 0, 5) == await balances(office, "not_covered") == {}


@pytest.mark.slow
async def test_two_desks_on_one_date_cost_one_desk_day(office):
    await office.set(policy={"desks_by_hour": False})
    await by_own_limits(office, on=True)
    for hour in 10, 14:
        await office.book(2, hour)
    await by_own_limits(office, on=False)
    await office.go_to(3, 9)
    assert await billed(office, 0, 5, "day") == {"alice": (1, 1)}


@pytest.mark.parametrize(("slots", "expected"), [(2, {}), (3, {"alice": (1, 1)})])
async def test_imported_payment_follows_a_move_under_a_flat_rate(office, slots, expected):
    await by_own_limits(office, on=True)
    table = f"space,seat,starts,ends,login\nhq,A1,{office.day(2)} 10:00,{office.day(2)} 12:00,alice"
    await import_table(office.node, "bookings", table, paid=True)
    (booking,) = (await office.get("/api/v1/bookings"))["items"]
    move = {"starts_at": office.place(3)["starts_at"], "slots": slots}
    await office.post(f"/api/v1/bookings/{booking['id']}/move", move, office.alice)
    await by_own_limits(office, on=False)
    await office.go_to(3, 11)
    assert await billed(office, 0, 5) == expected


@pytest.mark.parametrize(
    ("verdict", "unit"), [("approve", "desk_hour"), ("approve", "day"), ("decline", "day")]
)
async def test_imported_payment_follows_a_move_that_needs_approval(office, verdict, unit):
    await change_space(office, "/seats/A3", {"zone": "quiet"})
    quiet = {"zone": "quiet", "groups": [], "approval_minutes": 1440}
    await office.set(policy={"desks_by_hour": unit == "desk_hour"}, zone_rules=[quiet])
    await office.grant(5, unit=unit)
    await by_own_limits(office, on=True)
    table = f"space,seat,starts,ends,login\nhq,A1,{office.day(2)} 10:00,{office.day(2)} 12:00,alice"
    await import_table(office.node, "bookings", table, paid=True)
    (booking,) = (await office.get("/api/v1/bookings"))["items"]
    path = f"/api/v1/bookings/{booking['id']}"
    move = {"seat_id": "A3", "starts_at": office.place(3)["starts_at"]}
    assert (await office.post(f"{path}/move", move, office.alice))["status"] == "requested"
    await office.post(f"{path}/{verdict}", {})
    await by_own_limits(office, on=False)
    await office.go_to(3, 11)
    assert (await billed(office, 0, 5, unit), await office.left()) == ({}, 5)


async def test_move_from_a_shared_imported_day_spends_no_pass_under_a_flat_rate(office):
    await office.set(policy={"desks_by_hour": False})
    await office.grant(5)
    await by_own_limits(office, on=True)
    rows = [f"hq,A1,{office.day(2)} {hour}:00,{office.day(2)} {hour + 1}:00,alice" for hour in (10, 14)]
    await import_table(office.node, "bookings", "\n".join(["space,seat,starts,ends,login", *rows]), paid=True)
    booking, _ = (await office.get("/api/v1/bookings"))["items"]
    move = {"starts_at": office.place(3)["starts_at"]}
    await office.post(f"/api/v1/bookings/{booking['id']}/move", move, office.alice)
    assert (await billed(office, 0, 5, "day"), await office.left()) == ({}, 5)
