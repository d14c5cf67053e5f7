"""An edit adds and removes the attendees of one date, and leaves the other dates alone."""

import pytest

from deskraft.statemachine.booking.attendee_edits.model import AttendeeEdit, EditAttendees, NewSubject
from deskraft.statemachine.booking.rooms.model import Invitations, Invitee
from deskraft.statemachine.limits import MAX_NOTE_CHARS
from deskraft.statemachine.versions import needed
from tests.statemachine.support.meetings import BOB, VERA, due_invitations, weekly_meeting
from tests.statemachine.support.worlds import send_for_code, send_ok


def test_edit_of_one_date_notifies_only_its_added_and_removed_people():
    world = weekly_meeting()
    command = EditAttendees("s1-1", AttendeeEdit(Invitations((BOB,)), removed=(VERA,)))
    assert send_for_code(world, command, "bob") == "booking-not-found"
    send_ok(world, command)
    assert due_invitations(world) == {("bob", "invited", 0b0010), ("guest", "cancelled", 0b0010)}


def test_title_and_list_change_together_with_one_email_for_each_person():
    world = weekly_meeting()
    send_ok(world, EditAttendees("s1-1", AttendeeEdit(Invitations((BOB,))), NewSubject("Review")))
    assert world.state.bookings.details["s1-1"].subject == "Review"
    assert due_invitations(world) == {("bob", "invited", 0b0010), ("guest", "updated", 0b0010)}


@pytest.mark.parametrize(
    ("guests", "title", "code"),
    [(3, "Review", "over-capacity"), (1, "x" * (MAX_NOTE_CHARS + 1), "malformed")],
    ids=["list", "title"],
)
def test_refused_edit_changes_neither_title_nor_list(guests, title, code):
    world = weekly_meeting()
    meeting = world.state.meetings.by_booking["s1-1"]
    added = Invitations(tuple(Invitee("", f"Guest {number}") for number in range(guests)))
    assert send_for_code(world, EditAttendees("s1-1", AttendeeEdit(added), NewSubject(title))) == code
    assert world.state.bookings.details["s1-1"].subject == "Budget"
    assert world.state.meetings.by_booking["s1-1"] == meeting
    assert due_invitations(world) == set()


def test_only_an_edit_with_a_title_needs_version_13_even_if_it_clears_the_title():
    edit = AttendeeEdit(Invitations((BOB,)))
    assert needed(EditAttendees("s1-1", edit), 12) == 12
    assert needed(EditAttendees("s1-1", edit, NewSubject("")), 12) == 13
