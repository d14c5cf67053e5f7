"""An edit adds and removes the attendees of one date, and leaves the other dates alone."""

from deskraft.statemachine.booking.attendee_edits.model import AttendeeEdit, EditAttendees
from deskraft.statemachine.booking.rooms.model import Invitations
from tests.statemachine.support.meetings import BOB, VERA, due_invitations, weekly_meeting
from tests.statemachine.support.worlds import send_for_code, send_ok


def test_edit_of_one_date_notifies_only_its_added_and_removed_people():
    world = weekly_meeting()
    command = EditAttendees("s1-1", AttendeeEdit(Invitations((BOB,)), removed=(VERA,)))
    assert send_for_code(world, command, "bob") == "booking-not-found"
    send_ok(world, command)
    assert due_invitations(world) == {("bob", "invited", 0b0010), ("guest", "cancelled", 0b0010)}
