"""Tells the attendees of a meeting that changes hands, so that their last notice is the live invitation.

The new booking is another calendar entry, so the old one is withdrawn by an email of its own, which is due
first (`invitations.queue`). Neither email waits for the rate limit, which would reorder them, or leave an
attendee without the meeting for hours.
"""

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.rooms import invitations, notices
from deskraft.statemachine.booking.rooms.model import HANDED_OVER
from deskraft.statemachine.store.tables import ApplyContext, Tables


def mailed_guests(tables: Tables, booking: Booking) -> set[tuple[str, str, str]]:
    """Return the `identity_of` each guest who was emailed the meeting.

    No daily limit withholds their new invitation.
    """
    meeting = tables.meetings.by_booking.get(booking.id)
    attendees = () if meeting is None else meeting.attendees
    return {("", attendee.email.lower(), "") for attendee in attendees if attendee.mailed}


def withdraw(tables: Tables, context: ApplyContext, cancelled: list[Booking], receiver_id: str) -> None:
    """Mark these cancelled meetings as handed over. Their timers tell the attendees.

    A receiver who was an attendee is told now, before the email about the new booking.
    """
    receivers_emails: dict[str, None] = {}
    for booking_id in (booking.id for booking in cancelled if booking.id in tables.meetings.by_booking):
        booking, meeting = tables.bookings.by_id[booking_id], tables.meetings.note_hand_over(booking_id)
        receiver = meeting.member(receiver_id)
        if receiver is not None and receiver.status == "invited":
            notices.notify(tables, context, booking, receiver, "cancelled", changes=HANDED_OVER)
            receivers_emails[invitations.pending_key(booking, receiver)] = None
            attendees = tuple(
                replace(attendee, status="removed") if attendee is receiver else attendee
                for attendee in meeting.attendees
            )
            notices.store(tables, context, replace(meeting, attendees=attendees))
    for key in receivers_emails:
        if key in tables.invitations.pending:
            invitations.send(tables, context, key)


def hasten(tables: Tables, context: ApplyContext, pending_before: int) -> None:
    """Exempt the invitations that were queued after the first `pending_before` from the rate limit."""
    queued = tables.invitations.newest(len(tables.invitations.pending) - pending_before)
    context.work += len(queued)
    for pending in queued:
        tables.invitations.put(replace(pending, counter=""))
