"""The rows of the archive and their rolling hash.

A row has a public part, which statistics need, and a salted personal part. The hash covers the public part and a *commitment*
(a hash) of the personal part. Redacting a row replaces the personal part by the commitment. So the rolling hash stays the same,
and without the salt no guess at the personal data can be verified.
"""

from collections.abc import Iterable, Mapping, Sequence
from hashlib import blake2s
from typing import Literal, NamedTuple

from msgspec import msgpack

from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.bookings.model import (
    Booking,
    BookingChange,
    BookingDetails,
    BookingStatus,
    FullBooking,
)
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.cluster.lost_segments.model import LostRows
from deskraft.statemachine.limits import ARCHIVE_SEGMENT_ROWS
from deskraft.statemachine.record import CELL_MS, Record

# Shown for redacted rows, because the real revision would point to an event that identifies the user.
REDACTED_REVISION = "0.0"


class Facts(Record, frozen=True):
    """The non-personal part of an archive row. A series row has the seat and time of the series' last archived booking."""

    id: str
    space_id: str
    seat_id: str
    start_cell: int
    end_cell: int
    status: Literal[BookingStatus, "series"]
    created_at_ms: int
    cancelled_at_ms: int
    began_cell: int = 0  # As in the booking's `Continuation`; 0 if it has none.


class Personal(Record, frozen=True):
    """The personal part of an archive row. `position` is the item's index among the owner's bookings, or series, in creation order."""

    salt: bytes
    position: int
    revision: str
    details: BookingDetails | None = None
    steps: tuple[BookingChange, ...] = ()
    series: Series | None = None


class Row(Record, frozen=True):
    """An archive row: encoded `Facts` and `Personal`. In a redacted row, `owner` is empty and `personal` holds the commitment hash."""

    facts: bytes
    owner: str
    personal: bytes


# Placeholder for each row that an administrator has given up as lost.
LOST_ROW = Row(facts=b"", owner="", personal=b"")

decode_facts = msgpack.Decoder(Facts).decode
decode_personal = msgpack.Decoder(Personal).decode


def _commitment(row: Row) -> bytes:
    return blake2s(row.personal + row.owner.encode()).digest() if row.owner else row.personal


def chained(before: bytes, rows: Iterable[Row]) -> bytes:
    """Return the rolling hash that results from appending `rows` to the hash `before`."""
    for row in rows:
        before = blake2s(before + row.facts + _commitment(row)).digest()
    return before


def booking_of(row: Row) -> FullBooking | None:
    """Decode the booking in an archive row. Return None for a series row or a lost row."""
    if not row.facts:
        return None
    facts = decode_facts(row.facts)
    if facts.status == "series":
        return None
    personal = (
        decode_personal(row.personal)
        if row.owner
        else Personal(salt=b"", position=0, revision=REDACTED_REVISION)
    )
    return FullBooking(
        facts.id,
        facts.space_id,
        facts.seat_id,
        row.owner or ERASED,
        facts.start_cell,
        facts.end_cell,
        facts.status,
        facts.created_at_ms,
        facts.cancelled_at_ms,
        personal.revision,
        personal.details,
        personal.steps,
        facts.began_cell,
    )


def was_used(booking: Booking | Facts) -> bool:
    """Return whether the booking was not cancelled before its start. Only such bookings appear in a day's listing."""
    return not 0 < booking.cancelled_at_ms < booking.start_cell * CELL_MS


def series_of(row: Row) -> Series | None:
    """Decode the series in an archive row. Return None for a booking row or a redacted row."""
    return decode_personal(row.personal).series if row.owner else None


class Redaction(NamedTuple):
    """Selects the archive rows to anonymise: rows of erased users, and rows that ended before their space's retention cutoff.

    The selection only grows, and `serial` increases with each change.
    """

    serial: int
    users: frozenset[str]
    cutoffs: Mapping[str, int]

    def applied(self, rows: list[Row]) -> list[Row]:
        """Return the rows with the personal part of each selected row redacted, for display or storage."""
        if not self.serial:
            return rows
        users, cutoffs = self.users, self.cutoffs
        return [
            Row(row.facts, "", _commitment(row))
            if row.owner in users or (cutoffs and row.owner and self._expired(row))
            else row
            for row in rows
        ]

    def _expired(self, row: Row) -> bool:
        facts = decode_facts(row.facts)
        return facts.end_cell < self.cutoffs.get(facts.space_id, 0)


class ArchiveView(NamedTuple):
    """The archive as of one log index; safe to use on any thread.

    `hashes` has the rolling hash before each segment and after the last row. The first `stored` rows are in files. The other
    rows are in `pending`, a shared list that may grow beyond `rows`. `lost` maps a segment to its rows that were given up as
    lost; it only grows.
    """

    rows: int
    hashes: tuple[bytes, ...]
    stored: int
    pending: Sequence[Row]
    redaction: Redaction
    lost: Mapping[int, LostRows] = frozendict()

    @property
    def lost_rows(self) -> int:
        """Return the total number of rows that were given up as lost."""
        return sum(lost.count for lost in self.lost.values())

    def lost_in(self, segment: int) -> int:
        """Return how many rows at the start of a segment were given up as lost."""
        return min(self.lost[segment].count, len(self.span(segment))) if segment in self.lost else 0

    def needs_file(self, segment: int) -> bool:
        """Return whether the segment needs a file: it has rows that are neither still in memory nor given up as lost."""
        span = self.span(segment)
        return min(self.stored, span.stop) > span.start + self.lost_in(segment)

    def without_lost(self, first: int, rows: list[Row]) -> list[Row]:
        """Replace lost rows by `LOST_ROW`. `rows` belong to one segment and start at row number `first`."""
        segment, within = divmod(first, ARCHIVE_SEGMENT_ROWS)
        lost = min(self.lost_in(segment) - within, len(rows))
        return [LOST_ROW] * lost + rows[lost:] if lost > 0 else rows

    @property
    def segments(self) -> range:
        """Return the range of segment numbers."""
        return range(len(self.hashes) - 1)

    def span(self, segment: int) -> range:
        """Return the range of row numbers in a segment."""
        return range(segment * ARCHIVE_SEGMENT_ROWS, min(self.rows, (segment + 1) * ARCHIVE_SEGMENT_ROWS))

    def pending_in(self, span: range) -> Sequence[Row]:
        """Return the rows of `span` that are still in memory, not yet written to a file."""
        return self.pending[max(0, span.start - self.stored) : max(0, span.stop - self.stored)]

    def stored_through(self, segment: int) -> ArchiveView:
        """Return a view of what the archive's files contain once `segment` has been written."""
        rows = self.span(segment).stop
        return ArchiveView(rows, self.hashes[: segment + 2], rows, (), self.redaction, self.lost)


def segment_of(row_number: int) -> int:
    """Return the number of the segment that holds a row."""
    return row_number // ARCHIVE_SEGMENT_ROWS
