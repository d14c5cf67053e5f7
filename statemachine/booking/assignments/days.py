"""Conversion of an assignment's local dates to time cells, and arithmetic on date ranges."""

from bisect import bisect_left
from itertools import pairwise
from operator import itemgetter

from deskraft.statemachine.booking.assignments.model import Assignment, DayRanges, NewAssignment
from deskraft.statemachine.limits import MAX_COMING_RELEASES, MAX_RELEASED_DAYS
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY, day_start, offset_at
from deskraft.statemachine.spaces.spaces.model import DAYS_OF_WEEK, Offsets

_last = itemgetter(1)


def day_at(offsets: Offsets, cell: int) -> int:
    """Return the local date of a time cell, as an ordinal."""
    return (cell + offset_at(offsets, cell)) // CELLS_PER_DAY + EPOCH_DAY


def weekday_bit(day: int) -> int:
    """Return the bit of a date's weekday in a `weekdays` mask."""
    return 1 << (day - 1) % DAYS_OF_WEEK


def weekdays_between(first_day: int, last_day: int) -> int:
    """Return the mask of the weekdays that occur in an inclusive date range."""
    return sum(map(weekday_bit, range(first_day, min(last_day + 1, first_day + DAYS_OF_WEEK))))


def share_a_day(one: Assignment | NewAssignment, other: Assignment | NewAssignment, today: int) -> bool:
    """Return whether two assignments share a date from today on. Released dates count, because the holder can reclaim them."""
    first, last = max(one.first_day, other.first_day, today), min(one.last_day, other.last_day)
    return bool(one.weekdays & other.weekdays & weekdays_between(first, last))


def touches(new: NewAssignment, offsets: Offsets, start_cell: int, end_cell: int) -> bool:
    """Return whether the cell range overlaps an unreleased date of a new assignment."""
    first = max(new.first_day, day_at(offsets, start_cell))
    last = min(new.last_day, day_at(offsets, end_cell - 1))
    dates = (day for day in range(first, last + 1) if new.weekdays & weekday_bit(day))
    return first <= last and any(not within(new.released, day, day) for day in dates)


def are_too_many(coming: DayRanges) -> bool:
    """Return whether the upcoming released dates exceed an assignment's limit on ranges or on days."""
    return (
        len(coming) > MAX_COMING_RELEASES
        or sum(last - first + 1 for first, last in coming) > MAX_RELEASED_DAYS
    )


def reach_of(assignment: Assignment) -> int:
    """Return an upper bound on the assignment's end cell that is valid in every time zone."""
    return min(assignment.until_cell, (assignment.last_day + 2 - EPOCH_DAY) * CELLS_PER_DAY)


def within(ranges: DayRanges, first_day: int, last_day: int) -> DayRanges:
    """Return the date ranges clipped to `first_day` through `last_day`."""
    parts = []
    for at in range(bisect_left(ranges, first_day, key=_last), len(ranges)):
        first, last = ranges[at]
        if first > last_day:
            break
        parts.append((max(first, first_day), min(last, last_day)))
    return tuple(parts)


def between(ranges: DayRanges, first_day: int, last_day: int) -> DayRanges:
    """Return the gaps that the ranges leave in `first_day` through `last_day`. The ranges must lie within those dates."""
    edges = ((0, first_day - 1), *ranges, (last_day + 1, 0))
    return tuple(
        (earlier[1] + 1, later[0] - 1) for earlier, later in pairwise(edges) if earlier[1] + 1 < later[0]
    )


def with_days(ranges: DayRanges, first_day: int, last_day: int) -> DayRanges:
    """Return the date ranges with `first_day` through `last_day` added, merging ranges that overlap or adjoin."""
    before = [day_range for day_range in ranges if day_range[1] < first_day - 1]
    after = [day_range for day_range in ranges if day_range[0] > last_day + 1]
    joined = [(first_day, last_day), *ranges[len(before) : len(ranges) - len(after)]]
    return (*before, (min(joined)[0], max(map(_last, joined))), *after)


def without_days(ranges: DayRanges, first_day: int, last_day: int) -> DayRanges:
    """Return the date ranges with `first_day` through `last_day` removed."""
    before = [(first, min(last, first_day - 1)) for first, last in ranges if first < first_day]
    after = [(max(first, last_day + 1), last) for first, last in ranges if last > last_day]
    return (*before, *after)


class Period:
    """The cell range `[start_cell, end_cell)`, split into local dates. In the bitmaps that it returns, bit 0 is `start_cell`."""

    __slots__ = ("_by_weekdays", "_edges", "_first_day", "_last_day", "end_cell", "offsets", "start_cell")

    def __init__(self, offsets: Offsets, start_cell: int, end_cell: int) -> None:
        self.offsets, self.start_cell, self.end_cell = offsets, start_cell, end_cell
        self._first_day, self._last_day = day_at(offsets, start_cell), day_at(offsets, end_cell)
        midnights = (day_start(offsets, day) for day in range(self._first_day + 1, self._last_day + 1))
        self._edges = [start_cell, *midnights, end_cell]
        self._by_weekdays: dict[int, int] = {}

    def held_by(self, assignment: Assignment) -> int:
        """Return the bitmap of the cells that an assignment holds, regardless of opening hours."""
        bits = self._dates(assignment.first_day, assignment.last_day)
        if bits:
            bits &= self._weekdays(assignment.weekdays)
        if bits and assignment.released:
            for first, last in within(assignment.released, self._first_day, self._last_day):
                bits &= ~self._dates(first, last)
        return bits and bits & self._cells(assignment.since_cell, assignment.until_cell)

    def _cells(self, start_cell: int, end_cell: int) -> int:
        low, high = max(start_cell, self.start_cell), min(end_cell, self.end_cell)
        return ((1 << high - low) - 1) << low - self.start_cell if low < high else 0

    def _dates(self, first_day: int, last_day: int) -> int:
        if last_day < self._first_day or first_day > self._last_day:
            return 0
        first, last = max(first_day, self._first_day), min(last_day, self._last_day)
        return self._cells(self._edges[first - self._first_day], self._edges[last + 1 - self._first_day])

    def _weekdays(self, weekdays: int) -> int:
        bits = self._by_weekdays.get(weekdays)
        if bits is None:
            days = range(self._first_day, self._last_day + 1)
            bits = sum(self._dates(day, day) for day in days if weekdays & weekday_bit(day))
            self._by_weekdays[weekdays] = bits
        return bits
