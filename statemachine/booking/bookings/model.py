"""Single bookings: records, commands and events."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.record import Record

BookingStatus = Literal["confirmed", "cancelled", "released", "requested", "declined"]
LIVE: tuple[BookingStatus, ...] = ("confirmed", "requested")  # the seat is taken
HistoryEntryKind = Literal[
    "confirmed",
    "promoted",
    "moved",
    "checked-in",
    "cancelled",
    "released",
    "requested",
    "declined",
    "ended",
    "change-declined",
]


class Booking(Record, frozen=True, tag="booking"):
    """A seat taken by a user for the half-open range of cells `[start_cell, end_cell)`."""

    id: str
    space_id: str
    seat_id: str
    user_id: str
    start_cell: int
    end_cell: int
    status: BookingStatus
    created_at_ms: int
    cancelled_at_ms: int  # or released, or declined; 0 while it is live
    revision: str


class BookingDetails(Record, frozen=True):
    """A booking's free text: a note, and a guest's name, which is forgotten at `forget_at_ms` (0: no guest). Its user alone
    writes the `subject`, and nobody else is shown it.

    Stored apart from the booking, so that no event, outcome or webhook contains it.
    """

    booking_id: str
    note: str
    guest: str = ""
    forget_at_ms: int = 0
    subject: str = ""
    is_history: bool = False  # a guest's, imported without an event: forgetting the name emits none either


class BookingChange(Record, frozen=True):
    """One line of a booking's history: what became of it, by whom and why, and the place that it has had since."""

    booking_id: str
    kind: HistoryEntryKind
    at_ms: int
    by_user_id: str  # empty: time did it
    reason: str
    space_id: str
    seat_id: str
    start_cell: int
    end_cell: int
    revision: str


class FullBooking(Booking, frozen=True, tag="full-booking"):
    """A booking that carries what the state keeps beside it, as an archived one does. For reads: never in the log or a snapshot."""

    details: BookingDetails | None
    steps: tuple[BookingChange, ...]


class Alternative(Record, frozen=True):
    """A seat for a range of cells, such as one to offer instead of a taken one."""

    space_id: str
    seat_id: str
    start_cell: int
    end_cell: int


class DayGrid(Record, frozen=True):
    """The bookable slots around a request, in UTC, resolved from the space's rules of `rules_revision`.

    `windows` are `(start_cell, slot_count)` in rising order; a window that begins where the one before ends
    continues it (a space open around the clock). `week` (from Monday) and `month` are those of the space's calendar in which the request begins,
    as half-open ranges of cells.
    """

    rules_revision: str
    slot_cells: int
    windows: tuple[tuple[int, int], ...]
    week: tuple[int, int] = (0, 0)
    month: tuple[int, int] = (0, 0)


class BookSeat(Record, frozen=True, tag=6):
    """Take `slots` consecutive slots of a seat from `start_cell` for the session's user."""

    booking_id: str
    space_id: str
    seat_id: str
    start_cell: int
    slots: int
    grid: DayGrid


class CancelBooking(Record, frozen=True, tag=7):
    """Cancel one's own booking (an administrator: any). Cancelling twice gives the same outcome.

    The history keeps the reason. With a revision, refused with `booking-changed` when the booking has another one by now.
    """

    booking_id: str
    reason: str = ""
    revision: str = ""


class SeatBooked(Record, frozen=True, tag="seat-booked"):
    """A seat was booked.

    In the record, `by_user_id` is empty when the owner booked it.
    """

    booking: Booking
    at_ms: int
    by_user_id: str = ""


class BookingCancelled(Record, frozen=True, tag="booking-cancelled"):
    """A booking was cancelled by `by_user_id`: its owner, a deputy, staff or an administrator. `reason` is optional."""

    booking: Booking
    by_user_id: str
    at_ms: int
    reason: str = ""
    freed: tuple[Alternative, ...] = ()  # what it still held of its approved place


class BookingAffected(Record, frozen=True, tag="booking-affected"):
    """A booking's seat is now closed, out of service or retired at its time. The booking is kept, and its owner should be notified."""

    booking: Booking
    reason: str
    at_ms: int


BookingCommand = BookSeat | CancelBooking
BookingEvent = SeatBooked | BookingCancelled | BookingAffected
