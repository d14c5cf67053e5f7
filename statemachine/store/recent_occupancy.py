"""Recent claims and releases of seats, used to reconstruct a seat's occupancy as of a recent log index.

**Purpose.** To check a complaint such as "it was free when I was refused", the node needs the seat's occupancy at that time.
Replaying the log to that index takes time proportional to the whole log; undoing the later changes takes time proportional only
to their number.

**Mechanism.** `Occupancy` records every range of cells that it takes or frees, with the index of the entry. A seat's bitmap as
of an index is the current bitmap with all later changes undone, newest first. The result is exact for every command, because
nothing else changes a bitmap.

**Bounded, and not replicated.** RECENT_CHANGES changes are kept, in memory only; a restored state starts with none. `floor` is
the oldest index that can still be queried. Members may have different floors, so rules must not read this history.
"""

from bisect import bisect_right
from collections.abc import Iterator
from struct import Struct

from deskraft.statemachine.record import CELLS_PER_DAY

RECENT_CHANGES = 65_536  # Bitmap changes kept in memory. Older changes are evicted, which raises `floor`.
# One packed change: `id()` of the seat's bitmap dict, log index, start cell, end cell, and whether the cells were taken.
# The `id()` is stable, because a seat keeps the same dict for the lifetime of the state.
_CHANGE = Struct("<Qqqq?")
_SIZE = _CHANGE.size


class OccupancyHistory:
    """The most recent changes of the seat bitmaps. `State.apply` sets `index` to the entry being applied."""

    __slots__ = ("_changes", "_max_bytes", "floor", "index")

    def __init__(self, limit: int = RECENT_CHANGES) -> None:
        self.index = 0
        self.floor = 0
        self._max_bytes = limit * _SIZE
        self._changes = bytearray()  # Packed records; tuples would take six times the memory.

    def begin(self, index: int) -> None:
        """Clear the history after a restore at log index `index`. Earlier indexes cannot be queried."""
        self._changes.clear()
        self.index = self.floor = index

    def note(self, days: dict[int, int], start_cell: int, end_cell: int, taken: bool) -> None:
        """Record that the cells `[start_cell, end_cell)` were taken or freed. All of them must have been in the opposite state."""
        changes = self._changes
        changes += _CHANGE.pack(id(days), self.index, start_cell, end_cell, taken)
        if len(changes) > self._max_bytes:
            self.floor = _CHANGE.unpack_from(changes)[1]
            del changes[:_SIZE]  # Cheap: a bytearray only advances its start offset and copies no bytes.

    def cells_as_of(
        self, index: int, days: dict[int, int], start_cell: int, end_cell: int, also: int = 0
    ) -> int:
        """Return a bitmap of the cells in `[start_cell, end_cell)` that were taken right after entry `index`; bit 0 is `start_cell`.

        `index` must not be below `floor`. The cells in the bitmap `also` are treated as currently taken.
        """
        assert index >= self.floor, "the index is older than the retained history"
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
        """Return the `id` of the bitmap dict of each seat on which a cell of `[start_cell, end_cell)` changed after entry `index`.

        Return None if `index` is below `floor`, or if more than `most` changes followed that entry.
        """
        first = self._first_after(index)
        if index < self.floor or len(self._changes) - first > most * _SIZE:
            return None
        later = _CHANGE.iter_unpack(self._changes[first:])
        return {seat for seat, _, start, end, _ in later if start < end_cell and start_cell < end}

    def _first_after(self, index: int) -> int:
        """Return the byte offset of the first change after entry `index`."""
        changes = self._changes
        offsets = range(0, len(changes), _SIZE)
        return bisect_right(offsets, index, key=lambda at: _CHANGE.unpack_from(changes, at)[1]) * _SIZE

    def _after(self, index: int, days: dict[int, int]) -> Iterator[tuple[int, int, bool]]:
        """Yield one seat's changes after entry `index`, newest first."""
        changes, seat = self._changes, id(days).to_bytes(8, "little")
        first, end = self._first_after(index), len(changes)
        while (at := changes.rfind(seat, first, end)) >= 0:
            if at % _SIZE == 0:  # An unaligned match is a coincidence in the bytes of other fields.
                yield _CHANGE.unpack_from(changes, at)[2:]
            end = at + len(seat) - 1
