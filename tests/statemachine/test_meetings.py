"""Tests of a recurring meeting, set up through commands only so that the log can seed the fuzzer."""

from deskraft.statemachine.booking.rooms.model import (
    AttendeeReminded,
    DeclineAsGuest,
    DeclineMeeting,
    Invitations,
)
from deskraft.statemachine.booking.series.model import ChangeSeries
from deskraft.statemachine.record import CELL_MS
from tests.statemachine.support.bookings import cancel_series, move_series
from tests.statemachine.support.meetings import BOB, VERA, due_invitations, weekly_meeting
from tests.statemachine.support.worlds import send_ok


def test_each_series_change_sends_one_invitation_per_attendee() -> None:
    world = weekly_meeting()
    send_ok(world, ChangeSeries("s1", "", "Plans", Invitations((VERA, BOB))))
    assert due_invitations(world) == {("guest", "updated", 0b1111), ("bob", "invited", 0b1111)}
    assert move_series(world, "A2").ok
    assert due_invitations(world) == {("guest", "updated", 0b1111), ("bob", "updated", 0b1111)}
    send_ok(world, DeclineMeeting("s1-3"), "bob")
    send_ok(world, ChangeSeries("s1", "s1-3", None, Invitations((VERA, BOB))))
    assert due_invitations(world) == set(), "the same list again is no change"
    send_ok(world, DeclineAsGuest("s1-0", 1, series=True))
    assert due_invitations(world) == {("guest", "cancelled", 0b1111)}
    world.now_ms = world.state.bookings.by_id["s1-0"].start_cell * CELL_MS - 30 * 60_000
    world.batch()
    assert [type(event) for _, event in world.applied.events] == [AttendeeReminded]
    assert cancel_series(world).ok
    assert due_invitations(world) == {("bob", "cancelled", 0b0111)}


def test_title_change_sends_update_to_attendees() -> None:
    world = weekly_meeting()
    send_ok(world, ChangeSeries("s1", "", "Plans", None))
    assert due_invitations(world) == {("guest", "updated", 0b1111)}


def test_adding_attendee_sends_update_to_other_attendees() -> None:
    world = weekly_meeting()
    send_ok(world, ChangeSeries("s1", "", None, Invitations((VERA, BOB))))
    assert due_invitations(world) == {("guest", "updated", 0b1111), ("bob", "invited", 0b1111)}
