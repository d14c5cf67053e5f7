from __future__ import annotations

from weakref import ref

from deskraft.migration.rules0.frozen import FrozenTables

DIGEST_BYTES = 16


class TableBase:
    def __init__(self) -> None:
        self.born = False
        self.now_ms = 0
        self.index = 0
        self.digest = bytes(DIGEST_BYTES)
        self._views: list[ref[FrozenTables]] = []

    def _living_views(self) -> list[FrozenTables]:
        return [view for each in self._views if (view := each()) is not None]
