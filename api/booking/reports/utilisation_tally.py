"""Counting how seats are used: taken and open cells of a space's local days, by hour, day and seat.

Read from the bitmaps of the state and the archive, so it counts approved bookings that were not cancelled or released, completed ones included,
the time that cancelled ones ran, and the open time of fixed desks.
A local day is cut into the hours that its wall clock shows: one that the clock skips is empty, one that it shows twice is as long as
two. *Open* are the cells within the opening hours by the current rules, times the seats that are listed today, without those out of
service. Time that was taken is open in any case, so a seat is never used for more than its open time.

The work is done in slices between other requests. Each seat is read
at one moment; seats that are read later may show later bookings. Days that are over do not change.
"""

from __future__ import annotations

from datetime import date, timedelta
from functools import lru_cache
from itertools import pairwise
from typing import NamedTuple

from deskraft.api.core.local_time import first_instant, window_of, zone_of
from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.seat_usage import read_usage, sliced
from deskraft.statemachine.record import CELL_MINUTES, CELL_SECONDS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State

HOURS = 24
MAX_REMEMBERED_DAYS = 2048


class _Day(NamedTuple):
    """A local day in cells: where it begins, and for each hour its first cell from there and its length."""

    start_cell: int
    end_cell: int
    hours: tuple[tuple[int, int], ...]


class Count:
    """Minutes taken and open."""

    __slots__ = ("open_minutes", "taken_minutes")

    def __init__(self, taken_minutes: int = 0, open_minutes: int = 0) -> None:
        self.taken_minutes = taken_minutes
        self.open_minutes = open_minutes

    def add(self, taken: int, opened: int) -> None:
        """Count some cells."""
        self.taken_minutes += taken * CELL_MINUTES
        self.open_minutes += opened * CELL_MINUTES


class Tally:
    """The counts of one space."""

    def __init__(self, days: int) -> None:
        self.all = Count()
        self.days = [Count() for _ in range(days)]
        self.seats: dict[str, Count] = {}
        self.cells = [[Count() for _ in range(HOURS)] for _ in range(7)]  # by weekday, Monday first, and hour


@lru_cache(maxsize=MAX_REMEMBERED_DAYS)
def _day(zone_name: str, day: date) -> _Day:
    zone = zone_of(zone_name)
    edges = [first_instant(zone, day, hour * 60) // CELL_SECONDS for hour in range(HOURS + 1)]
    hours = tuple((first - edges[0], end - first) for first, end in pairwise(edges))
    return _Day(edges[0], edges[-1], hours)


class _Sums:
    """For each cell, in how many bitmaps it is set: binary counters side by side, a bitmap for each digit."""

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
    """Count `days` local days of a space's desks, or of its `rooms`, from `first` on. Without `hourly`, `cells` stay empty, and it is faster."""
    tally = Tally(days)
    dates = [first + timedelta(days=number) for number in range(days)]
    rules = state.spaces.rules.get(space.id)
    shapes = [_day(space.timezone, each) async for each in sliced(dates)]
    start, end = shapes[0].start_cell, shapes[-1].end_cell
    opened = 0
    async for each, shape in sliced(zip(dates, shapes, strict=True)):
        window = window_of(space, each, rules)
        opened |= ((1 << window.slot_count * space.slot_cells) - 1) << (
            max(window.start_cell, shape.start_cell) - start
        )
    seat_ids = [
        each for each in state.occupancy.seat_ids(space.id) if state.spaces.is_room(space.id, each) == rooms
    ]
    booked, used = await read_usage(
        state, archive, space.id, (start, end), booked_seats=seat_ids, used_seats=seat_ids
    )
    listed = {seat.id for seat in space.seats}
    taken, free_to_take = _Sums([]), _Sums([])
    async for seat_id in sliced(seat_ids):
        in_service = opened & ~state.occupancy.out_cells(space.id, seat_id, start, end)
        fixed = state.assignments.held_cells(space.id, seat_id, start, end) & in_service
        bits = booked.pop(seat_id) | used.pop(seat_id) | fixed  # megabytes, freed slice by slice
        open_bits = in_service | bits if seat_id in listed else bits
        tally.seats.setdefault(seat_id, Count()).add(bits.bit_count(), open_bits.bit_count())
        taken.add(bits)
        free_to_take.add(open_bits)
    tally.all.add(taken.total(), free_to_take.total())
    async for day, shape, count in sliced(zip(dates, shapes, tally.days, strict=True)):
        sums = [
            each.part(shape.start_cell - start, shape.end_cell - shape.start_cell)
            for each in (taken, free_to_take)
        ]
        count.add(*(each.total() for each in sums))
        for hour, cells in enumerate(shape.hours if hourly else ()):
            tally.cells[day.weekday()][hour].add(*(each.part(*cells).total() for each in sums))
    return tally
