"""Storage for pending approval requests and their deadlines. It contains no business rules."""

from collections.abc import Mapping

from deskraft.statemachine.booking.approval.model import OpenRequest
from deskraft.statemachine.booking.bookings.model import Alternative
from deskraft.statemachine.store.timers import REQUEST_DUE, Timers


class RequestStore:
    """The unanswered approval requests. Each belongs to a live booking with status `requested`."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.open: dict[str, OpenRequest] = {}  # The open approval requests, by booking id.
        # Derived indexes of pending changes: the approved seat and time by user and by seat, and the owner of each booking.
        self.approved_by_user: dict[str, dict[str, Alternative]] = {}
        self.approved_by_seat: dict[tuple[str, str], dict[str, Alternative]] = {}
        self._users: dict[str, str] = {}

    def put(self, request: OpenRequest) -> None:
        """Store an open approval request, and set the timer for its deadline."""
        self.open[request.booking_id] = request
        self._timers.set(REQUEST_DUE + request.booking_id, request.due_ms)

    def note_approved(self, user_id: str, booking_id: str, place: Alternative) -> None:
        """Index the previously approved seat and time of a pending change. `drop` removes the index entries."""
        self._users[booking_id] = user_id
        self.approved_by_user.setdefault(user_id, {})[booking_id] = place
        self.approved_by_seat.setdefault((place.space_id, place.seat_id), {})[booking_id] = place

    @property
    def pending_change_count(self) -> int:
        """The number of booking changes that await approval."""
        return len(self._users)

    def approved_of(self, user_id: str) -> Mapping[str, Alternative]:
        """Return the previously approved seats and times that a user's pending changes still hold, keyed by booking id."""
        return self.approved_by_user.get(user_id, {})

    def drop(self, booking_id: str) -> None:
        """Remove a booking's open approval request."""
        if self.open.pop(booking_id, None) is not None:
            self._timers.cancel(REQUEST_DUE + booking_id)
            if (user_id := self._users.pop(booking_id, None)) is not None:
                place = self.approved_by_user[user_id].pop(booking_id)
                seat = place.space_id, place.seat_id
                del self.approved_by_seat[seat][booking_id]
                if not self.approved_by_seat[seat]:
                    del self.approved_by_seat[seat]
                if not self.approved_by_user[user_id]:
                    del self.approved_by_user[user_id]
