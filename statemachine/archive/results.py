"""Outcomes of commands on archived bookings. `apply` returns `not-live`, and the node that received the request computes the result here.

An archived booking never changes, so these outcomes need no log entry. They match the outcomes of the rules, except that
writing a note is refused.
"""

from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, CancelBooking
from deskraft.statemachine.booking.front_desk.model import FreeSeat, MarkNoShow
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELL_MS


def archived_result(command: Command, booking: Booking, now_ms: int, *, is_staff: bool) -> Code:
    """Return the outcome code of a command on an archived booking, for a user who may see the booking."""
    if isinstance(command, AnswerRequest):
        if not is_staff:
            return "forbidden"
        return (
            "ok" if booking.status == ("confirmed" if command.approved else "declined") else "not-requested"
        )
    if isinstance(command, MarkNoShow | FreeSeat):
        if not is_staff:
            return "forbidden"
        if booking.status == ("released" if isinstance(command, MarkNoShow) else "cancelled"):
            return "ok"
    if isinstance(command, CancelBooking):
        if booking.status == "cancelled":
            return "ok"
        if command.revision not in ("", booking.revision):
            return "booking-changed"
        if booking.end_cell * CELL_MS <= now_ms:
            return "booking-completed"
    return too_late(booking)


def too_late(booking: Booking) -> Code:
    """Return the error code for changing an archived booking: `booking-completed` or `booking-cancelled`."""
    return "booking-completed" if booking.status in LIVE else "booking-cancelled"
