"""A holder pays neither for their own fixed desk, nor for one other desk while theirs is unusable."""

import pytest

from tests.api.support.invoices import billed, set_flat_rate
from tests.api.support.passes import change_space
from tests.api.support.paths import BOOKINGS

ASSIGNMENTS = "/api/v1/spaces/hq/assignments"
WEEKDAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")


@pytest.fixture(params=["day", "desk_hour"], autouse=True)
async def unit(request, office):
    """Bookings here last an hour, so each costs one pass in either unit."""
    await office.set(policy={"desks_by_hour": request.param == "desk_hour", "one_seat_at_a_time": False})
    return request.param


async def rent(office, **terms):
    """Give Alice the fixed desk A1, and keep its bookings."""
    body = {"seat_id": "A1", "user_id": office.alice_id, "from": office.day(0)} | terms
    answer = await (await office.node.post(ASSIGNMENTS, body, office.admin)).json()
    if "affected" in answer:
        consent = {"affected_token": answer["affected"]["token"], "if_affected": "keep"}
        answer = await office.post(ASSIGNMENTS, body | consent, status=201)
    return f"{ASSIGNMENTS}/{answer['id']}"


async def break_desk(office, day, first_hour=8):
    outage = {
        "starts_at": office.place(day, first_hour)["starts_at"],
        "ends_at": office.place(day, 20)["starts_at"],
    }
    await change_space(office, "/seats/A1", {"outages": [outage]})


async def ask_for_b1(office, booking, day):
    """Request a change to a desk that needs approval."""
    await change_space(office, "/seats/B1", {"zone": "quiet"})
    await office.set(zone_rules=[{"zone": "quiet", "groups": [], "approval_minutes": 6000}])
    change = {"seat_id": "B1", "starts_at": office.place(day)["starts_at"]}
    assert (await office.post(f"{booking}/move", change, office.alice))["status"] == "requested"


async def test_day_that_was_given_away_frees_only_the_own_desk(office):
    desk = await rent(office)
    await office.post(f"{desk}/release", {"first": office.day(2)})
    await office.refused(BOOKINGS, office.place(2, 10, "A2"))
    booking = await office.book(2)
    await office.refused(f"{booking}/move", {"seat_id": "A2"})


async def test_move_away_from_the_own_desk_is_charged_and_back_is_refunded(office, unit):
    await office.grant(5, unit=unit)
    desk = await rent(office)
    await office.post(f"{desk}/release", {"first": office.day(2)})
    booking = await office.book(2)
    for seat_id, left in ("A2", 4), ("A3", 4), ("A1", 5):
        await office.post(f"{booking}/move", {"seat_id": seat_id}, office.alice)
        assert await office.left() == left


@pytest.mark.slow
async def test_new_fixed_desk_refunds_bookings_on_its_own_dates_and_weekdays(office, unit):
    await office.grant(5, unit=unit)
    for day in 2, 3, 9, 16:
        await office.book(day)
    weekday = WEEKDAYS[(office.today.weekday() + 2) % 7]
    desk = await rent(office, weekdays=[weekday], until=office.day(10))
    assert await office.left() == 3
    assert (await office.node.patch(desk, {"until": office.day(5)}, office.admin)).ok
    assert await office.left() == 2
    assert (await office.node.delete(desk, office.admin)).ok
    assert await office.left() == 1


async def test_booking_whose_fixed_desk_ends_is_invoiced_if_no_pass_comes(office, unit):
    desk = await rent(office)
    await break_desk(office, 2)
    await office.book(2, 10, "A2")
    assert (await office.node.delete(desk, office.admin)).ok
    assert await office.totals("unpaid", "not_covered") == [1, 0]
    await office.go_to(2, 10)
    assert await billed(office, 0, 5, unit) == {"alice": (1, 1)}


async def test_desk_that_is_kept_for_somebody_else_frees_one_other_desk(office):
    await set_flat_rate(office, office.bob_id)
    await office.book(2, 12, token=office.bob)
    await rent(office)
    await office.refused(BOOKINGS, office.place(2, 11, "A2"))
    await office.book(2, 12, "A2")
    await office.refused(BOOKINGS, office.place(2, 12, "A3"))


async def test_holders_own_kept_booking_frees_no_other_desk(office, unit):
    await office.grant(1, unit=unit)
    await office.book(2)
    await rent(office)
    await office.book(2, 10, "A2")
    assert await office.left() == 0


async def test_new_outage_refunds_one_of_two_desks_and_giving_the_day_away_charges_it(office, unit):
    await office.grant(5, unit=unit)
    desk = await rent(office)
    first, _ = [await office.book(2, 10, seat_id) for seat_id in ("A2", "A3")]
    await break_desk(office, 2)
    assert await office.left() == 4
    await office.post(f"{first}/cancel", token=office.alice)
    assert await office.left() == 5
    await office.post(f"{desk}/release", {"first": office.day(2)})
    assert await office.left() == 4


async def test_basket_has_only_one_free_replacement(office, unit):
    await rent(office)
    await break_desk(office, 2)
    basket = {"items": [office.place(2, 10, seat_id) for seat_id in ("A2", "A3")]}
    assert (await office.node.post(f"{BOOKINGS}/basket", basket, office.alice)).status == 409
    await office.grant(1, unit=unit)
    await office.post(f"{BOOKINGS}/basket", basket, office.alice, 201)
    assert await office.left() == 0


async def test_undo_brings_no_second_free_replacement(office, unit):
    await office.grant(5, unit=unit)
    await rent(office)
    await break_desk(office, 2)
    first = await office.book(2, 10, "A2")
    await office.post(f"{first}/cancel", token=office.alice)
    await office.book(2, 10, "A3")
    await office.post(f"{first}/restore", token=office.alice)
    assert await office.left() == 4


@pytest.mark.slow
async def test_holder_without_passes_is_offered_desks_on_the_day_of_the_outage(office):
    await rent(office)
    await break_desk(office, 2, first_hour=14)
    days = [await office.get(f"/api/v1/spaces/hq/availability?date={office.day(day)}") for day in (2, 3)]
    assert ["A2" in day.get("no_pass_seats", ()) for day in days] == [False, True]


@pytest.mark.parametrize("seat_id", ["A1", "A2"])
async def test_declined_change_is_free_if_a_fixed_desk_pays_for_its_approved_place(office, unit, seat_id):
    await office.grant(5, unit=unit)
    booking = await office.book(2, 10, seat_id)
    await ask_for_b1(office, booking, 3)
    await rent(office)
    if seat_id != "A1":
        await break_desk(office, 2)
    await office.post(f"{booking}/decline", {})
    assert await office.left() == 5


async def test_declined_change_is_charged_if_its_approved_places_fixed_desk_has_ended(office, unit):
    await office.grant(5, unit=unit)
    booking = await office.book(2)
    desk = await rent(office)
    await ask_for_b1(office, booking, 3)
    assert (await office.node.delete(desk, office.admin)).ok
    await office.post(f"{booking}/decline", {})
    assert await office.left() == 4


@pytest.mark.parametrize("is_broken", [False, True])
async def test_second_desk_becomes_the_replacement_when_a_change_leaves_the_first(office, unit, is_broken):
    await office.grant(5, unit=unit)
    await rent(office, until=office.day(2))
    await break_desk(office, 2)
    first, _ = [await office.book(2, 10, seat_id) for seat_id in ("A2", "A3")]
    await ask_for_b1(office, first, 3)
    if is_broken:
        await change_space(office, "/seats/A2", {"retired": True}, "cancel")
    await office.post(f"{first}/approve", {})
    assert await office.left() == 4


async def test_early_repair_charges_nothing_to_a_replacement_that_is_partly_paid(office, unit):
    await office.grant(5, unit=unit)
    desk = await rent(office)
    await break_desk(office, 2, first_hour=11)
    booking = await office.book(2, 10, "A2", slots=4)
    await break_desk(office, 2, first_hour=13)
    await office.post(f"{desk}/release", {"first": office.day(3)})
    assert await office.left() == 4
    for action in "cancel", "restore":
        await office.post(f"{booking}/{action}", token=office.alice)
    assert await office.left() == 4


async def test_undo_is_free_on_a_desk_that_was_rented_meanwhile(office, unit):
    await office.grant(5, unit=unit)
    booking = await office.book(2)
    await office.post(f"{booking}/cancel", token=office.alice)
    desk = await rent(office)
    await office.post(f"{desk}/release", {"first": office.day(2)})
    await office.post(f"{booking}/restore", token=office.alice)
    assert await office.left() == 5
