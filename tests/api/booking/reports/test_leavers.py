"""The reports leave out a leaver's desks after the last day, and freeing those desks changes no figure."""

import pytest

from tests.api.support.imports import assert_valid_state
from tests.api.support.invoices import PLAN, balances, billed
from tests.api.support.leavers import LeaverOffice, open_office
from tests.api.support.passes import ROOM, change_space
from tests.api.support.paths import GROUPS, HQ, PASSES, USERS

REPORTS = "/api/v1/admin/reports"


@pytest.fixture
async def office(node):
    return await open_office(node)


async def reports(office, first, last):
    period = f"from={office.day(first)}&to={office.day(last)}"
    return [
        await office.get(f"{REPORTS}/{path}&{period}", office.admin)
        for path in ("people?", "occupancy?space_id=hq&by=day", "bookings?space_id=hq&by=day")
    ]


def figures(people, occupancy, bookings):
    """Return the rows' logins, the charged days, and the booked minutes by two reports."""
    return (
        [row["user"]["login"] for row in people["rows"] if row["user"]],
        people["total"]["charged_days"],
        sum(row["taken_minutes"] for row in occupancy["rows"]),
        bookings["total"]["minutes"],
    )


async def test_later_desks_leave_the_reports_at_the_block_and_stay_out(office):
    await office.assign()
    for days in (1, 3, 20):
        await office.book(days, seat="A2")
    await office.set_last_day(1)
    await office.go_to(2, 0, 1)
    until_last_day, later = await reports(office, 0, 1), await reports(office, 2, 30)
    assert figures(*later) == ([], 0, 0, 0)
    assert until_last_day[0]["rows"][0]["fixed_desks"][0]["until"] == office.day(1)
    assert until_last_day[0]["total"]["charged_days"] == 1

    await office.go_to(10, 12)
    assert (await reports(office, 0, 1), await reports(office, 2, 30)) == (until_last_day, later)
    await office.act("unblock")
    await office.go_to(25, 12)
    assert (await reports(office, 0, 1), await reports(office, 2, 30)) == (until_last_day, later)


@pytest.mark.slow
async def test_deleting_a_leaver_within_seven_days_keeps_the_later_desks_out(office):
    await office.assign()
    for days in (3, 20):
        await office.book(days, seat="A2")
    await office.set_last_day(1)
    await office.go_to(6, 12)
    index = office.state.index
    assert (await office.node.delete(office.person, office.admin)).status == 204
    people, occupancy, bookings = await reports(office, 2, 30)
    assert (people["rows"], figures(people, occupancy, bookings)) == ([], ([], 0, 0, 0))
    events = [event for _, _, event in office.state.feed.after((index, -1), 100)]
    naming = {type(event).__name__ for event in events if office.alice_id in repr(event)}
    assert naming == {"AccountErased"}
    assert_valid_state(office.state)


@pytest.mark.slow
async def test_unblocking_within_seven_days_brings_the_bookings_back(office):
    await office.book(3)
    before = figures(*await reports(office, 2, 5))
    await office.set_last_day(1)
    await office.go_to(6, 12)
    assert figures(*await reports(office, 2, 5)) == ([], 0, 0, 0)
    await office.act("unblock")
    assert figures(*await reports(office, 2, 5)) == before == (["alice"], 1, 60, 60)


@pytest.mark.slow
async def test_what_a_leaver_drew_from_the_next_month_of_a_plan_is_not_invoiced(office):
    await office.set(policy={"passes_required": True, "desks_by_hour": True})
    plan = {"unit": "desk_hour", "amount": 8, "repeat": "monthly", "pays_for": "own-month"}
    await office.post(PASSES, plan | {"user_id": office.alice_id}, status=201)
    await office.book(35)
    await office.set_last_day(27)
    for days in (28, 40):
        await office.go_to(days, 12)
        assert (await reports(office, 28, 60))[0]["rows"] == []


async def test_meeting_after_the_last_day_stays_in_the_reports(office):
    await office.node.patch(f"{HQ}/seats/A3", {"kind": "room", "capacity": 4}, office.admin)
    await office.grant(5, unit="room_hour")
    await office.book(3, seat="A3")
    await office.set_last_day(1)
    await office.go_to(5, 12)
    total = (await reports(office, 2, 5))[0]["total"]
    assert (total["room_hours"], total["charged_room_hours"]) == (1, 1)


@pytest.mark.slow
async def test_no_flat_rate_or_fixed_desk_is_invoiced_after_the_last_day(office):
    limits = {"policies": [{"space_id": "hq", "policy": {"passes_required": False}}]}
    assert (await office.node.post(f"{USERS}/{office.alice_id}/limits", limits, office.admin)).ok
    await office.assign()
    await office.set_last_day(5)
    for days in (0, 6, 20):
        await office.go_to(days, 12)
        (row,) = (await reports(office, 0, 30))[0]["rows"]
        assert (row["flat_rates"][0]["until"], row["fixed_desks"][0]["until"]) == (
            office.day(5),
            office.day(5),
        )
        assert (await reports(office, 6, 15))[0]["rows"] == []
    await office.act("unblock")
    assert (await reports(office, 6, 15))[0]["rows"] == []


@pytest.mark.slow
@pytest.mark.parametrize("ending", ["unblock", "delete"])
async def test_day_after_a_lists_date_is_not_invoiced_once_the_last_day_is_forgotten(office, ending):
    limits = {"policies": [{"space_id": "hq", "policy": {"passes_required": False}}]}
    assert (await office.node.post(f"{USERS}/{office.alice_id}/limits", limits, office.admin)).ok
    await office.send_list(leaves=5)
    await office.go_to(20, 12)
    if ending == "unblock":
        await office.act("unblock")
    else:
        assert (await office.node.delete(office.person, office.admin)).ok
    (row,) = (await reports(office, 0, 15))[0]["rows"]
    assert [rate["until"] for rate in row["flat_rates"]] == [office.day(5)]


async def debts(office, unit):
    """Return what Passes says that each holder owes, after checking it against Month's end."""
    owed = await balances(office, "not_covered", unit)
    assert owed == {name: debt for name, (_, debt) in (await billed(office, 0, 60, unit)).items() if debt}
    return owed


@pytest.mark.slow
async def test_passes_and_months_end_agree_that_a_leaver_owes_a_meeting_and_no_desk(office):
    await change_space(office, f"/seats/{ROOM}", {"kind": "room", "capacity": 4})
    for unit, seat in ("day", "A1"), ("room_hour", ROOM):
        await office.grant(4, unit=unit, **PLAN, renews_on=office.day(5))
        await office.book(20, seat=seat, slots=2)
    await office.set_last_day(1)
    for days in 0, 3, 12:
        await office.go_to(days, 12)
        assert (await debts(office, "day"), await debts(office, "room_hour")) == ({}, {"alice": 2})
        assert await balances(office, "drawn_ahead", "room_hour") == {}


@pytest.mark.slow
@pytest.mark.parametrize("is_deleted", [False, True])
async def test_group_owes_a_colleagues_desk_and_not_a_blocked_leavers(office, is_deleted):
    await office.grant(4, group_id="team", **PLAN, renews_on=office.day(5))
    for seat in "A1", "A2":  # Both desks share one desk day.
        await office.book(20, seat=seat)
    await office.book(20, seat="A3", token=office.bob)
    await office.post(f"{PASSES}/stop-plan", {"group_id": "team", "unit": "day"}, status=201)
    if is_deleted:
        await office.post(
            f"{PASSES}/corrections",
            {"group_id": "team", "unit": "day", "amount": -4, "reason": "Left"},
            status=201,
        )
        assert (await office.node.delete(f"{GROUPS}/team", office.admin)).ok
    await office.set_last_day(1)
    for days, owed in (0, 2), (3, 1), (12, 1):
        await office.go_to(days, 12)
        assert (await billed(office, 20, 20, "day"))["Team"] == (0, owed)


@pytest.mark.parametrize(("action", "body"), [("block", None), ("last-day", {"last_day": "2026-11-24"})])
async def test_deleting_a_blocked_subscriber_sells_no_month(office, action, body):
    await office.grant(4, **PLAN, renews_on=office.day(5))
    await office.act(action, body)
    await office.go_to(15, 12)
    assert (await office.node.delete(office.person, office.admin)).ok
    assert (await reports(office, -1, 60))[0]["total"]["plan_days"] == 4


@pytest.mark.slow
@pytest.mark.parametrize("payer", ["pack", "plan", "group's plan"])
@pytest.mark.parametrize("by_hour", [False, True])
async def test_desk_at_which_a_leaver_checked_in_on_the_extra_day_stays_charged(node, payer, by_hour):
    """The plan does not renew for the extra day, unless it is the group's. Its own draw is then invoiced."""
    office = LeaverOffice(node)
    await office.open()
    unit = "desk_hour" if by_hour else "day"
    await office.set(policy={"passes_required": True, "desks_by_hour": by_hour})
    terms = (
        {} if payer == "pack" else {"repeat": "monthly", "pays_for": "own-month", "renews_on": office.day(2)}
    )
    await office.grant(5, unit=unit, **terms, **({"group_id": "team"} if payer == "group's plan" else {}))
    await office.send_list(leaves=1)
    missed, used, later = await office.book(2, 8), await office.book(2, 12), await office.book(3)
    await office.go_to(2, 12, 5)
    await office.post(f"{used}/checkin", {}, office.alice)

    seen = []
    for days in 3, 9, 10, 20:
        await office.go_to(days, 12)
        people, occupancy, bookings = await reports(office, 2, 5)
        seen.append((people["total"], figures(people, occupancy, bookings)))
    total, (_, _, *minutes) = seen[0]
    assert seen == [seen[0]] * 4
    assert (total[f"charged_{unit}s"], minutes) == (1, [60, 60])
    assert total.get(f"not_covered_{unit}s", 0) == (payer == "plan")
    assert_valid_state(office.state)
    statuses = [await office.status_of(booking) for booking in (missed, used, later)]
    assert statuses == ["cancelled", "completed", "cancelled"]
