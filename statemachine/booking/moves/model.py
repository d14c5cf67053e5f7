"""Moving a booking, and ending it early: commands and event."""

from typing import Literal

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import Alternative, Booking, BookSeat, DayGrid
from deskraft.statemachine.record import Record

Cause = Literal["", "ended", "declined", "time-zone"]


class MoveBooking(Record, frozen=True, tag=31):
    """Move the booking `want.booking_id` to the seat and time of `want`.

    Fields that the API request omitted were filled in from the booking at `from_revision`. If the booking's revision has
    changed since, the command is refused with `booking-changed`.
    """

    from_revision: str
    want: BookSeat


class EndBooking(Record, frozen=True, tag=220):
    """Leave early: end a running booking at the end of its current slot, and free the later slots."""

    booking_id: str


class BookingMoved(Record, frozen=True, tag="booking-moved"):
    """A booking's seat, time or length changed; `before` is the booking before the change. `cause` is `ended` if the owner left
    early. It is `declined` if the booking reverted to its approved seat and time, because staff declined a change (with
    `reason`) or did not answer in time (no `by_user_id`). It is `time-zone` if new time zone data changed the
    instant of the booking's local time.

    While a change awaits approval, the booking also holds the seat and time in `approved`. `freed` is the approved time that
    the booking additionally held before this event. If a running booking changed seats, its past time stays
    on the old seat as the booking `earlier_id`.
    """

    booking: Booking
    before: Booking
    by_user_id: str
    at_ms: int
    cause: Cause = ""
    reason: str = ""
    freed: tuple[Alternative, ...] = ()
    approved: Alternative | None = None
    earlier_id: str = ""

    @property
    def earlier(self) -> Booking | None:
        """The past time that stays on the old seat, or None."""
        if not self.earlier_id:
            return None
        return replace(
            self.before,
            id=self.earlier_id,
            end_cell=self.booking.start_cell,
            status="confirmed",
            revision=self.booking.revision,
        )


def at_its_time(
    booking: Booking, seat_id: str, rules_revision: str, week: tuple[int, int] = (0, 0)
) -> BookSeat:
    """Return a request for another seat at the booking's current time.

    That time may not fit the space's current slots, so the request gets its own grid with a single slot.
    """
    length = booking.end_cell - booking.start_cell
    grid = DayGrid(rules_revision, length, ((booking.start_cell, 1),), week)
    return BookSeat(booking.id, booking.space_id, seat_id, booking.start_cell, 1, grid)


MoveCommand = MoveBooking | EndBooking
MoveEvent = BookingMoved
