from __future__ import annotations

from functools import lru_cache
from itertools import islice

from deskraft.migration.rules0.commands import BookSeat, DayGrid
from deskraft.migration.rules0.limits import (
    ALTERNATIVES_REACH_CELLS,
    MAX_ALTERNATIVES_OTHER_SEATS,
    MAX_ALTERNATIVES_SAME_SEAT,
)
from deskraft.migration.rules0.occupancy import Occupancy, cells_between
from deskraft.migration.rules0.records import CELL_MS, Alternative


class Finder:
    __slots__ = ("_answer", "_occupancy", "_question")

    def __init__(self, occupancy: Occupancy) -> None:
        self._occupancy = occupancy
        self._question: tuple[object, ...] = ()
        self._answer: tuple[Alternative, ...] = ()

    def find(self, command: BookSeat, now_ms: int) -> tuple[Alternative, ...]:
        question = (
            self._occupancy.changes,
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


def find_alternatives(occupancy: Occupancy, command: BookSeat, now_ms: int) -> tuple[Alternative, ...]:
    space_id = command.space_id
    start = command.start_cell
    length = command.slots * command.grid.slot_cells
    days = occupancy.seat(space_id, command.seat_id)
    assert days is not None
    grid = command.grid
    first = max(start - ALTERNATIVES_REACH_CELLS, grid.windows[0][0], now_ms // CELL_MS + 1)
    last_window = grid.windows[-1]
    last = min(start + ALTERNATIVES_REACH_CELLS, last_window[0] + last_window[1] * grid.slot_cells)
    taken = cells_between(days, first, last) | occupancy.out_cells(space_id, command.seat_id, first, last)
    found = [
        Alternative(space_id, command.seat_id, other, other + length)
        for other in _nearest_starts(taken, first, last, command)
    ]
    others = occupancy.free_neighbours(space_id, command.seat_id, start, start + length)
    found += [
        Alternative(space_id, seat_id, start, start + length)
        for seat_id in islice(others, MAX_ALTERNATIVES_OTHER_SEATS)
    ]
    return tuple(found)


def _nearest_starts(taken: int, first: int, last: int, command: BookSeat) -> list[int]:
    grid, start, slots = (command.grid, command.start_cell, command.slots)
    free = taken ^ (1 << last - first) - 1
    good = _starts_of_runs(free, slots * grid.slot_cells) & _slot_starts(grid, slots, first)
    nearest: list[int] = []
    while good and len(nearest) < MAX_ALTERNATIVES_SAME_SEAT:
        here = start - first
        later = good >> here
        earlier = good & (1 << here) - 1
        after = (later & -later).bit_length() - 1 if later else last
        before = here - earlier.bit_length() + 1 if earlier else last
        chosen = here + after if after <= before else here - before
        nearest.append(first + chosen)
        good ^= 1 << chosen
    return nearest


def _starts_of_runs(free: int, length: int) -> int:
    have = 1
    while have < length:
        step = min(have, length - have)
        free &= free >> step
        have += step
    return free


def _slot_starts(grid: DayGrid, slots: int, first: int) -> int:
    step = grid.slot_cells
    starts = 0
    at = 0
    while at < len(grid.windows):
        begin, count = grid.windows[at]
        at += 1
        while at < len(grid.windows) and grid.windows[at][0] == begin + count * step:
            count += grid.windows[at][1]
            at += 1
        if count < slots:
            continue
        comb = _comb(count - slots + 1, step)
        starts |= comb << begin - first if begin >= first else comb >> first - begin
    return starts


@lru_cache(maxsize=1024)
def _comb(teeth: int, step: int) -> int:
    return int(((1 << teeth * step) - 1) // ((1 << step) - 1))
