"""Imports the attendees of bookings. Guests are not emailed, because the invitation is not new; the list shows their email as withheld."""

from collections import Counter

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.rooms import notices, quotas
from deskraft.statemachine.booking.rooms.limits import capacity_of
from deskraft.statemachine.booking.rooms.model import Attendee, ImportedMeeting, Meeting
from deskraft.statemachine.booking.rooms.rules import are_valid, may_attend
from deskraft.statemachine.outcomes import Code
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import ApplyContext, Tables


def is_valid(meeting: ImportedMeeting) -> bool:
    """Return whether the imported meeting is well formed."""
    numbers = range(len(meeting.invitees))
    return (
        0 < len(numbers) >= len(meeting.declined)
        and are_valid(meeting.invitees)
        and all(index in numbers for index in meeting.declined)
    )


def check_fit(tables: Tables, meeting: ImportedMeeting, space_id: str, seat_id: str) -> Code | None:
    """Return the refusal code if the seat of an upcoming booking is not a room or is too small for the attendees, or None."""
    capacity = capacity_of(tables, space_id, seat_id)
    if not capacity:
        return "not-a-room"
    return "over-capacity" if len(meeting.invitees) - len(set(meeting.declined)) >= capacity else None


def admit(tables: Tables, meeting: ImportedMeeting, organiser_id: str, added: Counter[str]) -> Code | None:
    """Return the refusal code if the attendee list cannot be stored. Otherwise count the list in `added` and return None.

    `added` holds the number of lists per member, and under "" the total number of attendees.
    """
    members = [invitee.user_id for invitee in meeting.invitees if invitee.user_id]
    if organiser_id in members or not all(may_attend(tables, user_id) for user_id in members):
        return "user-not-found"
    if not quotas.can_add_attendees(tables, None, added[""] + len(meeting.invitees)) or not all(
        quotas.can_list_member(tables, None, user_id, added[user_id] + 1) for user_id in members
    ):
        return "too-many-meetings"
    added.update(members)
    added[""] += len(meeting.invitees)
    return None


def enter(tables: Tables, context: ApplyContext, booking: Booking, meeting: ImportedMeeting) -> None:
    """Store an attendee list that `admit` accepted. Members are notified if the meeting has not begun."""
    is_ahead, declined = booking.start_cell * CELL_MS > context.now_ms, set(meeting.declined)
    attendees = []
    for at, invitee in enumerate(meeting.invitees):
        is_due = is_ahead and at not in declined
        attendee = Attendee(
            at + 1, invitee.user_id, invitee.name, invitee.email, "declined" if at in declined else "invited",
            withheld=is_due and bool(invitee.email),
        )  # fmt: skip
        if is_due and invitee.user_id:
            notices.notify(tables, context, booking, attendee, "invited")
        attendees.append(attendee)
    announced, purge_ms = notices.announced(tables, booking), notices.forget_at_ms(booking)
    notices.store(
        tables, context, Meeting(booking.id, tuple(attendees), len(attendees), "en", announced, purge_ms)
    )
