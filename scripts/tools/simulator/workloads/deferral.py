"""Changes to a space whose affected bookings are processed in later log entries, and a check that no such booking is missed."""

from collections.abc import Iterable

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.approval.model import BookingApproved, BookingDeclined, BookingRequested
from deskraft.statemachine.booking.bookings.model import (
    Booking,
    BookingAffected,
    BookingCancelled,
    SeatBooked,
)
from deskraft.statemachine.booking.checkin.model import BookingCheckedIn, BookingReleased
from deskraft.statemachine.booking.front_desk.model import BookingNoted
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.protocol import Command, Event
from deskraft.statemachine.spaces.spaces.model import OnAffected, PutSeat, Review, ReviseSpace
from deskraft.statemachine.state import State

_USES = BookingMoved | BookingApproved | BookingDeclined | BookingCheckedIn | BookingReleased | BookingNoted


def with_review(command: Command, affected: int, state: State) -> Command:
    """Add the `Review` that a node attaches to a change that affects too many bookings for one entry. Other commands are unchanged."""
    if not isinstance(command, PutSeat | ReviseSpace) or state.version < gates.PENDING_CHANGES_FIRST:
        return command
    review = Review(affected, command.consent.token, state.now_ms)
    return replace(command, consent=replace(command.consent, review=review))


class OwedBookings:
    """Checks from the feed that a booking due for cancellation is not used again, and that a kept one is notified before it moves."""

    def __init__(self) -> None:
        self._placed_ms: dict[str, int] = {}
        self._owed: dict[str, OnAffected] = {}

    def add(self, affected: Iterable[Booking], then: OnAffected, review: Review) -> None:
        """Record the action that an applied change owes each affected booking. Bookings placed after the review are always kept."""
        for booking in affected:
            self._owed[booking.id] = then if self._placed_ms[booking.id] <= review.at_ms else "keep"

    def see(self, event: Event) -> str | None:
        """Process the next event, and return a violation message or None."""
        if isinstance(event, SeatBooked | BookingRequested | BookingMoved):
            self._placed_ms[event.booking.id] = event.at_ms
        if not isinstance(event, _USES | BookingAffected | BookingCancelled):
            return None
        booking_id = event.booking.id
        owed = self._owed.get(booking_id)
        if owed == "cancel" and isinstance(event, BookingMoved) and event.cause == "declined":
            del self._owed[booking_id]  # The change took away the requested place of a pending change.
            return None
        if owed == "cancel" and not isinstance(event, BookingCancelled):
            return f"{booking_id} had {type(event).__name__} although a change cancels it"
        if owed == "keep" and isinstance(event, BookingMoved):
            return f"{booking_id} moved without its notice of a change"
        if isinstance(event, BookingAffected | BookingCancelled | BookingDeclined | BookingReleased):
            self._owed.pop(booking_id, None)
        return None

    def unsettled(self) -> list[str]:
        """Return a violation message for each affected booking that was never cancelled or notified."""
        return [
            f"a change was to {owed} {booking_id}, and never did" for booking_id, owed in self._owed.items()
        ]
