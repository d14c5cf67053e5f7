"""Alternatives to a taken seat. They are computed in the apply that refused it, so they are free at that point.

Both searches are bounded: the same seat within a few days, where all candidates are weighed at once as one
bitmap, and a limited number of its neighbours at the same time.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from itertools import islice

from deskraft.statemachine.booking.bookings.model import Alternative, BookSeat, DayGrid
from deskraft.statemachine.limits import (
    ALTERNATIVES_REACH_CELLS,
    MAX_ALTERNATIVES_OTHER_SEATS,
    MAX_ALTERNATIVES_SAME_SEAT,
)
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.occupancy import Occupancy, cells_between


class Finder:
    """Finds alternatives over one occupancy.

    Contention for one seat repeats the same query on unchanged state, so the last result is cached until the query or its inputs change.
    That saves the work and the memory of equal results. Members cannot diverge: the cached result equals a recomputed one.
    """

    __slots__ = ("_answer", "_occupancy", "_question")

    def __init__(self, occupancy: Occupancy) -> None:
        self._occupancy = occupancy
        self._question: tuple[object, ...] = ()
        self._answer: tuple[Alternative, ...] = ()

    def find(self, command: BookSeat, now_ms: int) -> tuple[Alternative, ...]:
        """Free places for the same number of slots: the nearest times on the seat, then other seats at the
        time.
        """
        question = (
            self._occupancy.changes,
            self._occupancy.assignments.changes,
            now_ms // CELL_MS,
            command.start_cell,
            command.slots,
            command.seat_id,
            command.space_id,
            command.grid.slot_cells,
            command.grid.windows,
        )
        if question != self._question:
            self._answer = find_alternatives(self._occupancy, command, now_ms)
            self._question = question
        return self._answer


def find_alternatives(
    occupancy: Occupancy,
    command: BookSeat,
    now_ms: int,
    may: Callable[[str, int], bool] = lambda _seat_id, _start_cell: True,
    tried: int = MAX_ALTERNATIVES_SAME_SEAT,
    ranked: Callable[[Iterable[str]], Iterable[str]] = iter,
) -> tuple[Alternative, ...]:
    """Free places for the same number of slots: the nearest times on the seat, then other seats at the time. None but those that one
    `may` book, given a seat and the cell at which it begins; it is asked about `tried` times at most. `ranked` orders the other seats.
    """
    space_id = command.space_id
    start = command.start_cell
    length = command.slots * command.grid.slot_cells
    days = occupancy.seat(space_id, command.seat_id)
    assert days is not None
    grid = command.grid
    first = max(start - ALTERNATIVES_REACH_CELLS, grid.windows[0][0], now_ms // CELL_MS + 1)
    last_window = grid.windows[-1]
    last = min(start + ALTERNATIVES_REACH_CELLS, last_window[0] + last_window[1] * grid.slot_cells)
    last = max(first, last)  # around a start of some days ago, all that is in reach is over
    taken = cells_between(days, first, last) | occupancy.out_cells(space_id, command.seat_id, first, last)
    taken |= occupancy.assignments.held_cells(space_id, command.seat_id, first, last)
    nearest = islice(_nearest_starts(taken, first, last, command), tried)
    found = [
        Alternative(space_id, command.seat_id, other, other + length)
        for other in islice(
            (each for each in nearest if may(command.seat_id, each)), MAX_ALTERNATIVES_SAME_SEAT
        )
    ]
    free = occupancy.free_neighbours(space_id, command.seat_id, start, start + length)
    others = (seat_id for seat_id in ranked(free) if may(seat_id, start))
    found += [
        Alternative(space_id, seat_id, start, start + length)
        for seat_id in islice(others, MAX_ALTERNATIVES_OTHER_SEATS)
    ]
    return tuple(found)


def _nearest_starts(taken: int, first: int, last: int, command: BookSeat) -> Iterator[int]:
    """Cells at which the command's slots of its grid are free, the nearest to its start first, the later of two
    equals first. Bit 0 of `taken` is the cell `first`; nothing is looked for from `last` on.
    """
    grid, start, slots = command.grid, command.start_cell, command.slots
    free = taken ^ ((1 << (last - first)) - 1)
    good = _starts_of_runs(free, slots * grid.slot_cells) & _slot_starts(grid, slots, first)
    here = max(0, start - first)  # one that has begun may be asked for: then everything is later
    while good:
        later = good >> here
        earlier = good & ((1 << here) - 1)
        # cells from `start` on to the next candidate
        after = (later & -later).bit_length() - 1 if later else last
        before = here - earlier.bit_length() + 1 if earlier else last  # and back to the one before
        chosen = here + after if after <= before else here - before
        yield first + chosen
        good ^= 1 << chosen


def _starts_of_runs(free: int, length: int) -> int:
    """The bits at which `length` set bits in a row begin."""
    have = 1
    while have < length:
        step = min(have, length - have)
        free &= free >> step
        have += step
    return free


def _slot_starts(grid: DayGrid, slots: int, first: int) -> int:
    """The bits, counted from cell `first`, at which `slots` slots in a row begin in one open stretch of the
    grid.
    """
    step = grid.slot_cells
    starts = 0
    at = 0
    while at < len(grid.windows):
        begin, count = grid.windows[at]
        at += 1
        while at < len(grid.windows) and grid.windows[at][0] == begin + count * step:  # windows that join
            count += grid.windows[at][1]
            at += 1
        if count < slots:
            continue
        comb = _comb(count - slots + 1, step)
        starts |= comb << (begin - first) if begin >= first else comb >> (first - begin)
    return starts


@lru_cache(maxsize=1024)
def _comb(teeth: int, step: int) -> int:
    """`teeth` set bits, `step` apart, the first at bit 0. A cache of a pure function: members cannot diverge."""
    return int(((1 << (teeth * step)) - 1) // ((1 << step) - 1))
