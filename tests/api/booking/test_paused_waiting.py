"""A usable seat that a member gets after joining a waitlist pauses the entry, which keeps its position."""

import pytest

from tests.api.support.passes import PassOffice, change_space
from tests.api.support.paths import BOOKINGS, SERIES

ASSIGNMENTS = "/api/v1/spaces/hq/assignments"
WAITLIST = "/api/v1/waitlist"


@pytest.fixture
async def office(node):
    """Bob has A1 tomorrow from 10:00 to 12:00."""
    made = PassOffice(node)
    await made.open()
    await made.set(policy={"passes_required": False})
    await change_space(made, "/seats/B1", {"kind": "room", "capacity": 4})
    made.taken = await made.book(1, slots=2, token=made.bob)
    return made


async def join(office):
    return await office.post(WAITLIST, office.place(1, slots=2), office.alice, 201)


async def state_of_entry(office):
    (entry,) = (await office.get(WAITLIST))["items"]
    return "paused" if entry["paused"] else entry["status"]


async def state_once_free(office):
    await office.post(f"{office.taken}/cancel", {}, office.bob)
    return await state_of_entry(office)


async def rent(office):
    desk = {"seat_id": "A2", "user_id": office.alice_id, "from": office.day(1)}
    return f"{ASSIGNMENTS}/{(await office.post(ASSIGNMENTS, desk, status=201))['id']}"


async def break_seat(office, seat, first, last):
    outage = {"starts_at": office.place(1, first)["starts_at"], "ends_at": office.place(1, last)["starts_at"]}
    await change_space(office, f"/seats/{seat}", {"outages": [outage]})


@pytest.mark.parametrize(
    ("other", "state"),
    [
        ({"seat_id": "A2", "slots": 2}, "paused"),
        ({"seat_id": "A2", "slots": 1}, "paused"),
        ({"space_id": "berlin", "seat_id": "D1"}, "paused"),
        ({"seat_id": "B1", "slots": 2}, "promoted"),
    ],
)
async def test_seat_of_the_same_kind_pauses_the_entry_until_it_is_cancelled(office, other, state):
    await join(office)
    booking = await office.post(BOOKINGS, office.place(1) | other, office.alice, 201)
    assert await state_once_free(office) == state
    await office.post(f"{BOOKINGS}/{booking['id']}/cancel", {}, office.alice)
    assert await state_of_entry(office) == "promoted"


@pytest.mark.parametrize(
    ("action", "body", "state"),
    [
        ("note", {"note": "By the window"}, "promoted"),
        ("move", {"slots": 1}, "promoted"),
        ("move", {"slots": 4}, "promoted"),
        ("move", {"seat_id": "A3"}, "paused"),
    ],
)
async def test_seat_held_at_joining_pauses_nothing_until_it_is_exchanged(office, action, body, state):
    booking = await office.book(1, seat="A2", slots=2)
    assert (await join(office))["second_seat"]
    await office.post(f"{booking}/{action}", body, office.alice)
    assert await state_once_free(office) == state


async def test_move_into_the_awaited_time_pauses_the_entry(office):
    booking = await office.book(2, seat="A2")
    assert not (await join(office))["second_seat"]
    await office.post(f"{booking}/move", {"starts_at": office.place(1)["starts_at"]}, office.alice)
    assert await state_once_free(office) == "paused"


async def pause_by_series(office, first):
    """Wait for A1 in two days from 10:00 to 15:00, and book two dates at A2. Return the series' path."""
    office.taken = await office.book(2, token=office.bob)
    await office.post(WAITLIST, office.place(2, slots=5), office.alice, 201)
    dates = office.place(first, seat="A2", rrule="FREQ=DAILY;COUNT=2")
    series = await office.post(SERIES, dates, office.alice, 201)
    assert await state_once_free(office) == "paused"
    return f"{SERIES}/{series['id']}"


@pytest.mark.parametrize(("first", "new_first"), [(1, 2), (2, 1)])
async def test_entry_stays_paused_while_a_series_moves_another_date_to_its_time(office, first, new_first):
    series = await pause_by_series(office, first)
    await office.post(f"{series}/move", {"date": office.day(new_first)}, office.alice)
    assert await state_of_entry(office) == "paused"


@pytest.mark.slow
async def test_entry_resumes_if_the_series_other_date_cannot_move_to_its_time(office):
    series = await pause_by_series(office, 1)
    await office.book(2, 14, "A3", token=office.bob)
    change = {"date": office.day(2), "seat_id": "A3", "time": "14:00"}
    await office.post(f"{series}/move", change, office.alice)
    assert await state_of_entry(office) == "promoted"


@pytest.mark.parametrize(("hours", "state"), [((11, 12), "promoted"), ((13, 14), "paused")])
async def test_outage_during_the_awaited_time_resumes_the_entry_at_once(office, hours, state):
    await join(office)
    await office.book(1, seat="A2", slots=4)
    assert await state_once_free(office) == "paused"
    await break_seat(office, "A2", *hours)
    assert await state_of_entry(office) == state


async def test_request_pauses_the_entry_until_it_is_declined(office):
    await join(office)
    await change_space(office, "/seats/A2", {"zone": "quiet"})
    await office.set(zone_rules=[{"zone": "quiet", "groups": [], "approval_minutes": 6000}])
    booking = await office.book(1, seat="A2")
    assert await state_once_free(office) == "paused"
    await office.post(f"{booking}/decline", {})
    assert await state_of_entry(office) == "promoted"


async def test_new_fixed_desk_pauses_the_entry_until_it_breaks(office):
    await join(office)
    await rent(office)
    assert await state_once_free(office) == "paused"
    await break_seat(office, "A2", 8, 22)
    assert await state_of_entry(office) == "promoted"


@pytest.mark.parametrize(("released", "state"), [(1, "paused"), (2, "promoted")])
async def test_day_that_is_taken_back_pauses_only_an_entry_for_that_day(office, released, state):
    desk = await rent(office)
    await office.post(f"{desk}/release", {"first": office.day(released)})
    office.node.replica.advance(600)
    await join(office)
    await office.post(f"{desk}/reclaim", {"first": office.day(released)})
    assert await state_once_free(office) == state


async def test_fixed_desk_held_at_joining_pauses_nothing_when_another_day_is_given_away(office):
    desk = await rent(office)
    await join(office)
    await office.post(f"{desk}/release", {"first": office.day(2)})
    assert await state_once_free(office) == "promoted"


async def test_repair_of_the_fixed_desk_pauses_the_wait_for_its_replacement(office):
    await rent(office)
    await break_seat(office, "A2", 8, 22)
    await join(office)
    await change_space(office, "/seats/A2", {"outages": []})
    assert await state_once_free(office) == "paused"
