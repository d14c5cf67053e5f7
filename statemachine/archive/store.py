"""The state's archive metadata. It grows with users and segments, not with rows."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection, Iterable, Sequence

from msgspec.structs import replace

from deskraft.statemachine.archive.rows import ArchiveView, Facts, Redaction, Row, chained, was_used
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.cluster.lost_segments.model import LostRows
from deskraft.statemachine.limits import ARCHIVE_SEGMENT_ROWS
from deskraft.statemachine.record import CELLS_PER_DAY, Record
from deskraft.statemachine.spaces.spaces.model import seat_name

USAGE_PERIOD_CELLS = 8 * CELLS_PER_DAY  # usage is dropped a period at a time
USAGE_KEPT_CELLS = 40 * CELLS_PER_DAY  # the month in which a booking that is still running may have begun


def rooms_key(space_id: str) -> str:
    """What stands for the space in the usage of its rooms, which have quotas of their own."""
    return f"{space_id}\0rooms"


class ArchiveMark(Record, frozen=True):
    """The progress of the archive and of the sweep."""

    rows: int = 0
    bookings: int = 0  # of the rows; the others are series
    # The latest end of a row that `was_used`: later days need no look at the archive.
    used_until_cell: int = 0
    hash: bytes = b""
    seed: bytes = b""  # of the next salts; the former ones cannot be derived from it
    sweep_at_ms: int = 0  # in the past while a sweep is under way
    swept: int = 0  # bookings that this sweep has left in the state
    timed: bool = False  # a space has a retention period, so sweeps do not wait for requests
    redactions: int = 0
    redacted_at_ms: int = 0
    imports: int = 0  # commands that have imported past bookings


class ArchivedCount(Record, frozen=True):
    """How many rows a user has in the archive, and the latest end among them."""

    user_id: str
    count: int
    until_cell: int


class ArchivedUsage(Record, frozen=True):
    """For quotas: the cells that a user's archived bookings took in a space, summed by their start, within one period."""

    user_id: str
    space_id: str
    starts: tuple[int, ...]
    cells: tuple[int, ...]


class Positions:
    """Keeps each item's position in its user's list, of bookings or of series, while other items leave for the archive.

    An item that is newer than all archived ones has its index in memory plus their count. Only the others need an entry in `pinned`.
    """

    def __init__(self) -> None:
        self.counts: dict[str, ArchivedCount] = {}  # by user
        self.pinned: dict[str, int] = {}  # by item

    def archived(self, user_id: str) -> int:
        """How many of a user's items have left."""
        known = self.counts.get(user_id)
        return 0 if known is None else known.count

    def leave(self, user_id: str, ids: Sequence[str], at: int, end_cell: int) -> int:
        """The position of `ids[at]`, which the caller is about to remove."""
        self._pin(user_id, ids, at)
        self._count(user_id, end_cell)
        return self.pinned.pop(ids[at])

    def append_archived(self, user_id: str, ids: Sequence[str], end_cell: int) -> int:
        """The position of a new item that goes straight to the archive. `ids` are the user's items in memory."""
        self._pin(user_id, ids, len(ids) - 1)
        self._count(user_id, end_cell)
        return len(ids) + self.archived(user_id) - 1

    def _pin(self, user_id: str, ids: Sequence[str], last: int) -> None:
        archived = self.archived(user_id)
        for older in range(last, -1, -1):
            if ids[older] in self.pinned:
                break
            self.pinned[ids[older]] = older + archived

    def _count(self, user_id: str, end_cell: int) -> None:
        known = self.counts.get(user_id) or ArchivedCount(user_id, 0, 0)
        self.counts[user_id] = ArchivedCount(user_id, known.count + 1, max(known.until_cell, end_cell))

    def purge(self, user_id: str, ids: Iterable[str]) -> None:
        """The user is erased."""
        self.counts.pop(user_id, None)
        for each in ids:
            self.pinned.pop(each, None)


class ArchiveStore:
    """The archive's tables, and the rows that this member has not written yet. Those are no part of the state: no rule reads them."""

    def __init__(self) -> None:
        self.mark = ArchiveMark()
        # The rolling hash before each segment; the first one identifies the archive.
        self.starts: tuple[bytes, ...] = ()
        self.erased: list[str] = []  # users who had rows
        self.cutoffs: dict[str, int] = {}  # by space
        self.lost: dict[int, LostRows] = {}  # by segment; replaced on a change, because views keep it
        self.usage: dict[int, dict[str, ArchivedUsage]] = {}  # by period, then space and user
        self._shared_periods: set[int] = set()  # of `usage`, with a frozen view: copied before a change
        self._pending: list[Row] = []
        self._redaction = Redaction(0, frozenset(), {})

    @property
    def pending_rows(self) -> int:
        """How many wait in memory."""
        return len(self._pending)

    def append(self, row: Row, facts: Facts) -> None:
        """Add a row."""
        mark = self.mark
        if mark.rows % ARCHIVE_SEGMENT_ROWS == 0:
            self.starts = (*self.starts, mark.hash or chained(b"", (row,)))
        after = chained(mark.hash or self.starts[0], (row,))
        bookings = mark.bookings + (facts.status != "series")
        until = max(mark.used_until_cell, facts.end_cell if was_used(facts) else 0)
        self.mark = replace(mark, rows=mark.rows + 1, bookings=bookings, used_until_cell=until, hash=after)
        self._pending.append(row)

    def release(self, stored: int) -> None:
        """Release the memory of the first `stored` rows, which are durable."""
        done = stored - (self.mark.rows - len(self._pending))
        if done > 0:
            self._pending = self._pending[done:]  # views keep the old list

    def view(self) -> ArchiveView:
        """The archive as it is now; copies no rows."""
        mark = self.mark
        if self._redaction.serial != mark.redactions:
            self._redaction = Redaction(mark.redactions, frozenset(self.erased), dict(self.cutoffs))
        return ArchiveView(
            mark.rows,
            (*self.starts, mark.hash),
            mark.rows - len(self._pending),
            self._pending,
            self._redaction,
            self.lost,
        )

    @property
    def given_up_at(self) -> int:
        """The index of the last entry that gave up a segment; 0 if none did."""
        return max(each.index for each in self.lost.values()) if self.lost else 0

    def put_lost(self, lost: LostRows) -> None:
        """Add or replace the record of a segment."""
        self.lost = {**self.lost, lost.segment: lost}

    def note_redaction(self, now_ms: int) -> None:
        """`erased` or `cutoffs` have grown."""
        self.mark = replace(self.mark, redactions=self.mark.redactions + 1, redacted_at_ms=now_ms)

    def put_usage(self, usage: ArchivedUsage) -> None:
        """Add or replace a row."""
        rows = self._writable(usage.starts[0] // USAGE_PERIOD_CELLS)
        rows[seat_name(usage.space_id, usage.user_id)] = usage

    def frozen_usage(self) -> list[Collection[ArchivedUsage]]:
        """The rows of each period; they stay as they are now. Copies none."""
        self._shared_periods = set(self.usage)
        return [rows.values() for rows in self.usage.values()]

    def _writable(self, period: int) -> dict[str, ArchivedUsage]:
        if period in self._shared_periods or period not in self.usage:
            self._shared_periods.discard(period)
            self.usage[period] = self.usage.get(period, {}).copy()
        return self.usage[period]

    def _usage_of(self, user_id: str, space_id: str, period: int) -> ArchivedUsage:
        return self.usage.get(period, {}).get(seat_name(space_id, user_id)) or ArchivedUsage(
            user_id, space_id, (), ()
        )

    def add_usage(self, booking: Booking) -> None:
        """Count a booking that leaves the state."""
        start = booking.start_cell
        known = self._usage_of(booking.user_id, booking.space_id, start // USAGE_PERIOD_CELLS)
        at, after = bisect_left(known.starts, start), bisect_left(known.starts, start + 1)
        cells = sum(known.cells[at:after]) + used_cells(booking)
        self.put_usage(
            replace(
                known,
                starts=(*known.starts[:at], start, *known.starts[after:]),
                cells=(*known.cells[:at], cells, *known.cells[after:]),
            )
        )

    def used_cells(self, user_id: str, space_id: str, first: int, end: int) -> int:
        """The cells used by a user's archived bookings that began in `[first, end)`."""
        used = 0
        for period in self.usage:
            if first // USAGE_PERIOD_CELLS <= period <= end // USAGE_PERIOD_CELLS:
                known = self._usage_of(user_id, space_id, period)
                used += sum(known.cells[bisect_left(known.starts, first) : bisect_left(known.starts, end)])
        return used

    def expire_usage(self, now_cell: int) -> None:
        """Drop usage that is too old for any quota."""
        oldest = (now_cell - USAGE_KEPT_CELLS) // USAGE_PERIOD_CELLS
        self.usage = {period: rows for period, rows in self.usage.items() if period >= oldest}

    def purge_usage(self, user_id: str, space_ids: Iterable[str]) -> None:
        """The user is erased."""
        for space_id in space_ids:
            for period in self.usage:
                self._writable(period).pop(seat_name(space_id, user_id), None)
        self.usage = {period: rows for period, rows in self.usage.items() if rows}
