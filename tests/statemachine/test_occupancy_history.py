"""Tests of reading occupancy at a past log index: undoing the later changes gives the occupancy at that index."""

import random

from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Seat, Space
from deskraft.statemachine.state import restore
from deskraft.statemachine.store.occupancy import Occupancy, cells_between
from deskraft.statemachine.store.recent_occupancy import OccupancyHistory
from deskraft.statemachine.store.scan_meter import ScanMeter
from scripts.tools.model.builders import FREE_CELL, HOUR, TODAY, World
from scripts.tools.seeds import seed_of_run

DAY_CELL = TODAY * CELLS_PER_DAY


def cells(world: World, index: int, seat: str = "A1") -> int:
    days = world.state.occupancy.seat("hq", seat)
    assert days is not None
    return world.state.occupancy.recent.cells_as_of(index, days, DAY_CELL, DAY_CELL + CELLS_PER_DAY)


def test_seat_occupancy_can_be_read_at_past_index() -> None:
    world = World()
    before = world.state.index
    booking = world.booked()
    booked = world.state.index
    assert world.cancel(booking.id).ok
    hour = ((1 << HOUR) - 1) << (FREE_CELL - DAY_CELL)
    assert (cells(world, before), cells(world, booked), cells(world, world.state.index)) == (0, hour, 0)
    assert cells(world, booked, "A2") == 0


def test_restored_state_has_no_occupancy_history() -> None:
    world = World()
    world.booked()
    restored = World(restore(world.state.freeze().chunks()), populated=False)
    recent = restored.state.occupancy.recent
    assert recent.floor == restored.state.index == world.state.index
    assert cells(restored, recent.floor) == cells(world, world.state.index) != 0


def test_random_occupancy_history_is_undone_exactly() -> None:
    """With two seats, bookings across midnight and a short history, every index from `floor` on reads as it did at the time."""
    rng = random.Random(seed_of_run())
    occupancy = Occupancy(ScanMeter())
    occupancy.recent = OccupancyHistory(limit=100)
    occupancy.put_space(Space("hq", "HQ", "UTC", 0, 1440, 60, (Seat("A", "A"), Seat("B", "B")), "1.0"))
    window = (0, 3 * CELLS_PER_DAY)
    seats = [days for each in "AB" if (days := occupancy.seat("hq", each)) is not None]
    live: list[tuple[int, int, int]] = []
    seen = [(0, 0)]
    for index in range(1, 400):
        occupancy.recent.index = index
        for _ in range(rng.randrange(3)):
            if live and rng.random() < 0.5:
                seat, start, end = live.pop(rng.randrange(len(live)))
                occupancy.release(seats[seat], start, end)
            else:
                seat, start = rng.randrange(2), rng.randrange(window[1] - 40)
                end = start + rng.randrange(1, 40)
                if occupancy.claim(seats[seat], start, end):
                    live.append((seat, start, end))
        seen.append((cells_between(seats[0], *window), cells_between(seats[1], *window)))
    recent = occupancy.recent
    assert 0 < recent.floor < 399
    for index in range(recent.floor, 400):
        assert seen[index] == tuple(recent.cells_as_of(index, days, *window) for days in seats), index


def test_query_for_changed_seats_returns_none_if_history_or_result_limit_is_exceeded() -> None:
    recent, first, second = OccupancyHistory(limit=3), {}, {}
    for recent.index, days, start_cell in ((1, first, 0), (2, second, 10), (3, first, 20)):
        recent.note(days, start_cell, start_cell + 10, True)
    assert recent.seats_changed(0, 0, 30, 3) == {id(first), id(second)}
    assert recent.seats_changed(1, 0, 20, 3) == {id(second)}
    assert recent.seats_changed(3, 0, 30, 0) == set()
    assert recent.seats_changed(0, 0, 30, 2) is None
    recent.note(second, 10, 20, False)
    assert recent.seats_changed(0, 0, 30, 9) is None
    assert recent.seats_changed(1, 0, 20, 9) == {id(second)}
