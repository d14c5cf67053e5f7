"""Follows from the feed when each user got each seat, in any space, because a later seat pauses a wait."""

from deskraft.statemachine.booking.approval.model import BookingRequested
from deskraft.statemachine.booking.assignments.model import AssignmentChanged
from deskraft.statemachine.booking.bookings.model import LIVE, Alternative, Booking, SeatBooked
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.waitlist.model import WaitlistEntry
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.protocol import Event


class NewSeats:
    """The live bookings and the fixed desks of each user, with the position of their latest change."""

    def __init__(self) -> None:
        self._placed: dict[str, dict[str, tuple[EventPosition, list[Booking | Alternative]]]] = {}
        self._desk_changed: dict[str, EventPosition] = {}

    def see(self, position: EventPosition, event: Event) -> None:
        """Process the next event of the feed."""
        if isinstance(event, AssignmentChanged):
            self._desk_changed[event.assignment.user_id] = position
        booking = getattr(event, "booking", None)
        if not isinstance(booking, Booking):
            return
        placed = self._placed.setdefault(booking.user_id, {})
        if booking.status not in LIVE:
            placed.pop(booking.id, None)
        elif isinstance(event, BookingMoved) and event.approved is not None:
            placed[booking.id] = position, [booking, event.approved]
        elif isinstance(event, SeatBooked | BookingRequested | BookingMoved):
            placed[booking.id] = position, [booking]

    def may_pause(self, waiter: WaitlistEntry) -> bool:
        """Return whether the user has got a seat for the entry's time, or any fixed desk, since joining."""
        return self._desk_changed.get(waiter.user_id, (0, 0)) > waiter.place_in_line or any(
            place.start_cell < waiter.end_cell and waiter.want.start_cell < place.end_cell
            for position, places in self._placed.get(waiter.user_id, {}).values()
            if position > waiter.place_in_line
            for place in places
        )
