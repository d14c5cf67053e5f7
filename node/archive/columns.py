"""Columnar data of a full segment, so that reports count in bulk and decode no rows.

Sums would not do: distinct people and medians do not add up, and local days, zones and groups are those of today.
"""

from __future__ import annotations

import zlib
from array import array
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import lru_cache
from hashlib import blake2s
from operator import itemgetter
from typing import NamedTuple

from msgspec import msgpack

from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.archive.rows import Facts
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.record import CELL_MS

COUNTED = ("confirmed", "cancelled", "released")
BATCH_ROWS = 4_096  # about a millisecond of counting
HOUR_MS = 3_600_000
NO_PERSON = 0
_TYPES = "IIIIq"  # of the arrays of a `Batch`


def used_key(seat_id: str) -> str:
    """The name, beside the seats' own, of the index's bitmap of the time that a seat's cancelled bookings ran."""
    return f"{seat_id}\nused"


@lru_cache(maxsize=16_384)
def person_key(user_id: str) -> int:
    """A user's key in the index; always even."""
    if user_id in ("", ERASED):
        return NO_PERSON
    return int.from_bytes(blake2s(user_id.encode()).digest()[:8], "big", signed=True) & ~1


class Batch(NamedTuple):
    """Bookings of one space and status, ordered by their start."""

    space_id: str
    status: str
    seat_ids: list[str]
    starts: array[int]
    seats: array[int]  # positions in `seat_ids`
    cells: array[int]
    leads: array[int]  # whole hours from making to start; 0 when it had begun
    people: array[int]

    def beginning_in(self, first_cell: int, end_cell: int) -> Batch:
        """A part of it."""
        first, end = bisect_left(self.starts, first_cell), bisect_left(self.starts, end_cell)
        return Batch(*self[:3], *(column[first:end] for column in self[3:]))

    def redacted(self, erased: frozenset[int], cutoff_cell: int) -> Batch:
        """Without these people, and without those of the bookings that ended before the cutoff."""
        if (cutoff_cell <= self.starts[0] and erased.isdisjoint(self.people)) or not any(self.people):
            return self
        people = [
            NO_PERSON if person in erased or start + cells < cutoff_cell else person
            for person, start, cells in zip(self.people, self.starts, self.cells, strict=True)
        ]
        return self._replace(people=array("q", people))


def batches_of(bookings: Iterable[tuple[Booking | Facts, str]]) -> Iterator[Batch]:
    """Of the bookings that reports count, each given with its person. One that was cancelled after it ran counts as a shorter one."""
    kinds = defaultdict(list)
    for each, user_id in bookings:
        if each.status in COUNTED:
            start = each.start_cell
            lead = max(0, start * CELL_MS - each.created_at_ms) // HOUR_MS
            status, cells = each.status, each.end_cell - start
            if status == "cancelled" and (used := used_cells(each)):
                status, cells = "confirmed", used
            kinds[each.space_id, status].append((start, each.seat_id, cells, lead, person_key(user_id)))
    for kind, rows in kinds.items():
        rows.sort(key=itemgetter(0))
        for at in range(0, len(rows), BATCH_ROWS):
            starts, seat_ids, *rest = zip(*rows[at : at + BATCH_ROWS], strict=True)
            places = {seat_id: place for place, seat_id in enumerate(dict.fromkeys(seat_ids))}
            seats = [places[each] for each in seat_ids]
            yield Batch(*kind, list(places), *map(array, _TYPES, (starts, seats, *rest)))


def pack(batch: Batch) -> bytes:
    """With a CRC, in this machine's byte order like the arrays."""
    body = msgpack.encode((*batch[:3], *(column.tobytes() for column in batch[3:])))
    return _crc(body) + body


def unpack(data: bytes) -> Batch:
    """Raises ValueError."""
    if data[:4] != _crc(body := data[4:]):
        raise ValueError("its checksum is wrong")
    space_id, status, seat_ids, *columns = msgpack.decode(body)
    return Batch(space_id, status, seat_ids, *map(array, _TYPES, columns))


def _crc(body: bytes) -> bytes:
    return array("I", [zlib.crc32(body)]).tobytes()
