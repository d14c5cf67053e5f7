"""Tests of an edit that both removes and adds an attendee who has declined."""

import pytest

from deskraft.statemachine import gates
from deskraft.statemachine.booking.attendee_edits.model import AttendeeEdit, EditAttendees
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.rooms.model import DeclineAsGuest, DeclineMeeting, Invitations
from deskraft.statemachine.booking.series.model import ChangeSeries
from tests.statemachine.support.meetings import BOB, VERA, due_invitations, weekly_meeting
from tests.statemachine.support.worlds import send_ok

BOTH = AttendeeEdit(Invitations((VERA, BOB)), removed=(VERA, BOB))


def declined_series(version):
    world = weekly_meeting(version)
    send_ok(world, ChangeSeries("s1", "", None, Invitations((VERA, BOB))))
    send_ok(world, DeclineMeeting("s1-0", series=True), "bob")
    assert world.do(DeclineAsGuest("s1-0", 1, series=True), scope="guest").ok
    due_invitations(world)
    return world


def statuses(world, booking_id):
    return {attendee.status for attendee in world.state.meetings.by_booking[booking_id].attendees}


@pytest.mark.parametrize("is_new", [False, True])
def test_edit_of_one_date_invites_those_who_declined_again(is_new):
    world = declined_series(gates.EDIT_INVITES_AGAIN - (not is_new))
    send_ok(world, EditAttendees("s1-1", BOTH))
    assert statuses(world, "s1-1") == {"invited" if is_new else "declined"}
    assert statuses(world, "s1-2") == {"declined"}
    invited = {("bob", "invited", 0b0010), ("guest", "invited", 0b0010)}
    assert due_invitations(world) == (invited if is_new else set())


@pytest.mark.parametrize("is_new", [False, True])
def test_edit_of_a_series_invites_again_to_its_cancelled_dates_too(is_new):
    world = declined_series(gates.EDIT_INVITES_AGAIN - (not is_new))
    send_ok(world, CancelBooking("s1-3"))
    send_ok(world, ChangeSeries("s1", "", None, None, BOTH))
    assert [statuses(world, f"s1-{week}") for week in range(4)] == [{"invited" if is_new else "declined"}] * 4
