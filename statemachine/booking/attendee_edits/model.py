"""Additions to and removals from an attendee list: record and command."""

from deskraft.statemachine.booking.rooms.model import Invitations, Invitee
from deskraft.statemachine.record import Record


class AttendeeEdit(Record, frozen=True):
    """The people to add to a list, and the people to remove from it."""

    added: Invitations
    removed: tuple[Invitee, ...] = ()


class NewSubject(Record, frozen=True):
    """A meeting's new title. An empty text clears it, so a bare string would look like an unused field."""

    text: str


class EditAttendees(Record, frozen=True, tag=760):
    """Add and remove attendees of a room booking. The others stay. Only `subject` changes the title."""

    booking_id: str
    edit: AttendeeEdit
    subject: NewSubject | None = None
