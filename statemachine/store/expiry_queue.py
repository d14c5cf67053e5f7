"""The order in which the rows of a table expire."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from heapq import heappop, heappush
from typing import Generic, Protocol, TypeVar

STALE_ENDS_KEPT = 1_000  # stale heap entries allowed beyond the number of rows
COMPACTED_AT_ONCE = 8  # entries, for each row that is dropped


class Expiring(Protocol):
    """A row with a lifetime."""

    @property
    def expires_at_ms(self) -> int:
        """When it ends, by log time."""


Row = TypeVar("Row", bound=Expiring)
OrderedRow = TypeVar("OrderedRow")


def expired_keys(
    rows: Mapping[str, OrderedRow], ends_ms: Callable[[OrderedRow], int], now_ms: int, most: int
) -> list[str]:
    """The keys of up to `most` expired rows of a table that is kept in order of expiry, and so needs no queue."""
    keys: list[str] = []
    for key, row in rows.items():
        if len(keys) == most or ends_ms(row) > now_ms:
            break
        keys.append(key)
    return keys


class ExpiryQueue(Generic[Row]):
    """A heap over a table. Its answers follow from the table alone, whatever stale entries it holds."""

    __slots__ = ("_heap", "_old", "_rows")

    def __init__(self, rows: Mapping[str, Row]) -> None:
        self._rows = rows
        self._heap: list[tuple[int, str]] = []
        self._old: list[tuple[int, str]] = []  # a heap too; `compact` empties it from its end

    def note(self, row_id: str, row: Row, before: Row | None = None) -> None:
        """A row was added or replaced. A later end is found when the earlier one comes up."""
        if before is None or row.expires_at_ms < before.expires_at_ms:
            heappush(self._heap, (row.expires_at_ms, row_id))

    def compact(self) -> None:
        """A row was dropped. Once stale entries outnumber the rows they are removed, a few with each call."""
        if not self._old and len(self._heap) > 2 * len(self._rows) + STALE_ENDS_KEPT:
            self._old, self._heap = self._heap, []
        for _ in range(min(len(self._old), COMPACTED_AT_ONCE)):
            entry = self._old.pop()
            if entry[1] in self._rows:
                heappush(self._heap, entry)

    def first_expired(self, now_ms: int) -> Row | None:
        """The row that expired first, by end and then by id. It is returned until the table drops it."""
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
        """All entries. Every row has one that is not later than its end."""
        return self._heap, self._old
