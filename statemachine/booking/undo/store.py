"""Storage for the cancellations that can still be undone exactly. It contains no business rules."""

from collections import OrderedDict

from deskraft.statemachine.booking.undo.model import Placements, UndoRecord
from deskraft.statemachine.limits import (
    MAX_UNDO_PLACEMENTS_PER_USER,
    MAX_UNDO_RECORDS,
    MAX_UNDO_RECORDS_PER_USER,
    UNDO_SHARE,
)
from deskraft.statemachine.shares import exceeds_share
from deskraft.statemachine.store.expiry_queue import expired_keys


class UndoStore:
    """The undo records, and the bookings that their owners have made or moved since. Records expire without a log entry of their own."""

    def __init__(self) -> None:
        self.records: OrderedDict[str, UndoRecord] = OrderedDict()  # By booking id, in order of expiry.
        self.placements: dict[str, Placements] = {}  # By user id, only for users who have a record.
        self.by_user: dict[str, dict[str, None]] = {}  # Derived: each user's booking ids, oldest first.

    def put(self, record: UndoRecord) -> None:
        """Add or replace a record."""
        self.records[record.booking_id] = record
        self.by_user.setdefault(record.user_id, {})[record.booking_id] = None

    def add(self, record: UndoRecord) -> None:
        """Add a new record. A user who is over a limit loses their own oldest record."""
        self.put(record)
        own = self.by_user[record.user_id]
        is_over_share = exceeds_share(len(own), len(self.records), MAX_UNDO_RECORDS, UNDO_SHARE)
        if is_over_share or len(own) > MAX_UNDO_RECORDS_PER_USER:
            self.drop(next(iter(own)))

    def drop(self, booking_id: str) -> None:
        """Delete a booking's record, if it has one."""
        record = self.records.pop(booking_id, None)
        if record is None:
            return
        own = self.by_user[record.user_id]
        del own[booking_id]
        if not own:
            del self.by_user[record.user_id]
            self.placements.pop(record.user_id, None)

    def purge_user(self, user_id: str) -> None:
        """Delete all records of a user."""
        for booking_id in list(self.by_user.get(user_id, ())):
            self.drop(booking_id)

    def expire(self, now_ms: int, most: int) -> None:
        """Delete up to `most` expired records."""
        for booking_id in expired_keys(self.records, lambda record: record.expires_at_ms, now_ms, most):
            self.drop(booking_id)

    def placements_of(self, user_id: str) -> Placements:
        """Return the user's placements, which may be none."""
        return self.placements.get(user_id) or Placements(user_id, count=0, booking_ids=())

    def note_placed(self, user_id: str, booking_id: str) -> None:
        """Record that a booking has got a new seat or time, if its user has a cancellation to undo."""
        if user_id not in self.by_user:
            return
        before = self.placements_of(user_id)
        booking_ids = (*before.booking_ids, booking_id)[-MAX_UNDO_PLACEMENTS_PER_USER:]
        self.placements[user_id] = Placements(user_id, before.count + 1, booking_ids)

    def placed_since(self, record: UndoRecord) -> tuple[str, ...] | None:
        """Return the ids of the user's bookings that were placed after the cancellation, or None if they are too many to list."""
        placements = self.placements_of(record.user_id)
        earlier = len(placements.booking_ids) - (placements.count - record.placement_count)
        if earlier < 0:
            return None
        return placements.booking_ids[earlier:]
