"""Finds the expired rows of a table, in order of expiry."""

from collections.abc import Callable, Mapping
from heapq import heappop, heappush
from typing import Protocol

STALE_ENDS_KEPT = 1_000  # Stale heap entries allowed beyond the number of rows.
COMPACTED_AT_ONCE = 8  # Heap entries compacted for each deleted row.


class Expiring(Protocol):
    """A row with a lifetime."""

    @property
    def expires_at_ms(self) -> int:
        """Return the log time at which the row expires."""


def expired_keys[OrderedRow](
    rows: Mapping[str, OrderedRow], ends_ms: Callable[[OrderedRow], int], now_ms: int, most: int
) -> list[str]:
    """Return the keys of up to `most` expired rows. `rows` must be in order of expiry, so that no heap is needed."""
    keys: list[str] = []
    for key, row in rows.items():
        if len(keys) == most or ends_ms(row) > now_ms:
            break
        keys.append(key)
    return keys


class ExpiryQueue[Row: Expiring]:
    """A heap of a table's expiry times. Results depend only on the table's rows, never on stale heap entries."""

    __slots__ = ("_heap", "_old", "_rows")

    def __init__(self, rows: Mapping[str, Row]) -> None:
        self._rows = rows
        self._heap: list[tuple[int, str]] = []
        self._old: list[tuple[int, str]] = []  # The previous heap, which `compact` drains from the end.

    def note(self, row_id: str, row: Row, before: Row | None = None) -> None:
        """Track an added or replaced row. An extended expiry needs no new entry: the row is requeued when its old entry comes due."""
        if before is None or row.expires_at_ms < before.expires_at_ms:
            heappush(self._heap, (row.expires_at_ms, row_id))

    def compact(self) -> None:
        """Call after deleting a row. Once stale heap entries outnumber the rows, each call removes a few of them."""
        if not self._old and len(self._heap) > 2 * len(self._rows) + STALE_ENDS_KEPT:
            self._old, self._heap = self._heap, []
        for _ in range(min(len(self._old), COMPACTED_AT_ONCE)):
            entry = self._old.pop()
            if entry[1] in self._rows:
                heappush(self._heap, entry)

    def first_expired(self, now_ms: int) -> Row | None:
        """Return the first expired row, ordered by expiry and then id, or None. The same row is returned until it is deleted."""
        while True:
            old, new = self._old, self._heap
            heap = old if old and (not new or old[0] < new[0]) else new
            if not heap or heap[0][0] > now_ms:
                return None
            at_ms, row_id = heap[0]
            row = self._rows.get(row_id)
            if row is not None and row.expires_at_ms == at_ms:
                return row
            heappop(heap)
            if row is not None:
                heappush(new, (row.expires_at_ms, row_id))

    def heaps(self) -> tuple[list[tuple[int, str]], ...]:
        """Return both internal heaps. Every row has an entry in one of them that is not later than the row's expiry."""
        return self._heap, self._old
