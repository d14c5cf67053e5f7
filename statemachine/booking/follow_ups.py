"""Starts what follows a new, moved or restored booking: approval, check-in, reminder and notifications."""

from deskraft.statemachine.booking.approval.model import OpenRequest
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.store.tables import ApplyContext, Tables


def request_approval(tables: Tables, context: ApplyContext, booking: Booking, request: OpenRequest) -> None:
    """Open an approval request for a booking, and queue a notification for the staff who have opted in."""
    tables.requests.put(request)
    if request.approved is not None:
        tables.requests.note_approved(booking.user_id, booking.id, request.approved)
    if tables.notifications.approvers:
        tables.notifications.gather("requests", booking.space_id, context.index, context.now_ms)


def schedule_follow_ups(
    tables: Tables, context: ApplyContext, booking: Booking, *, expect: bool = True
) -> None:
    """Schedule a confirmed booking's check-in deadline, reminder and notifications for followers.

    Each is scheduled only where it is enabled.
    """
    if tables.check_ins.rules and expect:
        tables.check_ins.expect(booking)
    if tables.notifications.settings:
        tables.notifications.remind(booking, context.now_ms)
    notify_colleagues(tables, context, booking)


def notify_colleagues(tables: Tables, context: ApplyContext, booking: Booking) -> None:
    """Schedule notifications for the followers of the booking's user."""
    if booking.user_id in tables.accounts.followers:
        tables.notifications.gather("bookings", booking.user_id, context.index, context.now_ms)
