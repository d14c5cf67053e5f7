"""Recent claims and releases per seat: enough to reconstruct a seat's day as it was shortly before.

**Why.** "It was free when I was refused" can be answered only by looking at the seat as it was then. Replaying the log to
that place would take as long as the log is; undoing what has happened since takes as long as little has.

**How.** `Occupancy` notes every run of cells that it takes or frees, with the index of the entry that did it. The bitmap of a
seat as of an index is the present one with everything noted after that index undone, newest first. That is exact, whatever
command caused a change, because nothing else changes a bitmap.

**Bounded, and no part of the state.** RECENT_CHANGES are kept in memory only; a restored state begins with none. `floor` is the
oldest index that can still be asked for. Members may differ in it, so no rule may look here.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from struct import Struct

from deskraft.statemachine.record import CELLS_PER_DAY

RECENT_CHANGES = 65_536  # of bitmaps; older ones are forgotten, and `floor` rises
# Identity of the seat's bitmaps, index, first cell, end, taken. A seat's bitmaps are one dictionary for as long as the state lives.
_CHANGE = Struct("<Qqqq?")
_SIZE = _CHANGE.size


class OccupancyHistory:
    """The last changes. `index` is that of the entry being applied, set by the applier."""

    __slots__ = ("_changes", "_max_bytes", "floor", "index")

    def __init__(self, limit: int = RECENT_CHANGES) -> None:
        self.index = 0
        self.floor = 0
        self._max_bytes = limit * _SIZE
        self._changes = bytearray()  # packed: tuples take six times as much

    def begin(self, index: int) -> None:
        """The state was restored as of `index`; what was before is not known."""
        self._changes.clear()
        self.index = self.floor = index

    def note(self, days: dict[int, int], start_cell: int, end_cell: int, taken: bool) -> None:
        """The cells `[start_cell, end_cell)`, all of which were the other way before, were taken or freed."""
        changes = self._changes
        changes += _CHANGE.pack(id(days), self.index, start_cell, end_cell, taken)
        if len(changes) > self._max_bytes:
            self.floor = _CHANGE.unpack_from(changes)[1]
            del changes[:_SIZE]  # moves the start, not the bytes

    def cells_as_of(
        self, index: int, days: dict[int, int], start_cell: int, end_cell: int, also: int = 0
    ) -> int:
        """The cells of `[start_cell, end_cell)` that were taken when entry `index` had been applied, the next had not; bit 0
        is `start_cell`. `index` is not below `floor`. The cells of `also` count as taken now.
        """
        assert index >= self.floor, "that long ago is forgotten"
        first_day = start_cell // CELLS_PER_DAY
        bits = 0
        for day in range(first_day, (end_cell - 1) // CELLS_PER_DAY + 1):
            bits |= days.get(day, 0) << ((day - first_day) * CELLS_PER_DAY)
        bits = (bits >> (start_cell - first_day * CELLS_PER_DAY) | also) & (
            (1 << (end_cell - start_cell)) - 1
        )
        for first, end, taken in self._after(index, days):
            low, high = max(first, start_cell), min(end, end_cell)
            if low < high:
                mask = ((1 << (high - low)) - 1) << (low - start_cell)
                bits = bits & ~mask if taken else bits | mask
        return bits

    def seats_changed(self, index: int, start_cell: int, end_cell: int, most: int) -> set[int] | None:
        """The `id` of the bitmaps of each seat on which a cell of `[start_cell, end_cell)` was taken or freed after an entry.

        None if that entry is forgotten, or more than `most` changes have followed it.
        """
        first = self._first_after(index)
        if index < self.floor or len(self._changes) - first > most * _SIZE:
            return None
        later = _CHANGE.iter_unpack(self._changes[first:])
        return {seat for seat, _, start, end, _ in later if start < end_cell and start_cell < end}

    def _first_after(self, index: int) -> int:
        """The offset of the first change after an entry."""
        changes = self._changes
        offsets = range(0, len(changes), _SIZE)
        return bisect_right(offsets, index, key=lambda at: _CHANGE.unpack_from(changes, at)[1]) * _SIZE

    def _after(self, index: int, days: dict[int, int]) -> Iterator[tuple[int, int, bool]]:
        """The changes of one seat after an entry, newest first."""
        changes, seat = self._changes, id(days).to_bytes(8, "little")
        first, end = self._first_after(index), len(changes)
        while (at := changes.rfind(seat, first, end)) >= 0:
            if at % _SIZE == 0:  # else other fields happen to hold these bytes
                yield _CHANGE.unpack_from(changes, at)[2:]
            end = at + len(seat) - 1
