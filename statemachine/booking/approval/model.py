"""Bookings that staff has to approve: records, command and events."""

from deskraft.statemachine.booking.bookings.model import Alternative, Booking
from deskraft.statemachine.record import Record


class OpenRequest(Record, frozen=True):
    """A booking that staff must approve before `due_ms`. `restarted` is true if the deadline was renewed after a cluster outage."""

    booking_id: str
    due_ms: int
    restarted: bool = False
    # For a pending change: the seat and time that the booking reverts to if declined.
    approved: Alternative | None = None
    approved_closed: bool = False  # Set only before rules version 13 (`closure_replay.py`).


class AnswerRequest(Record, frozen=True, tag=76):
    """Approve or decline a requested booking, as staff of its space. The history keeps the reason.

    If `revision` is set and the request has changed since, the command is refused with `booking-changed`.
    """

    booking_id: str
    approved: bool
    reason: str = ""
    revision: str = ""


class BookingRequested(Record, frozen=True, tag="booking-requested"):
    """A booking awaits approval, and holds its seat meanwhile.

    In the stored record, `by_user_id` is empty if the owner requested the booking.
    """

    booking: Booking
    at_ms: int
    by_user_id: str = ""


class BookingApproved(Record, frozen=True, tag="booking-approved"):
    """Staff approved a requested booking."""

    booking: Booking
    by_user_id: str
    at_ms: int
    # The previously approved time that the booking held during a change and has now freed.
    freed: tuple[Alternative, ...] = ()


class BookingDeclined(Record, frozen=True, tag="booking-declined"):
    """Staff declined a requested booking, or did not answer in time (no `by_user_id`). The seat is free again."""

    booking: Booking
    by_user_id: str
    at_ms: int
    reason: str = ""


ApprovalCommand = AnswerRequest
ApprovalEvent = BookingRequested | BookingApproved | BookingDeclined
