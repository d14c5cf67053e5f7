"""Computes the time that a change of opening hours or time zone closes, for the days that have bookings.

The state machine has no time zone database, so the command carries the zone's UTC offsets for the century. Those are a few
hundred numbers, however many bookings there are and however far ahead they lie.

Closed time is time that is open before the change and not after it. A day whose local time shifts counts as closed entirely:
bookings keep their instants, so their holders must be notified of the new local time.
"""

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

EPOCH_DAY = 719_163  # The date ordinal of 1970-01-01.

_since_cell = itemgetter(0)


def are_offsets_valid(offsets: Offsets) -> bool:
    """Return whether the UTC offsets start at cell 0, are in ascending order, and are within the limits."""
    return (
        0 < len(offsets) <= MAX_ZONE_OFFSETS
        and offsets[0][0] == 0
        and all(cell <= MAX_CELL and abs(offset) < CELLS_PER_DAY for cell, offset in offsets)
        and all(earlier[0] < later[0] for earlier, later in pairwise(offsets))
    )


def offset_at(offsets: Offsets, cell: int) -> int:
    """Return the time zone's UTC offset, in cells, at the given cell."""
    return offsets[max(0, bisect_right(offsets, cell, key=_since_cell) - 1)][1]


def day_start(offsets: Offsets, day: int) -> int:
    """Return the first cell of a local date, given as its ordinal."""
    return first_cell(offsets, (day - EPOCH_DAY) * CELLS_PER_DAY)


def periods_at(offsets: Offsets, cell: int) -> tuple[tuple[int, int], tuple[int, int]]:
    """Return the cell ranges of the local week (from Monday) and the local month that contain `cell`."""
    day = (cell + offset_at(offsets, cell)) // CELLS_PER_DAY
    monday, first = day - (day + EPOCH_DAY - 1) % DAYS_OF_WEEK, first_of_month(day)
    days = monday, monday + DAYS_OF_WEEK, first, first_of_month(first + 31)
    edges = [first_cell(offsets, boundary * CELLS_PER_DAY) for boundary in days]
    return (edges[0], edges[1]), (edges[2], edges[3])


def first_of_month(day: int) -> int:
    """Return the first day of the month that contains `day`; both are in days since 1970-01-01.

    The Gregorian calendar repeats every 400 years. Years are counted from March, so that leap days come last.
    """
    of_era = (day + 719_468) % 146_097
    year = (of_era - of_era // 1_460 + of_era // 36_524 - of_era // 146_096) // 365
    of_year = of_era - (365 * year + year // 4 - year // 100)
    month = (5 * of_year + 2) // 153
    return day - of_year + (153 * month + 2) // 5


def timetable_of(space: Space, rules: SpaceRules, offsets: Offsets) -> Timetable:
    """Return the timetable of a space under these rules and UTC offsets."""
    week = rules.week or (Hours(space.opens_minutes, space.closes_minutes),) * DAYS_OF_WEEK
    return Timetable(week, rules.special_days, offsets)


def closed_around(before: Timetable, after: Timetable, utc_days: Iterable[int]) -> list[tuple[int, int]]:
    """Return the sorted cell ranges that are open in `before` but not in `after`, on the local days that may overlap these UTC days."""
    same_zone = before.offsets == after.offsets
    closed = []
    for day in sorted({utc_day + step for utc_day in utc_days for step in (-1, 0, 1)}):
        old_hours = hours_on(before, CLOSED, day + EPOCH_DAY)
        new_hours = hours_on(after, CLOSED, day + EPOCH_DAY)
        if old_hours.closed or (same_zone and old_hours == new_hours):
            continue
        start, end = _open_cells(before.offsets, old_hours, day)
        if new_hours.closed or not (same_zone or _same_clocks(before.offsets, after.offsets, start, end)):
            closed.append((start, end))
        else:
            opens, closes = _open_cells(after.offsets, new_hours, day)
            closed += [(start, min(end, opens)), (max(start, closes), end)]
    return [(start, end) for start, end in closed if start < end]


def open_cells(timetable: Timetable, start_cell: int, end_cell: int) -> int:
    """Return the bitmap of the cells in `[start_cell, end_cell)` that lie within opening hours. Bit 0 is `start_cell`."""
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
    return first_cell(offsets, midnight + opens), first_cell(offsets, midnight + closes)


def first_cell(offsets: Offsets, local_cell: int) -> int:
    """Return the first UTC cell at which the local time is `local_cell` or later."""
    at = max(0, bisect_right(offsets, local_cell - CELLS_PER_DAY, key=_since_cell) - 1)
    while True:
        since, offset = offsets[at]
        cell = max(since, local_cell - offset)
        at += 1
        if at == len(offsets) or cell < offsets[at][0]:
            return cell
