"""From the local dates of an assignment to cells, and arithmetic on ranges of dates."""

from __future__ import annotations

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
    """The local date of a cell."""
    return (cell + offset_at(offsets, cell)) // CELLS_PER_DAY + EPOCH_DAY


def weekday_bit(day: int) -> int:
    """The bit of a date in `weekdays`."""
    return 1 << (day - 1) % DAYS_OF_WEEK


def weekdays_between(first_day: int, last_day: int) -> int:
    """The weekdays that occur in a range of dates."""
    return sum(map(weekday_bit, range(first_day, min(last_day + 1, first_day + DAYS_OF_WEEK))))


def share_a_day(one: Assignment | NewAssignment, other: Assignment | NewAssignment, today: int) -> bool:
    """Whether both have some date from today on. A date that was given away counts: it can be taken back."""
    first, last = max(one.first_day, other.first_day, today), min(one.last_day, other.last_day)
    return bool(one.weekdays & other.weekdays & weekdays_between(first, last))


def touches(new: NewAssignment, offsets: Offsets, start_cell: int, end_cell: int) -> bool:
    """Whether a new assignment has a date on which some of these cells lie."""
    first, last = (
        max(new.first_day, day_at(offsets, start_cell)),
        min(new.last_day, day_at(offsets, end_cell - 1)),
    )
    dates = (day for day in range(first, last + 1) if new.weekdays & weekday_bit(day))
    return first <= last and any(not within(new.released, day, day) for day in dates)


def are_too_many(coming: DayRanges) -> bool:
    """Whether more is given away ahead than an assignment may store."""
    return (
        len(coming) > MAX_COMING_RELEASES
        or sum(last - first + 1 for first, last in coming) > MAX_RELEASED_DAYS
    )


def reach_of(assignment: Assignment) -> int:
    """A cell from which on the assignment holds nothing, in any time zone."""
    return min(assignment.until_cell, (assignment.last_day + 2 - EPOCH_DAY) * CELLS_PER_DAY)


def within(ranges: DayRanges, first_day: int, last_day: int) -> DayRanges:
    """The parts of the ranges from one date to another."""
    parts = []
    for at in range(bisect_left(ranges, first_day, key=_last), len(ranges)):
        first, last = ranges[at]
        if first > last_day:
            break
        parts.append((max(first, first_day), min(last, last_day)))
    return tuple(parts)


def between(ranges: DayRanges, first_day: int, last_day: int) -> DayRanges:
    """The dates from one to another that are in none of the ranges, which lie within them."""
    edges = ((0, first_day - 1), *ranges, (last_day + 1, 0))
    return tuple((one[1] + 1, other[0] - 1) for one, other in pairwise(edges) if one[1] + 1 < other[0])


def with_days(ranges: DayRanges, first_day: int, last_day: int) -> DayRanges:
    """The ranges with these dates too."""
    before = [each for each in ranges if each[1] < first_day - 1]
    after = [each for each in ranges if each[0] > last_day + 1]
    joined = [(first_day, last_day), *ranges[len(before) : len(ranges) - len(after)]]
    return (*before, (min(joined)[0], max(map(_last, joined))), *after)


def without_days(ranges: DayRanges, first_day: int, last_day: int) -> DayRanges:
    """The ranges without these dates."""
    before = [(first, min(last, first_day - 1)) for first, last in ranges if first < first_day]
    after = [(max(first, last_day + 1), last) for first, last in ranges if last > last_day]
    return (*before, *after)


class Period:
    """The cells `[start_cell, end_cell)` cut into local dates. In its bitmaps, bit 0 is `start_cell`."""

    __slots__ = ("_by_weekdays", "_edges", "_first_day", "_last_day", "end_cell", "offsets", "start_cell")

    def __init__(self, offsets: Offsets, start_cell: int, end_cell: int) -> None:
        self.offsets, self.start_cell, self.end_cell = offsets, start_cell, end_cell
        self._first_day, self._last_day = day_at(offsets, start_cell), day_at(offsets, end_cell)
        midnights = (day_start(offsets, day) for day in range(self._first_day + 1, self._last_day + 1))
        self._edges = [start_cell, *midnights, end_cell]
        self._by_weekdays: dict[int, int] = {}

    def held_by(self, assignment: Assignment) -> int:
        """The cells that an assignment holds, whether the space is open or not."""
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
