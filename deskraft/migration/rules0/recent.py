from __future__ import annotations

from collections import deque

RECENT_CHANGES = 65536


class Recent:
    __slots__ = ("_changes", "_limit", "floor", "index")

    def __init__(self, limit: int = RECENT_CHANGES) -> None:
        self.index = 0
        self.floor = 0
        self._limit = limit
        self._changes: deque[tuple[int, int, int, int, bool]] = deque()

    def begin(self, index: int) -> None:
        self._changes.clear()
        self.index = self.floor = index

    def note(self, days: dict[int, int], start_cell: int, end_cell: int, taken: bool) -> None:
        changes = self._changes
        changes.append((self.index, id(days), start_cell, end_cell, taken))
        if len(changes) > self._limit:
            self.floor = changes.popleft()[0]
