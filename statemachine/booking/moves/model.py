"""Moving a booking: command and event."""

from __future__ import annotations

from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.record import Record


class MoveBooking(Record, frozen=True, tag=31):
    """Give the booking `want.booking_id` the place of `want`. What the request left open was taken from the record of
    `from_revision`; refused with `booking-changed` when the booking has another one by now.
    """

    from_revision: str
    want: BookSeat


class BookingMoved(Record, frozen=True, tag="booking-moved"):
    """A booking has another place. `before` is the record that it replaces."""

    booking: Booking
    before: Booking
    by_user_id: str
    at_ms: int


MoveCommand = MoveBooking
MoveEvent = BookingMoved
