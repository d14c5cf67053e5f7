"""A space's opening times and seats as they were during a report's dates. All reports read them from here.

*Lost* time is time in which the space was closed, or the seat was retired or out of service. A booking that
was kept through such a change counts only for the rest of its time.

The oldest stored settings also stand for the time before them. Their weekly hours and retirements may have
come later, so they make no time of that period lost. Special days and outages have dates, so they do.
"""

from array import array
from bisect import bisect_right
from collections.abc import Iterable, Iterator
from datetime import date, datetime
from operator import itemgetter
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.node.archive.columns import CONTINUES, Batch
from deskraft.node.reports.seat_usage import range_bits, runs_of, sliced
from deskraft.node.time_zones import offsets_around, zone_of
from deskraft.statemachine.booking.assignments.days import day_at
from deskraft.statemachine.booking.past.model import Opening, SeatState
from deskraft.statemachine.booking.past.recording import opening_of, seat_state_of
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MINUTES, CELL_MS, CELL_SECONDS
from deskraft.statemachine.spaces.spaces.closing import day_start, open_cells
from deskraft.statemachine.spaces.spaces.model import DAYS_OF_WEEK, Hours, Space, Timetable
from deskraft.statemachine.state import State

Range = tuple[int, int]  # A half-open range of cells.

_ALWAYS_OPEN = (Hours(0, 24 * 60),) * DAYS_OF_WEEK
_NO_SEAT = SeatState(retired=False, is_room=False, zone="", outages=())


class SeatPeriod(NamedTuple):
    """A time in which a seat did not change.

    While the seat does not exist, `state` is that of its later life.
    """

    start_cell: int
    end_cell: int
    state: SeatState
    exists: bool


def periods_within[Value](
    earlier: Iterable[tuple[int, Value]], current: Value, cells: Range
) -> Iterator[tuple[int, int, Value]]:
    """Yield the start, end and value of each setting within `cells`.

    `earlier` has the ends of the replaced settings, in order.
    """
    start, end = cells
    for until, value in (*earlier, (MAX_CELL, current)):
        if start < min(until, end):
            yield start, min(until, end), value
            start = until


def space_on(state: State, space: Space, day: date) -> Space:
    """Return the space with the time zone that it had at the end of a local date."""
    for row in state.past.openings.of(space.id):
        timezone = row.opening.timezone
        if day < datetime.fromtimestamp(row.until_cell * CELL_SECONDS, zone_of(timezone)).date():
            return space if timezone == space.timezone else replace(space, timezone=timezone)
    return space


class SpacePast:
    """The settings of one space within a range of cells.

    In its bitmaps, bit 0 is the first cell of the range.
    """

    def __init__(self, state: State, space: Space, cells: Range) -> None:
        self._state = state
        self.space_id = space.id
        self.cells = cells
        self.opened = 0  # The whole slots of the opening hours.
        self.seats: dict[str, list[SeatPeriod]] = {}  # All seats, also retired and deleted ones.
        self._closed = 0
        self._closed_ranges: list[Range] = []
        self._lost_by_seat: dict[str, list[Range]] = {}
        rows = state.past.openings.of(space.id)
        self._known_cell = rows[0].until_cell if rows else state.now_ms // CELL_MS

    @classmethod
    async def read(cls, state: State, space: Space, cells: Range) -> SpacePast:
        """Read a space's settings, pausing for other tasks."""
        past = cls(state, space, cells)
        earlier = [(row.until_cell, row.opening) for row in state.past.openings.of(space.id)]
        current = opening_of(state.spaces.by_id.get(space.id, space), state.spaces.rules.get(space.id))
        for start, end, opening in periods_within(earlier, current, cells):
            await past._add_opening(opening, start, end)
        past._closed_ranges = [run async for run in sliced(runs_of(past._closed, cells[0]))]
        changed_ids = sorted(state.past.seat_ids.get(space.id, ()))
        seat_ids = dict.fromkeys([*state.occupancy.seat_ids(space.id), *changed_ids])
        async for seat_id in sliced(seat_ids):
            past._add_seat(seat_id)
        return past

    async def _add_opening(self, opening: Opening, start: int, end: int) -> None:
        offsets = offsets_around(opening.timezone, start, end)
        timetable = Timetable(opening.week, opening.special_days, offsets)
        dated = replace(timetable, week=_ALWAYS_OPEN)
        slot_cells = opening.slot_minutes // CELL_MINUTES
        async for day in sliced(range(day_at(offsets, start), day_at(offsets, end - 1) + 1)):
            whole_day = day_start(offsets, day), day_start(offsets, day + 1)
            in_force = range_bits(start, end, whole_day)
            known = range_bits(self._known_cell, end, whole_day)
            hours = open_cells(timetable, *whole_day)
            slots = hours & hours >> hours.bit_count() % slot_cells
            closed = known if opening.retired else known & ~hours
            if opening.special_days:
                closed |= ~open_cells(dated, *whole_day)
            self.opened |= self._placed(slots & ~closed & in_force, whole_day[0])
            self._closed |= self._placed(closed & in_force, whole_day[0])

    def _placed(self, bits: int, first_cell: int) -> int:
        shift = first_cell - self.cells[0]
        return bits << shift if shift >= 0 else bits >> -shift

    def _add_seat(self, seat_id: str) -> None:
        state = self._state
        rows = state.past.seats.of((self.space_id, seat_id))
        is_listed = state.occupancy.seat(self.space_id, seat_id) is not None
        current = seat_state_of(state.spaces.details_of(self.space_id, seat_id), is_listed=is_listed)
        known_cell = min(self._known_cell, rows[0].until_cell if rows else MAX_CELL)
        earlier = ((row.until_cell, row.state) for row in rows)
        periods, lost = self.seats.setdefault(seat_id, []), []
        for start, end, seat in periods_within(earlier, current, self.cells):
            periods.append(SeatPeriod(start, end, seat or current or _NO_SEAT, exists=seat is not None))
            if seat is not None:
                ranges = (*seat.outages, (known_cell, end)) if seat.retired else seat.outages
                lost += [(max(low, start), min(high, end)) for low, high in ranges]
        if lost := [(low, high) for low, high in lost if low < high]:
            self._lost_by_seat[seat_id] = lost

    def seat_ids(self, *, rooms: bool) -> list[str]:
        """Return the seats that were rooms at some time, or those that were desks."""
        return [
            seat_id
            for seat_id, periods in self.seats.items()
            if any(period.state.is_room == rooms for period in periods)
        ]

    def seat_at(self, seat_id: str, cell: int) -> SeatState:
        """Return a seat's state at a cell, or at the nearest cell of the range."""
        periods = self.seats.get(seat_id)
        if not periods:
            return _NO_SEAT
        return next((period for period in periods if cell < period.end_cell), periods[-1]).state

    def has_changed(self, seat_ids: Iterable[str]) -> bool:
        """Return whether one of these seats changed within the range."""
        return any(len(self.seats.get(seat_id, ())) > 1 for seat_id in seat_ids)

    def are_rooms(self, batch: Batch) -> list[bool]:
        """Return, for each booking, whether its seat was a room at its start."""
        if self.has_changed(batch.seat_ids):
            places = zip(batch.seats, batch.starts, strict=True)
            return [self.seat_at(batch.seat_ids[seat], start).is_room for seat, start in places]
        is_room = [self.seat_at(seat_id, 0).is_room for seat_id in batch.seat_ids]
        return list(map(is_room.__getitem__, batch.seats))

    def lost(self, seat_id: str) -> int:
        """Return the bitmap of a seat's lost time."""
        bits = self._closed
        for start, end in self._lost_by_seat.get(seat_id, ()):
            bits |= range_bits(start, end, self.cells)
        return bits

    def without_lost_time(self, batch: Batch) -> Batch:
        """Return the batch with each confirmed booking reduced to its parts that were not lost.

        The result may be empty.
        """
        if batch.status != "confirmed":
            return batch
        # Most bookings share their times, and most batches have no lost time.
        times = set(zip(batch.starts, batch.cells, strict=True))
        closed = {time: bits for time in times if (bits := self._closed_within(time[0], time[0] + time[1]))}
        of_seats = [self._lost_by_seat.get(seat_id, ()) for seat_id in batch.seat_ids]
        if not closed and not any(of_seats):
            return batch
        rows = []
        for row in zip(*batch[3:], strict=True):
            start, seat, cells, lead, person = row
            lost = closed.get((start, cells), 0)
            for low, high in of_seats[seat]:
                lost |= range_bits(low, high, (start, start + cells))
            if not lost:
                rows.append(row)
                continue
            for low, high in runs_of((1 << cells) - 1 & ~lost, start):
                rows.append((low, seat, high - low, lead, person))
                lead |= CONTINUES
        rows.sort(key=itemgetter(0))
        columns = (array(column.typecode, map(itemgetter(at), rows)) for at, column in enumerate(batch[3:]))
        return Batch(*batch[:3], *columns)

    def _closed_within(self, start: int, end: int) -> int:
        bits, ranges = 0, self._closed_ranges
        for position in range(bisect_right(ranges, start, key=itemgetter(1)), len(ranges)):
            if ranges[position][0] >= end:
                break
            bits |= range_bits(*ranges[position], (start, end))
        return bits
