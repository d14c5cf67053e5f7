"""Nobody pays for room hours that a flat rate makes useless, or for a desk that replaces a broken fixed desk."""

import pytest

from deskraft.node.delivery.localization import Reader
from deskraft.node.delivery.mail.assignments import disruption_email
from deskraft.statemachine.booking.assignments.model import AssignmentAffected
from tests.api.conftest import expect_problem
from tests.api.support.passes import change_space
from tests.api.support.paths import BOOKINGS, PASSES

ASSIGNMENTS = "/api/v1/spaces/hq/assignments"
TEAM_IS_FLAT = [{"group": "team", "policy": {"passes_required": False}}]
ROOM = {"kind": "room", "capacity": 4}
MONTHLY = {"repeat": "monthly", "pays_for": "own-month"}


def room_hours(office, **more):
    return {"user_id": office.alice_id, "unit": "room_hour", "amount": 5, **more}


def warnings_of(line):
    return [warning["code"] for warning in line["warnings"]]


async def test_room_hours_are_refused_under_flat_rate_until_a_zone_charges_for_rooms(office):
    await change_space(office, "/seats/B1", {**ROOM, "zone": "rooms"})
    await office.set(group_policies=TEAM_IS_FLAT)
    for more in ({}, MONTHLY, {**MONTHLY, "starts_on": office.day(0)}):
        response = await office.node.post(PASSES, room_hours(office, **more), office.admin)
        assert "zone" in (await expect_problem(response, 409, "rooms-are-free"))["detail"]
    await expect_problem(await office.node.post(PASSES, room_hours(office), office.bob), 403, "forbidden")
    await office.set(zone_rules=[{"zone": "rooms", "groups": [], "passes_required": True}])
    assert warnings_of(await office.post(PASSES, room_hours(office), status=201)) == []


@pytest.mark.slow
async def test_later_plans_changed_plans_and_corrections_of_free_rooms_only_warn(office):
    await change_space(office, "/seats/B1", ROOM)
    await office.set(group_policies=TEAM_IS_FLAT)
    for path, more in (
        (PASSES, {**MONTHLY, "starts_on": office.day(10)}),
        (PASSES, {**MONTHLY, "amount": 8}),
        (f"{PASSES}/corrections", {"reason": "A gift"}),
    ):
        line = await office.post(path, room_hours(office, **more), status=201)
        assert "unusable-passes" in warnings_of(line)


async def test_room_hours_can_be_sold_before_passes_are_required(office):
    await change_space(office, "/seats/B1", ROOM)
    await office.set(policy={"passes_required": False})
    assert warnings_of(await office.post(PASSES, room_hours(office), status=201)) == []


async def break_fixed_desk(office):
    """Give alice the fixed desk A1, which is out of service from 10:20 on day 2 until 13:00 on day 4."""
    body = {"seat_id": "A1", "user_id": office.alice_id, "from": office.day(0)}
    desk = await office.post(ASSIGNMENTS, body, status=201)
    outage = {"starts_at": f"{office.day(2)}T10:20:00+03:00", "ends_at": f"{office.day(4)}T13:00:00+03:00"}
    await change_space(office, "/seats/A1", {"outages": [outage]})
    return f"{ASSIGNMENTS}/{desk['id']}"


@pytest.fixture(params=["day", "desk_hour"])
async def unit(request, office):
    await office.set(policy={"desks_by_hour": request.param == "desk_hour", "one_seat_at_a_time": False})
    return request.param


def for_alice(office, *where, **more):
    return office.place(*where, user_id=office.alice_id, **more)


async def book_for_alice(office, *where, **more):
    return await office.book(*where, token=office.admin, user_id=office.alice_id, **more)


async def test_only_one_desk_within_the_outage_and_held_days_is_free(office, unit):
    desk = await break_fixed_desk(office)
    await office.post(f"{desk}/release", {"first": office.day(3)})
    await change_space(office, "/seats/B1", ROOM)
    for outside in ((2, 9, "A2"), (3, 10, "A2"), (4, 13, "A2"), (2, 10, "B1")):
        await office.refused(BOOKINGS, for_alice(office, *outside), office.admin)
    await office.book(2, 10, "A2", slots=4)
    await office.refused(BOOKINGS, for_alice(office, 2, 13, "A3"), office.admin)
    await book_for_alice(office, 2, 14, "A3")


async def test_replacement_is_charged_only_for_time_outside_the_outage(office, unit):
    await break_fixed_desk(office)
    await office.grant(5, unit=unit)
    booking = await book_for_alice(office, 2, 12, "A2")
    await office.post(
        f"{booking}/move", {"starts_at": office.place(4)["starts_at"], "slots": 3}, office.alice
    )
    assert await office.left() == 5
    await office.post(f"{booking}/move", {"slots": 5}, office.alice)
    assert await office.left() == (4 if unit == "day" else 3)
    await office.post(f"{booking}/move", {"slots": 3}, office.alice)
    assert await office.left() == 5
    await office.post(f"{booking}/move", {"starts_at": office.place(5)["starts_at"]}, office.alice)
    assert await office.left() == (4 if unit == "day" else 2)


async def test_replacement_stays_free_after_an_undo_and_an_early_repair(office, unit):
    await break_fixed_desk(office)
    await office.grant(5, unit=unit)
    booking = await book_for_alice(office, 2, 12, "A2")
    await office.post(f"{booking}/cancel", token=office.alice)
    await office.post(f"{booking}/restore", token=office.alice)
    await change_space(office, "/seats/A1", {"outages": []})
    await office.post(f"{booking}/move", {"seat_id": "A3"}, office.alice)
    await office.go_to(2, 14)
    assert await office.left() == 5


async def test_series_from_staff_is_free_during_the_outage(office, unit):
    await break_fixed_desk(office)
    body = for_alice(office, 2, 11, "A2", rrule="FREQ=DAILY;COUNT=4", mode="free")
    series = await office.post("/api/v1/series", body, status=201)
    assert [item["code"] for item in series["items"]] == ["ok", "ok", "ok", "no-pass"]


async def test_front_desk_flags_the_holder_until_they_have_a_desk(office):
    async def flagged():
        items = (await office.get(f"/api/v1/spaces/hq/day?date={office.day(2)}", office.admin))["items"]
        return [item["seat_id"] for item in items if item["seat_unavailable"]]

    await break_fixed_desk(office)
    assert await flagged() == ["A1"]
    booking = await book_for_alice(office, 2, 11, "A2")
    assert await flagged() == []
    await office.post(f"{booking}/cancel")
    assert await flagged() == ["A1"]


async def test_email_calls_another_desk_free_only_where_desks_cost_passes(office, monkeypatch):
    await break_fixed_desk(office)
    state = office.node.replica.state
    (event,) = (
        event for *_, event in state.feed.after((0, 0), 1000) if isinstance(event, AssignmentAffected)
    )
    assert "Book another one: it is free" in disruption_email(event, state, Reader("en")).opening
    with monkeypatch.context() as held:
        held.setattr(state, "version", 12)
        assert "Ask the front desk" in disruption_email(event, state, Reader("en")).opening
    await office.set(group_policies=TEAM_IS_FLAT)
    assert "You can book another desk" in disruption_email(event, state, Reader("en")).opening


async def test_replacement_stays_free_when_the_holders_flat_rate_ends(office, unit):
    await break_fixed_desk(office)
    await office.grant(5, unit=unit)
    await office.set(group_policies=TEAM_IS_FLAT)
    await book_for_alice(office, 2, 12, "A2")
    await office.set(group_policies=[])
    await office.go_to(2, 14)
    assert await office.left() == 5
