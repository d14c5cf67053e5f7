"""Moving a booking, and ending it early: commands and event."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.booking.bookings.model import Alternative, Booking, BookSeat, DayGrid
from deskraft.statemachine.record import Record

Cause = Literal["", "ended", "declined"]


class MoveBooking(Record, frozen=True, tag=31):
    """Give the booking `want.booking_id` the place of `want`. What the request left open was taken from the record of
    `from_revision`; refused with `booking-changed` when the booking has another one by now.
    """

    from_revision: str
    want: BookSeat


class EndBooking(Record, frozen=True, tag=220):
    """Leave early: a running booking ends with its running slot, and the later slots are free."""

    booking_id: str


class BookingMoved(Record, frozen=True, tag="booking-moved"):
    """A booking's seat, time or length changed; `before` is its earlier place. `cause` is `ended` if its owner left early, and `declined`
    if it returned to its approved place because staff declined a change, for `reason`, or did not answer (no `by_user_id`).

    While a change waits for approval, the booking also holds the place `approved`; `freed` is what it held that way before.
    """

    booking: Booking
    before: Booking
    by_user_id: str
    at_ms: int
    cause: Cause = ""
    reason: str = ""
    freed: tuple[Alternative, ...] = ()
    approved: Alternative | None = None


def at_its_time(
    booking: Booking, seat_id: str, rules_revision: str, week: tuple[int, int] = (0, 0)
) -> BookSeat:
    """The request for another seat at the time that a booking has, which may be no run of today's slots: the one slot of a grid of its own."""
    length = booking.end_cell - booking.start_cell
    grid = DayGrid(rules_revision, length, ((booking.start_cell, 1),), week)
    return BookSeat(booking.id, booking.space_id, seat_id, booking.start_cell, 1, grid)


MoveCommand = MoveBooking | EndBooking
MoveEvent = BookingMoved
