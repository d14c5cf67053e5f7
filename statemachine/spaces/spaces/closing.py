"""The time that a change of hours or time zone closes, computed for the days that have bookings.

The state machine has no time zone database, so a zone travels in the command as its UTC offsets for the century: a few hundred numbers,
however many bookings there are and however far ahead they lie.

Closed time is open before the change and not after. A day whose clocks show another time after the change counts as closed entirely:
bookings stay at their instants, so their holders must be told of the new local time.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
from itertools import pairwise
from operator import itemgetter

from deskraft.statemachine.limits import MAX_CELL, MAX_ZONE_OFFSETS
from deskraft.statemachine.record import CELL_MINUTES, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import (
    CLOSED,
    DAYS_OF_WEEK,
    Hours,
    Offsets,
    Space,
    SpaceRules,
    Timetable,
    hours_on,
)

EPOCH_DAY = 719_163  # the ordinal of 1970-01-01

_since_cell = itemgetter(0)


def are_offsets_valid(offsets: Offsets) -> bool:
    """Whether a node may have sent these."""
    return (
        0 < len(offsets) <= MAX_ZONE_OFFSETS
        and offsets[0][0] == 0
        and all(cell <= MAX_CELL and abs(offset) < CELLS_PER_DAY for cell, offset in offsets)
        and all(one[0] < other[0] for one, other in pairwise(offsets))
    )


def offset_at(offsets: Offsets, cell: int) -> int:
    """How many cells the zone's clocks are ahead of UTC at a cell."""
    return offsets[max(0, bisect_right(offsets, cell, key=_since_cell) - 1)][1]


def day_start(offsets: Offsets, day: int) -> int:
    """The first cell of a local date, given as its ordinal."""
    return _first_cell(offsets, (day - EPOCH_DAY) * CELLS_PER_DAY)


def periods_at(offsets: Offsets, cell: int) -> tuple[tuple[int, int], tuple[int, int]]:
    """The local week from Monday, and the month, that a cell lies in."""
    day = (cell + offset_at(offsets, cell)) // CELLS_PER_DAY
    monday, first = day - (day + EPOCH_DAY - 1) % DAYS_OF_WEEK, _first_of_month(day)
    days = monday, monday + DAYS_OF_WEEK, first, _first_of_month(first + 31)
    edges = [_first_cell(offsets, each * CELLS_PER_DAY) for each in days]
    return (edges[0], edges[1]), (edges[2], edges[3])


def _first_of_month(day: int) -> int:
    """In days since 1970-01-01. The Gregorian calendar repeats every 400 years; years are counted from March, so leap days come last."""
    of_era = (day + 719_468) % 146_097
    year = (of_era - of_era // 1_460 + of_era // 36_524 - of_era // 146_096) // 365
    of_year = of_era - (365 * year + year // 4 - year // 100)
    month = (5 * of_year + 2) // 153
    return day - of_year + (153 * month + 2) // 5


def timetable_of(space: Space, rules: SpaceRules, offsets: Offsets) -> Timetable:
    """The opening hours of a space under these rules."""
    week = rules.week or (Hours(space.opens_minutes, space.closes_minutes),) * DAYS_OF_WEEK
    return Timetable(week, rules.special_days, offsets)


def closed_around(before: Timetable, after: Timetable, utc_days: Iterable[int]) -> list[tuple[int, int]]:
    """The ranges of cells that the change closes on the local days that may touch these UTC days, in order."""
    same_zone = before.offsets == after.offsets
    closed = []
    for day in sorted({utc_day + step for utc_day in utc_days for step in (-1, 0, 1)}):
        was, becomes = hours_on(before, CLOSED, day + EPOCH_DAY), hours_on(after, CLOSED, day + EPOCH_DAY)
        if was.closed or (same_zone and was == becomes):
            continue
        start, end = _open_cells(before.offsets, was, day)
        if becomes.closed or not (same_zone or _same_clocks(before.offsets, after.offsets, start, end)):
            closed.append((start, end))
        else:
            opens, closes = _open_cells(after.offsets, becomes, day)
            closed += [(start, min(end, opens)), (max(start, closes), end)]
    return [(start, end) for start, end in closed if start < end]


def open_cells(timetable: Timetable, start_cell: int, end_cell: int) -> int:
    """The cells of `[start_cell, end_cell)` that lie within opening hours; bit 0 is `start_cell`."""
    offsets, bits = timetable.offsets, 0
    first, last = ((cell + offset_at(offsets, cell)) // CELLS_PER_DAY for cell in (start_cell, end_cell - 1))
    for day in range(first, last + 1):
        if not (hours := hours_on(timetable, CLOSED, day + EPOCH_DAY)).closed:
            opens, closes = _open_cells(offsets, hours, day)
            low, high = max(opens, start_cell), min(closes, end_cell)
            if low < high:
                bits |= ((1 << high - low) - 1) << low - start_cell
    return bits


def _same_clocks(one: Offsets, other: Offsets, start_cell: int, end_cell: int) -> bool:
    return all(offset_at(one, cell) == offset_at(other, cell) for cell in (start_cell, end_cell - 1))


def _open_cells(offsets: Offsets, hours: Hours, day: int) -> tuple[int, int]:
    midnight = day * CELLS_PER_DAY
    opens, closes = -(-hours.opens_minutes // CELL_MINUTES), hours.closes_minutes // CELL_MINUTES
    return _first_cell(offsets, midnight + opens), _first_cell(offsets, midnight + closes)


def _first_cell(offsets: Offsets, local_cell: int) -> int:
    """The first cell at which the clocks show this local time or a later one."""
    at = max(0, bisect_right(offsets, local_cell - CELLS_PER_DAY, key=_since_cell) - 1)
    while True:
        since, offset = offsets[at]
        cell = max(since, local_cell - offset)
        at += 1
        if at == len(offsets) or cell < offsets[at][0]:
            return cell
