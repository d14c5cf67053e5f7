"""Columnar data of a full segment, so that reports can aggregate in bulk without decoding rows.

Precomputed sums would not work: distinct counts and medians are not additive, and reports use the current local days, zones and groups.
"""

import zlib
from array import array
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import lru_cache
from hashlib import blake2s
from itertools import batched
from operator import itemgetter
from typing import NamedTuple

from msgspec import msgpack

from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.archive.rows import Facts
from deskraft.statemachine.booking.bookings.model import Booking, FullBooking
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.record import CELL_MS

COUNTED = ("confirmed", "cancelled", "released")
BATCH_ROWS = 4_096  # Aggregating a batch of this size takes about a millisecond.
HOUR_MS = 3_600_000
NO_PERSON = 0
# This bit in `leads` marks a booking that continues a stay. It adds time, but the stay's first part counts as
# the booking.
CONTINUES = 1 << 31
_TYPES = "IIIIq"  # The `array` type codes of a `Batch`'s five columns.


def used_key(seat_id: str) -> str:
    """Return the index key, stored alongside the seat ids, of the bitmap of the time that a seat's cancelled bookings were in use."""
    return f"{seat_id}\nused"


@lru_cache(maxsize=16_384)
def person_key(user_id: str) -> int:
    """Return the user's key in the index, which is always even."""
    if user_id in ("", ERASED):
        return NO_PERSON
    return int.from_bytes(blake2s(user_id.encode()).digest()[:8], "big", signed=True) & ~1


class Batch(NamedTuple):
    """A column-oriented batch of bookings with the same space and status, sorted by start."""

    space_id: str
    status: str
    seat_ids: list[str]
    starts: array[int]
    seats: array[int]  # Indexes into `seat_ids`.
    cells: array[int]
    leads: array[int]  # Whole hours from a booking's creation to its start; 0 if it had already begun.
    people: array[int]

    def beginning_in(self, first_cell: int, end_cell: int) -> Batch:
        """Return the sub-batch of the bookings that start in `[first_cell, end_cell)`."""
        first, end = bisect_left(self.starts, first_cell), bisect_left(self.starts, end_cell)
        return Batch(*self[:3], *(column[first:end] for column in self[3:]))

    def redacted(self, erased: frozenset[int], cutoff_cell: int) -> Batch:
        """Return the batch with the owner removed from the bookings of `erased` users and from bookings that ended before the cutoff."""
        if (cutoff_cell <= self.starts[0] and erased.isdisjoint(self.people)) or not any(self.people):
            return self
        people = [
            NO_PERSON if person in erased or start + cells < cutoff_cell else person
            for person, start, cells in zip(self.people, self.starts, self.cells, strict=True)
        ]
        return self._replace(people=array("q", people))


def batches_of(bookings: Iterable[tuple[Booking | Facts, str]]) -> Iterator[Batch]:
    """Yield batches of the (booking, user id) pairs that count in reports.

    A booking that was cancelled after it started counts as a shorter confirmed booking.
    """
    kinds = defaultdict(list)
    for booking, user_id in bookings:
        if booking.status in COUNTED:
            start = booking.start_cell
            began = booking.began_cell if isinstance(booking, (FullBooking, Facts)) else 0
            lead = max(0, (began or start) * CELL_MS - booking.created_at_ms) // HOUR_MS
            status, cells = booking.status, booking.end_cell - start
            if status == "cancelled" and (used := used_cells(booking)):
                status, cells = "confirmed", used
            if began:
                if status != "confirmed":
                    continue
                lead |= CONTINUES
            kinds[booking.space_id, status].append((start, booking.seat_id, cells, lead, person_key(user_id)))
    for kind, rows in kinds.items():
        rows.sort(key=itemgetter(0))
        for part in batched(rows, BATCH_ROWS, strict=False):
            starts, seat_ids, *rest = zip(*part, strict=True)
            seat_indexes = {seat_id: position for position, seat_id in enumerate(dict.fromkeys(seat_ids))}
            seats = [seat_indexes[seat_id] for seat_id in seat_ids]
            yield Batch(*kind, list(seat_indexes), *map(array, _TYPES, (starts, seats, *rest), strict=True))


def pack(batch: Batch) -> bytes:
    """Serialize the batch with a CRC prefix. The CRC and the arrays use this machine's byte order."""
    body = msgpack.encode((*batch[:3], *(column.tobytes() for column in batch[3:])))
    return _crc(body) + body


def unpack(data: bytes) -> Batch:
    """Deserialize a batch. Raise ValueError if its checksum does not match."""
    if data[:4] != _crc(body := data[4:]):
        raise ValueError("its checksum is wrong")
    space_id, status, seat_ids, *columns = msgpack.decode(body)
    return Batch(space_id, status, seat_ids, *map(array, _TYPES, columns, strict=True))


def _crc(body: bytes) -> bytes:
    return array("I", [zlib.crc32(body)]).tobytes()
