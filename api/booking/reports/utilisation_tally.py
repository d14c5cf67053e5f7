"""Counts seat utilisation: the taken and open cells of a space's local days, by hour, day and seat.

The counts come from the occupancy bitmaps in the state and the archive. Taken time consists of approved bookings that were not
cancelled or released (including completed ones), the time that cancelled bookings ran, and the open time of fixed desks.

A local day is split into wall-clock hours. An hour skipped by a clock change is empty, and a repeated hour has double length.
*Open* cells are those within the opening hours of their time, for each seat that was then listed and in
service. Lost time (`node.reports.space_past`) is neither taken nor open. Other taken time counts as open, so
utilisation never exceeds 100 %.

The count periodically yields to other requests. Each seat is read atomically, but seats read later may include newer bookings.
Past days do not change.
"""

from dataclasses import dataclass
from datetime import date, timedelta, tzinfo
from functools import lru_cache
from itertools import pairwise
from typing import NamedTuple

from deskraft.api.core.local_time import first_instant, zone_of
from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.reports.leavers_in_reports import fixed_cells
from deskraft.node.reports.seat_usage import range_bits, read_usage, sliced
from deskraft.node.reports.space_past import SpacePast
from deskraft.node.time_zones import offsets_around
from deskraft.statemachine.booking.assignments.days import Period
from deskraft.statemachine.record import CELL_MINUTES, CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State

HOURS = 24
MAX_REMEMBERED_DAYS = 2048


class _Day(NamedTuple):
    """A local day as a range of cells. `hours` holds each hour's offset from `start_cell` and its length, both in cells."""

    start_cell: int
    end_cell: int
    hours: tuple[tuple[int, int], ...]


@dataclass(slots=True, eq=False)
class Count:
    """A pair of counters: minutes in which seats were taken, and minutes in which they were open."""

    taken_minutes: int = 0
    open_minutes: int = 0

    def add(self, taken: int, opened: int) -> None:
        """Add the given numbers of taken and open cells, converted to minutes."""
        self.taken_minutes += taken * CELL_MINUTES
        self.open_minutes += opened * CELL_MINUTES


class Tally:
    """The utilisation counts of one space: in total, and by day, seat, zone, and weekday and hour."""

    def __init__(self, days: int) -> None:
        self.all = Count()
        self.days = [Count() for _ in range(days)]
        self.seats: dict[str, Count] = {}
        self.zones: dict[str, Count] = {}
        # Indexed by weekday (Monday is 0), then by hour.
        self.cells = [[Count() for _ in range(HOURS)] for _ in range(7)]


@lru_cache(maxsize=MAX_REMEMBERED_DAYS)
def _day(zone: tzinfo, day: date) -> _Day:
    edges = [first_instant(zone, day, hour * 60) // CELL_SECONDS for hour in range(HOURS + 1)]
    hours = tuple((first - edges[0], end - first) for first, end in pairwise(edges))
    return _Day(edges[0], edges[-1], hours)


class _Sums:
    """Counts how many of the added bitmaps have each cell set. The counters are bit-sliced: `_digits[i]` holds bit i of every cell's count."""

    def __init__(self, digits: list[int]) -> None:
        self._digits = digits

    def add(self, bits: int) -> None:
        for at, digit in enumerate(self._digits):
            self._digits[at], bits = digit ^ bits, digit & bits
            if not bits:
                return
        self._digits.append(bits)

    def part(self, first: int, length: int) -> _Sums:
        mask = (1 << length) - 1
        return _Sums([digit >> first & mask for digit in self._digits])

    def total(self) -> int:
        return sum(digit.bit_count() << at for at, digit in enumerate(self._digits))


async def tally_of(
    state: State,
    archive: ArchiveReader,
    space: Space,
    first: date,
    days: int,
    *,
    hourly: bool,
    rooms: bool = False,
) -> Tally:
    """Count the utilisation of a space's desks (or rooms, if `rooms` is true) for `days` local days from `first`. If `hourly`
    is false, `cells` is left empty, which is faster.
    """
    tally = Tally(days)
    dates = [first + timedelta(days=number) for number in range(days)]
    shapes = [_day(zone_of(space.timezone), day) async for day in sliced(dates)]
    start, end = shapes[0].start_cell, shapes[-1].end_cell
    past = await SpacePast.read(state, space, (start, end))
    seat_ids = past.seat_ids(rooms=rooms)
    booked, used = await read_usage(
        state, archive, space.id, (start, end), booked_seats=seat_ids, used_seats=seat_ids
    )
    local_days = Period(offsets_around(space.timezone, start, end), start, end)
    taken, free_to_take = _Sums([]), _Sums([])
    async for seat_id in sliced(seat_ids):
        usable = ~past.lost(seat_id)
        fixed = fixed_cells(state, space.id, seat_id, local_days) & past.opened
        # The bitmaps total megabytes, so pop them to free the memory incrementally.
        occupied = booked.pop(seat_id) | used.pop(seat_id) | fixed
        for period in past.seats[seat_id]:
            within = range_bits(period.start_cell, period.end_cell, past.cells) & usable
            bits = occupied & within
            if period.state.is_room != rooms or not (period.exists or bits):
                continue
            open_bits = past.opened & within | bits if period.exists and not period.state.retired else bits
            counts = bits.bit_count(), open_bits.bit_count()
            tally.seats.setdefault(seat_id, Count()).add(*counts)
            tally.zones.setdefault(period.state.zone, Count()).add(*counts)
            taken.add(bits)
            free_to_take.add(open_bits)
    tally.all.add(taken.total(), free_to_take.total())
    async for day, shape, count in sliced(zip(dates, shapes, tally.days, strict=True)):
        sums = [
            counters.part(shape.start_cell - start, shape.end_cell - shape.start_cell)
            for counters in (taken, free_to_take)
        ]
        count.add(*(counters.total() for counters in sums))
        for hour, cells in enumerate(shape.hours if hourly else ()):
            tally.cells[day.weekday()][hour].add(*(counters.part(*cells).total() for counters in sums))
    return tally
