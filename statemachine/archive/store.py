"""The archive's metadata in the replicated state. Its size grows with users and segments, not with rows."""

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

# Quota usage of archived bookings is grouped, and expires, in periods of this length.
USAGE_PERIOD_CELLS = 8 * CELLS_PER_DAY
# Quota usage is kept long enough to cover the month in which a still running booking may have begun.
USAGE_KEPT_CELLS = 40 * CELLS_PER_DAY


def rooms_key(space_id: str) -> str:
    """Return the key that replaces the space id in usage records for rooms, which have separate quotas."""
    return f"{space_id}\0rooms"


class ArchiveMark(Record, frozen=True):
    """The size and hash of the archive, and the progress of the sweep that moves old bookings into it."""

    rows: int = 0
    bookings: int = 0  # The number of rows that are bookings; the other rows are series.
    # The latest end of any archived row for which `was_used` is true. Queries for later days can skip the archive.
    used_until_cell: int = 0
    hash: bytes = b""
    seed: bytes = b""  # Seed for the next rows' salts. Earlier salts cannot be derived from it.
    sweep_at_ms: int = 0  # When the next sweep is due; in the past while a sweep is running.
    swept: int = 0  # Bookings that the current sweep has examined and not archived.
    # True if a space has a retention period; sweeps then run on time even without requests.
    timed: bool = False
    redactions: int = 0
    redacted_at_ms: int = 0
    imports: int = 0  # The number of commands that have imported past bookings.


class ArchivedCount(Record, frozen=True):
    """The number of a user's rows in the archive, and the latest end cell among those rows."""

    user_id: str
    count: int
    until_cell: int


class ArchivedUsage(Record, frozen=True):
    """Quota usage of a user's archived bookings in one space and period. `cells[i]` totals the bookings that start at `starts[i]`."""

    user_id: str
    space_id: str
    starts: tuple[int, ...]
    cells: tuple[int, ...]


class Positions:
    """Keeps each booking's or series' position in its user's list stable while other items move to the archive.

    For an item that is newer than all archived items, the position is its index in memory plus the number of archived items.
    Only the older items need an entry in `pinned`.
    """

    def __init__(self) -> None:
        self.counts: dict[str, ArchivedCount] = {}  # Keyed by user id.
        self.pinned: dict[str, int] = {}  # Maps a booking or series id to its fixed position.

    def archived(self, user_id: str) -> int:
        """Return how many of the user's items are archived."""
        archived_count = self.counts.get(user_id)
        return 0 if archived_count is None else archived_count.count

    def leave(self, user_id: str, ids: Sequence[str], at: int, end_cell: int) -> int:
        """Count `ids[at]` as archived and return its position. The caller then removes the item from `ids`."""
        self._pin(user_id, ids, at)
        self._count(user_id, end_cell)
        return self.pinned.pop(ids[at])

    def append_archived(self, user_id: str, ids: Sequence[str], end_cell: int) -> int:
        """Count a new item that goes straight to the archive, and return its position. `ids` are the user's items in memory."""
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
        previous = self.counts.get(user_id) or ArchivedCount(user_id, count=0, until_cell=0)
        self.counts[user_id] = ArchivedCount(user_id, previous.count + 1, max(previous.until_cell, end_cell))

    def purge(self, user_id: str, ids: Iterable[str]) -> None:
        """Delete the count and the pinned positions of an erased user."""
        self.counts.pop(user_id, None)
        for item_id in ids:
            self.pinned.pop(item_id, None)


class ArchiveStore:
    """The archive's tables, and the rows that this member has not written to disk yet.

    The unwritten rows are not part of the replicated state, and no rule reads them.
    """

    def __init__(self) -> None:
        self.mark = ArchiveMark()
        # The rolling hash before each segment. The first hash identifies the archive.
        self.starts: tuple[bytes, ...] = ()
        self.erased: list[str] = []  # Ids of erased users who had archived rows.
        self.cutoffs: dict[str, int] = {}  # Maps a space id to its retention cutoff cell.
        # Keyed by segment. Copied on write, because views share the dict.
        self.lost: dict[int, LostRows] = {}
        self.usage: dict[int, dict[str, ArchivedUsage]] = {}  # Keyed by period, then by space and user.
        # Periods of `usage` that are shared with a frozen view, and so must be copied before a write.
        self._shared_periods: set[int] = set()
        self._pending: list[Row] = []
        self._redaction = Redaction(0, frozenset(), {})

    @property
    def pending_rows(self) -> int:
        """Return the number of rows in memory that are not yet written to a file."""
        return len(self._pending)

    def append(self, row: Row, facts: Facts) -> None:
        """Append a row to the archive and advance the rolling hash."""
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
            # Build a new list, because existing views still use the old list.
            self._pending = self._pending[done:]

    def view(self) -> ArchiveView:
        """Return a point-in-time view of the archive, without copying rows."""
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
        """Return the log index of the last entry that gave up a segment as lost; 0 if none did."""
        return max(lost.index for lost in self.lost.values()) if self.lost else 0

    def put_lost(self, lost: LostRows) -> None:
        """Add or replace the record of a segment's lost rows."""
        self.lost = {**self.lost, lost.segment: lost}

    def note_redaction(self, now_ms: int) -> None:
        """Record that more rows must be redacted. Call after `erased` or `cutoffs` has grown."""
        self.mark = replace(self.mark, redactions=self.mark.redactions + 1, redacted_at_ms=now_ms)

    def put_usage(self, usage: ArchivedUsage) -> None:
        """Add or replace a usage record."""
        rows = self._writable(usage.starts[0] // USAGE_PERIOD_CELLS)
        rows[seat_name(usage.space_id, usage.user_id)] = usage

    def frozen_usage(self) -> list[Collection[ArchivedUsage]]:
        """Return each period's usage records for a snapshot. Nothing is copied now; later changes copy on write."""
        self._shared_periods = set(self.usage)
        return [rows.values() for rows in self.usage.values()]

    def _writable(self, period: int) -> dict[str, ArchivedUsage]:
        if period in self._shared_periods or period not in self.usage:
            self._shared_periods.discard(period)
            self.usage[period] = self.usage.get(period, {}).copy()
        return self.usage[period]

    def _usage_of(self, user_id: str, space_id: str, period: int) -> ArchivedUsage:
        return self.usage.get(period, {}).get(seat_name(space_id, user_id)) or ArchivedUsage(
            user_id, space_id, starts=(), cells=()
        )

    def add_usage(self, booking: Booking, began_cell: int = 0) -> None:
        """Add a booking that is being archived to its user's quota usage, at the start of its stay."""
        start = began_cell or booking.start_cell
        usage = self._usage_of(booking.user_id, booking.space_id, start // USAGE_PERIOD_CELLS)
        at, after = bisect_left(usage.starts, start), bisect_left(usage.starts, start + 1)
        cells = sum(usage.cells[at:after]) + used_cells(booking)
        self.put_usage(
            replace(
                usage,
                starts=(*usage.starts[:at], start, *usage.starts[after:]),
                cells=(*usage.cells[:at], cells, *usage.cells[after:]),
            )
        )

    def used_cells(self, user_id: str, space_id: str, first: int, end: int) -> int:
        """Return the cells used by a user's archived bookings that began in `[first, end)`."""
        used = 0
        for period in self.usage:
            if first // USAGE_PERIOD_CELLS <= period <= end // USAGE_PERIOD_CELLS:
                usage = self._usage_of(user_id, space_id, period)
                used += sum(usage.cells[bisect_left(usage.starts, first) : bisect_left(usage.starts, end)])
        return used

    def expire_usage(self, now_cell: int) -> None:
        """Drop usage that is too old for any quota."""
        oldest = (now_cell - USAGE_KEPT_CELLS) // USAGE_PERIOD_CELLS
        self.usage = {period: rows for period, rows in self.usage.items() if period >= oldest}

    def purge_usage(self, user_id: str, space_ids: Iterable[str]) -> None:
        """Delete an erased user's usage records in these spaces."""
        for space_id in space_ids:
            for period in self.usage:
                self._writable(period).pop(seat_name(space_id, user_id), None)
        self.usage = {period: rows for period, rows in self.usage.items() if rows}
