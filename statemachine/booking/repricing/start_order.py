"""An index of some bookings in the order of their start, for everybody and for each owner."""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Sequence

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.store.scan_meter import ScanMeter

Position = tuple[int, str]  # A booking's start cell and id.
EVERYBODY = ""
ROWS_MOVED_PER_WORK = 2_000


class StartOrder:
    """Sorted positions of bookings. The index is derived, so it is in no snapshot."""

    def __init__(self, meter: ScanMeter) -> None:
        self._meter = meter
        self._entries: dict[str, tuple[str, Position]] = {}
        self._by_owner: dict[str, list[Position]] = {}

    def of(self, user_id: str) -> Sequence[Position]:
        """Return the positions of a user's bookings, or with EVERYBODY those of all bookings."""
        return self._by_owner.get(user_id, ())

    def next_after(self, user_id: str, position: Position) -> Position | None:
        """Return the first position of `of(user_id)` that follows the given one, or None."""
        positions = self.of(user_id)
        at = bisect_right(positions, position)
        return positions[at] if at < len(positions) else None

    def charge_change(self) -> None:
        """Charge the work of one insertion or removal, which moves the later rows."""
        self._meter.charge(2 + len(self._entries) // ROWS_MOVED_PER_WORK)

    def add(self, booking: Booking) -> None:
        """Add a booking that is not in the index."""
        position = booking.start_cell, booking.id
        self._entries[booking.id] = booking.user_id, position
        for owner in {EVERYBODY, booking.user_id}:
            insort(self._by_owner.setdefault(owner, []), position)

    def discard(self, booking_id: str) -> None:
        """Remove a booking, if it is in the index."""
        if (entry := self._entries.pop(booking_id, None)) is None:
            return
        user_id, position = entry
        for owner in {EVERYBODY, user_id}:
            positions = self._by_owner[owner]
            del positions[bisect_left(positions, position)]
            if not positions:
                del self._by_owner[owner]
