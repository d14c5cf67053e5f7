"""The rows of the archive and their rolling hash.

A row has a public part, which statistics need, and a salted personal part. The hash covers the public part and a *commitment* to the personal one.
Redacting a row puts the commitment in place of the personal part: the hash stays the same, and without the salt no guess can be checked.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from hashlib import blake2s
from types import MappingProxyType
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

REDACTED_REVISION = "0.0"  # the real one would lead to the event that names the person


class Facts(Record, frozen=True):
    """The public part. A series has the place and time of the last of its bookings that settled."""

    id: str
    space_id: str
    seat_id: str
    start_cell: int
    end_cell: int
    status: Literal[BookingStatus, "series"]
    created_at_ms: int
    cancelled_at_ms: int


class Personal(Record, frozen=True):
    """The personal part. `position` counts the owner's bookings, or series, from 0 in the order in which they were made."""

    salt: bytes
    position: int
    revision: str
    details: BookingDetails | None = None
    steps: tuple[BookingChange, ...] = ()
    series: Series | None = None


class Row(Record, frozen=True):
    """Encoded `Facts` and `Personal`. A redacted row has no `owner`, and its commitment as `personal`."""

    facts: bytes
    owner: str
    personal: bytes


LOST_ROW = Row(b"", "", b"")  # takes the place of each row that was given up

decode_facts = msgpack.Decoder(Facts).decode
decode_personal = msgpack.Decoder(Personal).decode


def _commitment(row: Row) -> bytes:
    return blake2s(row.personal + row.owner.encode()).digest() if row.owner else row.personal


def chained(before: bytes, rows: Iterable[Row]) -> bytes:
    """The rolling hash after these rows."""
    for row in rows:
        before = blake2s(before + row.facts + _commitment(row)).digest()
    return before


def booking_of(row: Row) -> FullBooking | None:
    """None for the row of a series, and for a lost one."""
    if not row.facts:
        return None
    facts = decode_facts(row.facts)
    if facts.status == "series":
        return None
    personal = decode_personal(row.personal) if row.owner else Personal(b"", 0, REDACTED_REVISION)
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
    )


def was_used(booking: Booking | Facts) -> bool:
    """Whether it still had its seat when it began: lists of a day show it."""
    return not 0 < booking.cancelled_at_ms < booking.start_cell * CELL_MS


def series_of(row: Row) -> Series | None:
    """None for the row of a booking, and for a redacted one."""
    return decode_personal(row.personal).series if row.owner else None


class Redaction(NamedTuple):
    """Which rows are anonymous: those of erased users, and those that ended before the cutoff cell of their space.

    It only grows, and `serial` with it.
    """

    serial: int
    users: frozenset[str]
    cutoffs: Mapping[str, int]

    def applied(self, rows: list[Row]) -> list[Row]:
        """The rows as they may be shown and stored."""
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

    `hashes` has the rolling hash before each segment and after the last row. The first `stored` rows are in files. The others are in `pending`,
    which may grow beyond `rows`. `lost` has, by segment, the rows that were given up; it only grows.
    """

    rows: int
    hashes: tuple[bytes, ...]
    stored: int
    pending: Sequence[Row]
    redaction: Redaction
    lost: Mapping[int, LostRows] = MappingProxyType({})

    @property
    def lost_rows(self) -> int:
        """How many were given up."""
        return sum(each.count for each in self.lost.values())

    def lost_in(self, segment: int) -> int:
        """How many rows at the beginning of a segment were given up."""
        return min(self.lost[segment].count, len(self.span(segment))) if segment in self.lost else 0

    def needs_file(self, segment: int) -> bool:
        """Whether a segment has rows that are neither pending nor given up."""
        span = self.span(segment)
        return min(self.stored, span.stop) > span.start + self.lost_in(segment)

    def without_lost(self, first: int, rows: list[Row]) -> list[Row]:
        """Rows of one segment, from number `first` on, with `LOST_ROW` for those that were given up."""
        segment, within = divmod(first, ARCHIVE_SEGMENT_ROWS)
        lost = min(self.lost_in(segment) - within, len(rows))
        return [LOST_ROW] * lost + rows[lost:] if lost > 0 else rows

    @property
    def segments(self) -> range:
        """Their numbers."""
        return range(len(self.hashes) - 1)

    def span(self, segment: int) -> range:
        """The numbers of the rows of a segment."""
        return range(segment * ARCHIVE_SEGMENT_ROWS, min(self.rows, (segment + 1) * ARCHIVE_SEGMENT_ROWS))

    def pending_in(self, span: range) -> Sequence[Row]:
        """Those of these rows that are in memory."""
        return self.pending[max(0, span.start - self.stored) : max(0, span.stop - self.stored)]

    def stored_through(self, segment: int) -> ArchiveView:
        """The contents of the files once that segment is written."""
        rows = self.span(segment).stop
        return ArchiveView(rows, self.hashes[: segment + 2], rows, (), self.redaction, self.lost)


def segment_of(row_number: int) -> int:
    """The segment that holds a row."""
    return row_number // ARCHIVE_SEGMENT_ROWS
