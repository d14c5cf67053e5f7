"""Bookings for others, and notes: commands and event."""

from __future__ import annotations

from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.record import Record


class BookFor(Record, frozen=True, tag=39):
    """Take a place with a note, for another user or for a guest by name; both empty: for the session's user.

    `here`: the caller is at the seat, so the slot may have begun. A `subject` is for a booking of one's own.
    """

    user_id: str
    guest: str
    note: str
    want: BookSeat
    here: bool = False
    subject: str = ""


class WriteNote(Record, frozen=True, tag=74):
    """Write on a booking, instead of what is there; empty: nothing; None: leave it. The `subject` is for its user alone."""

    booking_id: str
    note: str | None
    subject: str | None = None


class BookingNoted(Record, frozen=True, tag="booking-noted"):
    """A booking's note, subject or attendees changed. The event does not contain them."""

    booking: Booking
    by_user_id: str
    at_ms: int


FrontDeskCommand = BookFor | WriteNote
FrontDeskEvent = BookingNoted
