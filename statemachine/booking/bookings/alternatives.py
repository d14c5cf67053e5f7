"""Finds alternatives to a taken seat.

They are computed while the refused command is applied, so they are free at that log position.

Both searches are bounded. The first covers the same seat within a few days, and evaluates all candidates at
once as one bitmap. The second covers a limited number of neighbouring seats at the same time.
"""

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
    """Finds alternatives to a taken seat in one `Occupancy`, and caches the last result.

    Contention for one seat repeats the same query on unchanged state, so the result is cached until the query
    or its inputs change. That saves time, and the memory of duplicate results. Nodes cannot diverge, because
    a cached result equals a recomputed one.
    """

    __slots__ = ("_cache_key", "_cached", "_occupancy")

    def __init__(self, occupancy: Occupancy) -> None:
        self._occupancy = occupancy
        self._cache_key: tuple[object, ...] = ()
        self._cached: tuple[Alternative, ...] = ()

    def find(self, command: BookSeat, now_ms: int) -> tuple[Alternative, ...]:
        """Return the result of `find_alternatives`, from the cache if its inputs are unchanged."""
        cache_key = (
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
        if cache_key != self._cache_key:
            self._cached = find_alternatives(self._occupancy, command, now_ms)
            self._cache_key = cache_key
        return self._cached


def find_alternatives(
    occupancy: Occupancy,
    command: BookSeat,
    now_ms: int,
    may: Callable[[str, int], bool] = lambda _seat_id, _start_cell: True,
    tried: int = MAX_ALTERNATIVES_SAME_SEAT,
    ranked: Callable[[Iterable[str]], Iterable[str]] = iter,
) -> tuple[Alternative, ...]:
    """Return free alternatives of the same length.

    The nearest times on the same seat come first, then other seats at the same time.

    Only candidates for which `may(seat_id, start_cell)` is true are returned. At most `tried` start times are
    tested on the same seat. `ranked` orders the other seats.
    """
    space_id = command.space_id
    start = command.start_cell
    length = command.slots * command.grid.slot_cells
    days = occupancy.seat(space_id, command.seat_id)
    assert days is not None
    grid = command.grid
    grid_start, _ = grid.windows[0]
    last_window_start, last_window_slots = grid.windows[-1]
    grid_end = last_window_start + last_window_slots * grid.slot_cells
    first = max(start - ALTERNATIVES_REACH_CELLS, grid_start, now_ms // CELL_MS + 1)
    last = min(start + ALTERNATIVES_REACH_CELLS, grid_end)
    last = max(first, last)  # If the start is several days ago, the whole search range is past.
    taken = cells_between(days, first, last) | occupancy.out_cells(space_id, command.seat_id, first, last)
    taken |= occupancy.assignments.held_cells(space_id, command.seat_id, first, last)
    nearest = islice(_nearest_starts(taken, first, last, command), tried)
    allowed_starts = (start_cell for start_cell in nearest if may(command.seat_id, start_cell))
    alternatives = [
        Alternative(space_id, command.seat_id, start_cell, start_cell + length)
        for start_cell in islice(allowed_starts, MAX_ALTERNATIVES_SAME_SEAT)
    ]
    free = occupancy.free_neighbours(space_id, command.seat_id, start, start + length)
    others = (seat_id for seat_id in ranked(free) if may(seat_id, start))
    alternatives += [
        Alternative(space_id, seat_id, start, start + length)
        for seat_id in islice(others, MAX_ALTERNATIVES_OTHER_SEATS)
    ]
    return tuple(alternatives)


def _nearest_starts(taken: int, first: int, last: int, command: BookSeat) -> Iterator[int]:
    """Yield the start cells on the grid at which the command's slots are free.

    The cell nearest to the requested start comes first; on a tie, the later cell. Bit 0 of `taken` is the
    cell `first`, and the search ends before `last`.
    """
    grid = command.grid
    start = command.start_cell
    slots = command.slots
    free = taken ^ ((1 << (last - first)) - 1)
    good = _starts_of_runs(free, slots * grid.slot_cells) & _slot_starts(grid, slots, first)
    here = max(0, start - first)  # If the requested start has passed, every candidate is later.
    while good:
        later = good >> here
        earlier = good & ((1 << here) - 1)
        # The distance in cells from `start` forward to the next candidate.
        after = (later & -later).bit_length() - 1 if later else last
        # The distance in cells from `start` back to the previous candidate.
        before = here - earlier.bit_length() + 1 if earlier else last
        chosen = here + after if after <= before else here - before
        yield first + chosen
        good ^= 1 << chosen


def _starts_of_runs(free: int, length: int) -> int:
    """Return a bitmap of the positions in `free` at which a run of `length` set bits begins."""
    have = 1
    while have < length:
        step = min(have, length - have)
        free &= free >> step
        have += step
    return free


def _slot_starts(grid: DayGrid, slots: int, first: int) -> int:
    """Return a bitmap of the slot starts from which `slots` consecutive slots fit into opening hours.

    Bit 0 is the cell `first`.
    """
    step = grid.slot_cells
    starts = 0
    at = 0
    while at < len(grid.windows):
        begin, count = grid.windows[at]
        at += 1
        # Merge adjacent windows.
        while at < len(grid.windows):
            next_begin, next_count = grid.windows[at]
            if next_begin != begin + count * step:
                break
            count += next_count
            at += 1
        if count < slots:
            continue
        comb = _comb(count - slots + 1, step)
        starts |= comb << (begin - first) if begin >= first else comb >> (first - begin)
    return starts


@lru_cache(maxsize=1024)
def _comb(teeth: int, step: int) -> int:
    """Return an integer with `teeth` set bits, `step` apart, from bit 0.

    The function is pure, so caching cannot make nodes diverge.
    """
    return int(((1 << (teeth * step)) - 1) // ((1 << step) - 1))
