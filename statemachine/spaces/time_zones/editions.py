"""Finds the time zone data with which a time was booked, and the cells that have this local time today."""

from collections.abc import Sequence
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.bookings.model import Alternative, Booking, BookingChange
from deskraft.statemachine.limits import MAX_ZONE_DATA_KEPT
from deskraft.statemachine.spaces.spaces.closing import first_cell, offset_at
from deskraft.statemachine.spaces.spaces.model import Offsets
from deskraft.statemachine.spaces.time_zones.model import ZoneData, ZoneShift
from deskraft.statemachine.store.tables import Tables


def position_of(revision: str) -> tuple[int, ...]:
    """Return a revision in a form that sorts in log order."""
    return tuple(map(int, revision.split("."))) if revision else ()


def placing_step(tables: Tables, booking: Booking, start_cell: int) -> BookingChange:
    """Return the history step at which a live booking's start, or its approved start, became `start_cell`.

    A declined change only returns to an earlier start. A restored booking counts as placed anew, because the
    user restored the time that was shown.
    """
    steps = history.history_of(tables, booking)
    placing = None
    for step in reversed(steps):
        if step.start_cell == start_cell:
            placing = step
        elif placing is not None and placing.kind != "change-declined":
            break
        if history.is_zone_move(step) or step.kind == "reinstated":
            return step
    return placing or steps[-1]


def record_at(records: Sequence[ZoneData], at_ms: int, revision: str = "") -> int:
    """Return the index of the record that was the latest at a time and revision, or -1 if there was none."""
    for number in reversed(range(len(records))):
        record = records[number]
        if (record.since_ms, position_of(record.revision)) <= (at_ms, position_of(revision)):
            return number
    return -1


class Editions(NamedTuple):
    """The records of a zone, oldest first, as a `ZoneShift` reads them.

    `doubtful` has the indexes of the records during which nodes with different data overwrote each other.
    """

    records: Sequence[ZoneData]
    doubtful: frozenset[int]
    is_upgrade: bool

    @property
    def zone(self) -> str:
        """The name of the time zone."""
        return self.records[-1].zone

    @property
    def current(self) -> Offsets:
        """The offsets that all nodes use now."""
        return self.records[-1].offsets

    @property
    def previous(self) -> Offsets:
        """The offsets that the latest record replaced."""
        return self.records[-2].offsets

    def affects(self, cell: int) -> bool:
        """Return whether the shift may give a cell another local time."""
        return self.distance(cell) > 0

    def distance(self, cell: int) -> int:
        """Return how many cells a booking at `cell` may have to move, or 0 if the shift skips that cell."""
        offset = offset_at(self.current, cell)
        if not self.is_upgrade and offset_at(self.previous, cell) == offset:
            return 0
        return max(abs(offset_at(record.offsets, cell) - offset) for record in self.records)

    def used_at(self, at_ms: int, revision: str) -> Offsets:
        """Return the offsets under which a time that was chosen at this moment has its right local time.

        If the records leave doubt, the upgrade keeps the local time that is shown, and so does all newer
        data.
        """
        number = record_at(self.records, at_ms, revision)
        if number < 0 or number in self.doubtful:
            before_upgrade = [record for record in self.records if not record.revision]
            return (before_upgrade[-1] if before_upgrade else self.records[0]).offsets
        return self.records[number].offsets

    def used_for(self, tables: Tables, booking: Booking, start_cell: int) -> Offsets:
        """Return the offsets under which a booking's start, or approved start, has the booked local time."""
        step = placing_step(tables, booking, start_cell)
        return self.used_at(step.at_ms, step.revision)

    def cell_now(self, used: Offsets, cell: int) -> int:
        """Return the cell that today has the local time which `cell` had under the offsets `used`.

        A time that the clocks now skip becomes the cell of the jump, and a repeated time its first
        occurrence.
        """
        offset = offset_at(used, cell)
        if offset == offset_at(self.current, cell) or not self.affects(cell):
            return cell
        return first_cell(self.current, cell + offset)

    def retimed[Range: (Alternative, Booking)](self, used: Offsets, cells: Range) -> Range:
        """Return a range with both ends at `cell_now`.

        The result is empty if the clocks now skip all of it.
        """
        start_cell, end_cell = self.cell_now(used, cells.start_cell), self.cell_now(used, cells.end_cell)
        return replace(cells, start_cell=start_cell, end_cell=end_cell)


def editions_of(tables: Tables, shift: ZoneShift) -> Editions:
    """Return the records of the shift's zone. There are at least two."""
    records = tables.zone_data[shift.zone]
    tables.meter.walk(sum(len(record.offsets) for record in records) // 4)
    return Editions(records, _doubtful(records), shift.is_upgrade)


def _doubtful(records: Sequence[ZoneData]) -> frozenset[int]:
    """Return the indexes between two records from before rules version 11 that have the same offsets."""
    first_with: dict[Offsets, int] = {}
    doubtful: set[int] = set()
    for number, record in enumerate(records):
        if record.revision:
            break
        first = first_with.setdefault(record.offsets, number)
        # Older records were evicted from a full history, so the back and forth may have begun before its
        # first.
        is_cut_off = first == 0 and len(records) == MAX_ZONE_DATA_KEPT
        doubtful.update(range(first if is_cut_off else first + 1, number))
    return frozenset(doubtful)
