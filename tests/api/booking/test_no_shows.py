"""The front desk's No-show and Has left: what they charge, when they are possible, and their undo."""

import pytest

from tests.api.conftest import expect_problem
from tests.api.support.passes import change_space
from tests.api.support.paths import HQ


@pytest.fixture(autouse=True)
async def _ten_hours(office):
    await office.set(policy={"desks_by_hour": True})
    await office.grant(10, unit="desk_hour")


async def charges(office, booking):
    return (await office.get(f"{booking}/refund", office.admin))["charges"]


async def no_shows(office):
    path = f"/api/v1/admin/reports/people?from={office.day(1)}&to={office.day(1)}"
    return (await office.get(path, office.admin))["total"]["no_shows"]


async def refused(office, path, code, status=409, token=""):
    await expect_problem(await office.node.post(path, {}, token or office.admin), status, code)


@pytest.mark.parametrize(("grace", "minute"), [(0, 15), (5, 5), (30, 30)])
async def test_no_show_is_possible_after_the_grace_period_and_keeps_the_charge(office, grace, minute):
    booking = await office.book(1, slots=8)
    await office.post(f"{HQ}/checkin", {"grace_minutes": grace})
    await refused(office, f"{booking}/no-show", "booking-not-begun")
    await office.go_to(1, 10, minute - 1)
    (item,) = (await office.get(f"/api/v1/spaces/hq/day?date={office.day(1)}", office.admin))["items"]
    assert item["no_show_from"] == f"{office.day(1)}T10:{minute:02}:00.000+03:00"
    await refused(office, f"{booking}/no-show", "too-early-for-no-show")
    await office.go_to(1, 10, minute)
    assert await charges(office, booking) == {"cancel": 0, "no_show": 8, "free": 1}
    for _ in range(2):
        assert (await office.post(f"{booking}/no-show"))["status"] == "released"
    assert (await office.left(), await no_shows(office)) == (2, 1)


@pytest.mark.parametrize(("action", "charge"), [("free", 1), ("cancel", 0)])
async def test_walk_in_pays_for_the_time_used_unless_staff_cancel(office, action, charge):
    await office.go_to(1, 10, 1)
    booking = await office.book(1, slots=3, token=office.admin, user_id=office.alice_id)
    await office.go_to(1, 10, 51)
    await refused(office, f"{booking}/no-show", "already-checked-in")
    assert (await charges(office, booking))[action] == charge
    assert (await office.post(f"{booking}/{action}"))["status"] == "cancelled"
    assert await office.left() == 10 - charge
    await refused(office, f"{booking}/restore", "cancelled-by-staff", 403, office.alice)
    await office.post(f"{booking}/restore")
    assert await office.left() == 7


@pytest.mark.parametrize("action", ["no-show", "free"])
async def test_only_staff_end_a_booking_this_way_and_only_while_it_runs(office, action):
    booking = await office.book(1)
    await office.go_to(1, 10, 20)
    await refused(office, f"{booking}/{action}", "forbidden", 403, office.alice)
    await refused(office, f"{booking}/{action}", "booking-not-found", 404, office.bob)
    await office.go_to(1, 11)
    await refused(office, f"{booking}/{action}", "booking-completed")


@pytest.mark.parametrize("minute", [16, 40])
@pytest.mark.parametrize("by_timer", [False, True])
async def test_only_staff_undo_a_no_show_and_nothing_is_charged_twice(office, by_timer, minute):
    await office.post(f"{HQ}/checkin", {"grace_minutes": 15 if by_timer else 0})
    booking = await office.book(1, slots=8)
    await office.go_to(1, 10, 15)
    if not by_timer:
        await office.post(f"{booking}/no-show")
    await office.go_to(1, 10, minute)
    await refused(office, f"{booking}/restore", "not-restorable", token=office.alice)
    await office.post(f"{booking}/restore")
    await office.go_to(1, 10, minute + 1)
    assert (await office.get(booking))["status"] == "confirmed"
    assert (await office.left(), await no_shows(office)) == (2, 0)
    await office.post(f"{booking}/cancel")
    assert await office.left() == 10


@pytest.mark.parametrize("by_timer", [False, True])
@pytest.mark.parametrize(("outage", "hour"), [((9, 11), 11), ((9, 15), 10), ((13, 14), 10)])
async def test_unusable_seat_excuses_an_absence_for_staff_as_for_the_timer(office, by_timer, outage, hour):
    await office.post(f"{HQ}/checkin", {"grace_minutes": 15 if by_timer else 0})
    booking = await office.book(1, slots=4)
    starts_at, ends_at = (office.place(1, bound)["starts_at"] for bound in outage)
    await change_space(office, "/seats/A1", {"outages": [{"starts_at": starts_at, "ends_at": ends_at}]})
    await office.go_to(1, 10, 15)
    if hour > 10:
        await refused(office, f"{booking}/no-show", "too-early-for-no-show")
        await office.go_to(1, hour, 15)
    if not by_timer:
        await office.go_to(1, 12, 30)
        assert (await charges(office, booking))["no_show"] == 0
        await office.post(f"{booking}/no-show")
    assert (await office.get(booking))["status"] == "cancelled"
    assert (await office.left(), await no_shows(office)) == (10, 0)


async def test_grace_period_that_ended_during_an_outage_restarts_for_staff_too(office):
    await office.post(f"{HQ}/checkin", {"grace_minutes": 15})
    booking = await office.book(1, slots=4)
    await office.go_to(1, 11)
    await refused(office, f"{booking}/no-show", "too-early-for-no-show")


async def test_no_show_after_a_late_promotion_costs_nothing(office):
    taken = await office.book(1, token=office.admin)
    await office.post("/api/v1/waitlist", office.place(1), office.alice, 201)
    await office.go_to(1, 9, 55)
    await office.post(f"{taken}/cancel")
    (promoted,) = (await office.get("/api/v1/bookings"))["items"]
    await office.go_to(1, 10, 50)
    assert await office.left() == 9
    await office.post(f"/api/v1/bookings/{promoted['id']}/no-show")
    assert await office.left() == 10
