"""The attendees of imported bookings. Guests are not emailed, since nobody has just invited them; their lists show that."""

from __future__ import annotations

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
    """Whether a node may have sent it."""
    numbers = range(len(meeting.invitees))
    return (
        0 < len(numbers) >= len(meeting.declined)
        and are_valid(meeting.invitees)
        and all(each in numbers for each in meeting.declined)
    )


def check_fit(tables: Tables, meeting: ImportedMeeting, space_id: str, seat_id: str) -> Code | None:
    """Why the seat of an upcoming booking cannot hold them."""
    capacity = capacity_of(tables, space_id, seat_id)
    if not capacity:
        return "not-a-room"
    return "over-capacity" if len(meeting.invitees) - len(set(meeting.declined)) >= capacity else None


def admit(tables: Tables, meeting: ImportedMeeting, organiser_id: str, added: Counter[str]) -> Code | None:
    """Why a list cannot be stored, or else count it in `added`: lists by member, and under "" all attendees."""
    members = [each.user_id for each in meeting.invitees if each.user_id]
    if organiser_id in members or not all(may_attend(tables, each) for each in members):
        return "user-not-found"
    if not quotas.can_add_attendees(tables, None, added[""] + len(meeting.invitees)) or not all(
        quotas.can_list_member(tables, None, user_id, added[user_id] + 1) for user_id in members
    ):
        return "too-many-meetings"
    added.update(members)
    added[""] += len(meeting.invitees)
    return None


def enter(tables: Tables, context: ApplyContext, booking: Booking, meeting: ImportedMeeting) -> None:
    """Store an admitted list. Members are notified of a meeting that has not begun."""
    is_ahead, declined = booking.start_cell * CELL_MS > context.now_ms, set(meeting.declined)
    attendees = []
    for at, each in enumerate(meeting.invitees):
        is_due = is_ahead and at not in declined
        attendee = Attendee(
            at + 1, each.user_id, each.name, each.email, "declined" if at in declined else "invited",
            withheld=is_due and bool(each.email),
        )  # fmt: skip
        if is_due and each.user_id:
            notices.notify(tables, context, booking, attendee, "invited")
        attendees.append(attendee)
    announced, purge_ms = notices.announced(tables, booking), notices.forget_at_ms(booking)
    notices.store(
        tables, context, Meeting(booking.id, tuple(attendees), len(attendees), "en", announced, purge_ms)
    )
