"""Adds people to meetings and removes people from them. Each meeting keeps the rest of its own list."""

from collections.abc import Collection, Sequence

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.addresses import has_left
from deskraft.statemachine.booking.attendee_edits.model import AttendeeEdit, EditAttendees
from deskraft.statemachine.booking.bookings.cancellation import booking_for, not_found_code
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.front_desk.model import WriteNote
from deskraft.statemachine.booking.front_desk.rules import check_note, write_note
from deskraft.statemachine.booking.rooms import rules as rooms
from deskraft.statemachine.booking.rooms.model import Attendee, Invitations, Invitee
from deskraft.statemachine.limits import MAX_ATTENDEES, MAX_INVITED_AT_ONCE
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.spaces.spaces.model import Limit
from deskraft.statemachine.store.tables import ApplyContext, Tables

MAX_REMOVALS = 2 * MAX_ATTENDEES  # A request may name a person both by address and as a member.

Lists = list[tuple[Booking, Invitations]]


@rule(EditAttendees, attributed=False, waits_for_closures=True)
def edit_attendees(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: EditAttendees
) -> Outcome:
    """Add and remove attendees of one booking, set its title, and retry its withheld emails, atomically.

    A list over capacity may stay so, but not grow.
    """
    booking = booking_for(tables, envelope.scope, command.booking_id)
    if booking is None:
        return context.refuse(not_found_code(tables, command.booking_id))
    lists = checked_lists(tables, context, (booking,), command.edit)
    if isinstance(lists, Outcome):
        return lists
    renaming = None if command.subject is None else WriteNote(booking.id, None, command.subject.text)
    if renaming is not None and (fault := check_note(tables, envelope.scope, booking, renaming)):
        return context.refuse(fault)
    position = len(context.events)
    returning = returning_in(tables, command.edit)
    for _, invitations in lists:
        booking = rooms.replace_list(
            tables, context, booking, invitations, envelope.scope, returning=returning
        )
    if renaming is not None:  # The title comes last, so that removed attendees are not sent it.
        return replace(write_note(tables, context, envelope, renaming), position=position)
    return Outcome("ok", context.index, position, booking)


def checked_lists(
    tables: Tables, context: ApplyContext, bookings: Sequence[Booking], edit: AttendeeEdit
) -> Lists | Outcome:
    """Return the new list of each booking that the edit changes or whose email is withheld, or a refusal."""
    if len(edit.removed) > MAX_REMOVALS:
        return context.refuse("malformed")
    if (refusal := rooms.refusal_of_invitees(tables, context, bookings, edit.added)) is not None:
        return refusal
    lists: Lists = []
    total = 0
    returning = returning_in(tables, edit)
    for booking in bookings:
        invitations = edited(tables, context, booking, edit)
        if not changes_list(tables, booking, invitations, returning) and not _has_withheld(tables, booking):
            continue
        if len(invitations.invitees) > MAX_ATTENDEES:
            return context.refuse("over-capacity", details=Limit(1 + MAX_ATTENDEES))
        total += len(invitations.invitees)
        if total > MAX_INVITED_AT_ONCE:
            return context.refuse("too-many-meetings")
        if (
            refusal := rooms.refusal_of_headcount(tables, context, booking, invitations, returning)
        ) is not None:
            return refusal
        lists.append((booking, invitations))
    return lists


def edited(tables: Tables, context: ApplyContext, booking: Booking, edit: AttendeeEdit) -> Invitations:
    """Return the booking's list after the edit."""
    return applied(context, rooms.listed_in(tables.meetings.by_booking.get(booking.id)).values(), edit)


def applied(context: ApplyContext, listed: Collection[Attendee | Invitee], edit: AttendeeEdit) -> Invitations:
    """Return these people after the edit. A person who is both removed and added stays."""
    context.work += len(listed) + (len(edit.removed) + len(edit.added.invitees)) // 2
    removed = set(map(rooms.identity_of, edit.removed))
    people = {
        key: Invitee(person.user_id, person.name, person.email)
        for person in listed
        if (key := rooms.identity_of(person)) not in removed
    }
    people |= {rooms.identity_of(invitee): invitee for invitee in edit.added.invitees}
    return replace(edit.added, invitees=tuple(people.values()))


def returning_in(tables: Tables, edit: AttendeeEdit | None) -> set[rooms.Identity]:
    """Return the people whom the edit both removes and adds. They are invited again, unless they have left."""
    if edit is None or tables.version < gates.EDIT_INVITES_AGAIN:
        return set()
    keys = set(map(rooms.identity_of, edit.removed)) & set(map(rooms.identity_of, edit.added.invitees))
    return {key for key in keys if not (key[0] and has_left(tables, key[0]))}


def changes_list(
    tables: Tables, booking: Booking, invitations: Invitations, returning: set[rooms.Identity]
) -> bool:
    """Return whether the invitees differ from the attendees, or a returning one has declined or has a new
    name.
    """
    if not rooms.all_have_list(tables, (booking,), invitations):
        return True
    if not returning:
        return False
    listed = rooms.listed_in(tables.meetings.by_booking.get(booking.id))
    return any(
        listed[key].status == "declined" or listed[key].name != invitee.name
        for invitee in invitations.invitees
        if (key := rooms.identity_of(invitee)) in returning
    )


def _has_withheld(tables: Tables, booking: Booking) -> bool:
    attendees = rooms.listed_in(tables.meetings.by_booking.get(booking.id)).values()
    return any(attendee.withheld and attendee.status == "invited" for attendee in attendees)
