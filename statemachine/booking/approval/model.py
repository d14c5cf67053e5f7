"""Bookings that staff has to approve: records, command and events."""

from __future__ import annotations

from deskraft.statemachine.booking.bookings.model import Alternative, Booking
from deskraft.statemachine.record import Record


class OpenRequest(Record, frozen=True):
    """A booking that staff has to approve before `due_ms`. `restarted`: the deadline was renewed after an outage."""

    booking_id: str
    due_ms: int
    restarted: bool = False
    approved: Alternative | None = None  # of a changed booking: the place that it returns to if declined
    approved_closed: bool = False  # the space has been closed for some of that time since


class AnswerRequest(Record, frozen=True, tag=76):
    """Approve a booking that waits for it, or decline it; the history keeps the reason. For the staff of its space."""

    booking_id: str
    approved: bool
    reason: str = ""


class BookingRequested(Record, frozen=True, tag="booking-requested"):
    """A booking awaits approval, and holds its seat meanwhile.

    In the record, `by_user_id` is empty when the owner requested it.
    """

    booking: Booking
    at_ms: int
    by_user_id: str = ""


class BookingApproved(Record, frozen=True, tag="booking-approved"):
    """Staff approved a request."""

    booking: Booking
    by_user_id: str
    at_ms: int
    freed: tuple[Alternative, ...] = ()  # what it still held of its approved place


class BookingDeclined(Record, frozen=True, tag="booking-declined"):
    """Staff declined a request, or did not answer in time (no `by_user_id`). The seat is free again."""

    booking: Booking
    by_user_id: str
    at_ms: int
    reason: str = ""


ApprovalCommand = AnswerRequest
ApprovalEvent = BookingRequested | BookingApproved | BookingDeclined
