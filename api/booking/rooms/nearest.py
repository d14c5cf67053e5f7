"""Finds the nearest times at which a room is free, when a room search has no results."""

from collections.abc import Iterator, Sequence
from datetime import date, time, timedelta
from heapq import merge
from itertools import islice
from typing import NamedTuple

from deskraft.api.booking.bookable import Purpose, check_room
from deskraft.api.core.local_time import first_instant, local_date, window_of, zone_of
from deskraft.api.core.transport.pacing import paced
from deskraft.statemachine.record import CELL_MS, CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import SeatDetails, Space
from deskraft.statemachine.state import State
from deskraft.statemachine.store.occupancy import cells_between

MAX_ALTERNATIVES = 3
DAYS_SEARCHED = 8  # The requested day plus the following seven days.
MAX_LOOKUPS = 50_000  # Limit on occupancy bitmap lookups per search. Each lookup takes a few microseconds.
MAX_DECISIONS = 2_000  # Limit on full booking-rule checks per search. Only vacant rooms are checked.
LOOKUPS_PER_TURN = 50


class SpaceSearch(NamedTuple):
    """The rooms of one space that match a search, smallest first."""

    space: Space
    purpose: Purpose
    slots: int
    rooms: list[SeatDetails]


class Candidate(NamedTuple):
    """A possible start time in one space. Candidates are tried in order of increasing `distance`."""

    # (Days after the first searched day, cells away from the requested time of day.)
    distance: tuple[int, int]
    start_cell: int
    search: SpaceSearch


async def nearest_times(
    state: State, searches: Sequence[SpaceSearch], day: date, at: time, now_ms: int
) -> list[tuple[Candidate, SeatDetails]]:
    """Return the nearest available start times in time order, each with its smallest free room. The requested day is preferred
    to later days.
    """
    candidates = merge(
        *(_candidates(state, search, day, at, now_ms) for search in searches),
        key=lambda candidate: candidate.distance,
    )
    pairs = ((candidate, room) for candidate in candidates for room in candidate.search.rooms)
    matches: dict[int, tuple[Candidate, SeatDetails]] = {}
    decisions = 0
    async for candidate, room in paced(islice(pairs, MAX_LOOKUPS), LOOKUPS_PER_TURN):
        start_cell, (space, purpose, slots, _) = candidate.start_cell, candidate.search
        # Skip a start that already has a room, or a space that changed while this task was suspended.
        if start_cell in matches or state.spaces.by_id.get(space.id) is not space:
            continue
        taken = state.occupancy.seat(space.id, room.seat_id)
        if taken is None or cells_between(taken, start_cell, start_cell + slots * space.slot_cells):
            continue
        if check_room(state, space, room.seat_id, start_cell, slots, purpose, now_ms) is None:
            matches[start_cell] = candidate, room
        decisions += 1
        if len(matches) == MAX_ALTERNATIVES or decisions == MAX_DECISIONS:
            break
    return [matches[start_cell] for start_cell in sorted(matches)]


def _candidates(state: State, search: SpaceSearch, day: date, at: time, now_ms: int) -> Iterator[Candidate]:
    space, now_cell = search.space, now_ms // CELL_MS
    first_day = max(day, local_date(space, now_cell))
    for days in range(DAYS_SEARCHED):
        current_day = first_day + timedelta(days)
        first_cell, count = window_of(space, current_day, state.spaces.rules.get(space.id))
        target = first_instant(zone_of(space.timezone), current_day, at.hour * 60 + at.minute) // CELL_SECONDS
        starts = range(first_cell, first_cell + count * space.slot_cells, space.slot_cells)
        for distance, start_cell in sorted((abs(cell - target), cell) for cell in starts if cell > now_cell):
            yield Candidate((days, distance), start_cell, search)
