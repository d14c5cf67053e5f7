"""Counting how seats are used: taken and open cells of a space's local days, by hour, day and seat.

Read from the bitmaps of the state and the archive, so it counts bookings that were not cancelled or released, completed ones included,
the time that cancelled ones ran, and the open time of fixed desks.
A local day is cut into the hours that its wall clock shows: one that the clock skips is empty, one that it shows twice is as long as
two. *Open* are the cells within the opening hours by the current rules, times the seats that are listed today, without those out of
service. So taken may exceed open where hours or seats have been removed since.

The work is done in slices between other requests; on a busy node they are longer, so that a report still ends in time. Each seat is read
at one moment; seats that are read later may show later bookings. Days that are over do not change.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Iterable, Iterator
from datetime import date, timedelta
from functools import lru_cache
from itertools import pairwise
from time import perf_counter
from typing import NamedTuple, TypeVar

from deskraft.api.core.local_time import first_instant, window_of, zone_of
from deskraft.node.archive.columns import used_key
from deskraft.node.archive.reader import ArchiveReader
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.bookings.usage import used_range
from deskraft.statemachine.keys import day_name, days_of
from deskraft.statemachine.limits import MAX_BOOKING_CELLS
from deskraft.statemachine.record import CELL_MINUTES, CELL_SECONDS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.statemachine.store.occupancy import SeatDays

SLICE_SECONDS = 0.0003  # a timer may wait for several
MAX_SLICE_SECONDS = 0.01
HOURS = 24
MAX_REMEMBERED_DAYS = 2048

T = TypeVar("T")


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
        self.holders = Counter[str]()  # minutes of fixed desks, by user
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


async def _sliced(items: Iterable[T]) -> AsyncIterator[T]:
    slice_ends = perf_counter() + SLICE_SECONDS
    for item in items:
        yield item
        if (paused := perf_counter()) >= slice_ends:
            await asyncio.sleep(0)
            resumed = perf_counter()
            # Half as long as the others took: a third of the node.
            slice_ends = resumed + min(max((resumed - paused) / 2, SLICE_SECONDS), MAX_SLICE_SECONDS)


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
    shapes = [_day(space.timezone, each) async for each in _sliced(dates)]
    start, end = shapes[0].start_cell, shapes[-1].end_cell
    opened = 0
    async for each, shape in _sliced(zip(dates, shapes, strict=True)):
        window = window_of(space, each, rules)
        opened |= ((1 << window.slot_count * space.slot_cells) - 1) << (
            max(window.start_cell, shape.start_cell) - start
        )
    seat_ids = [
        each for each in state.occupancy.seat_ids(space.id) if state.spaces.is_room(space.id, each) == rooms
    ]
    # The state first: what leaves it meanwhile is in the archive afterwards.
    held = {
        each: _bits(state.occupancy.seat(space.id, each) or {}, start, end)
        async for each in _sliced(seat_ids)
    }
    async for booking in _sliced(_ended_early(state, space.id, start, end)):
        low, high = used_range(booking)
        if (low := max(low, start)) < (high := min(high, end)) and booking.seat_id in held:
            held[booking.seat_id] |= ((1 << (high - low)) - 1) << (low - start)
    archived = (
        await archive.taken(state.archive.view(), space.id, [*seat_ids, *map(used_key, seat_ids)], start, end)
        if start < state.archive.mark.used_until_cell
        else {}
    )
    listed = {seat.id for seat in space.seats}
    taken, free_to_take = _Sums([]), _Sums([])
    async for seat_id in _sliced(seat_ids):
        bits = held.pop(seat_id) | archived.pop(seat_id, 0)  # megabytes, freed slice by slice
        bits |= archived.pop(used_key(seat_id), 0)
        if fixed := state.assignments.held_cells(space.id, seat_id, start, end) & opened:
            fixed &= ~state.occupancy.out_cells(space.id, seat_id, start, end) & ~bits
            bits |= fixed
            period = state.assignments.period(space.id, start, end)
            for row in state.assignments.reaching(space.id, seat_id, start):
                tally.holders[row.user_id] += (period.held_by(row) & fixed).bit_count() * CELL_MINUTES
        open_bits = (
            opened & ~state.occupancy.out_cells(space.id, seat_id, start, end) if seat_id in listed else 0
        )
        tally.seats.setdefault(seat_id, Count()).add(bits.bit_count(), open_bits.bit_count())
        taken.add(bits)
        free_to_take.add(open_bits)
    tally.all.add(taken.total(), free_to_take.total())
    async for day, shape, count in _sliced(zip(dates, shapes, tally.days, strict=True)):
        sums = [
            each.part(shape.start_cell - start, shape.end_cell - shape.start_cell)
            for each in (taken, free_to_take)
        ]
        count.add(*(each.total() for each in sums))
        for hour, cells in enumerate(shape.hours if hourly else ()):
            tally.cells[day.weekday()][hour].add(*(each.part(*cells).total() for each in sums))
    return tally


def _ended_early(state: State, space_id: str, start_cell: int, end_cell: int) -> Iterator[Booking]:
    """The state's bookings that were cancelled or released after their start, and may touch these cells. The state may change meanwhile."""
    for day in days_of(start_cell - MAX_BOOKING_CELLS, end_cell):
        ids = tuple(state.bookings.ended_early.get(day_name(space_id, day), ()))
        yield from filter(None, map(state.bookings.by_id.get, ids))


def _bits(days: SeatDays, start_cell: int, end_cell: int) -> int:
    """As `cells_between`, in time that grows with the days and not with their square."""
    first, last = start_cell // CELLS_PER_DAY, (end_cell - 1) // CELLS_PER_DAY
    size = CELLS_PER_DAY // 8
    parts = [bytes(size)] * (last - first + 1)
    for day in days.keys() & range(first, last + 1):
        parts[day - first] = days[day].to_bytes(size, "little")
    return int.from_bytes(b"".join(parts), "little") >> start_cell % CELLS_PER_DAY & (
        (1 << (end_cell - start_cell)) - 1
    )
