"""Tests of a recurring meeting, set up through commands only so that the log can seed the fuzzer."""

from __future__ import annotations

from deskraft.statemachine.booking.rooms.model import (
    AttendeeReminded,
    DeclineAsGuest,
    DeclineMeeting,
    Invitations,
)
from deskraft.statemachine.booking.series.model import ChangeSeries
from deskraft.statemachine.record import CELL_MS
from tests.statemachine.support.meetings import BOB, VERA, emails, send, weekly_meeting
from tests.statemachine.support.series import give_up, shift


def test_each_series_change_sends_one_invitation_per_attendee() -> None:
    world = weekly_meeting()
    send(world, ChangeSeries("s1", "", "Plans", Invitations((VERA, BOB))))
    assert emails(world) == {("guest", "updated", 0b1111), ("bob", "invited", 0b1111)}
    assert shift(world, "A2").ok
    assert emails(world) == {("guest", "updated", 0b1111), ("bob", "updated", 0b1111)}
    send(world, DeclineMeeting("s1-3"), "bob")
    send(world, ChangeSeries("s1", "s1-3", None, Invitations((VERA, BOB))))
    assert emails(world) == set(), "the same list again is no change"
    send(world, DeclineAsGuest("s1-0", 1, series=True))
    assert emails(world) == {("guest", "cancelled", 0b1111)}
    world.now_ms = world.state.bookings.by_id["s1-0"].start_cell * CELL_MS - 30 * 60_000
    world.batch()
    assert [type(event) for _, event in world.applied.events] == [AttendeeReminded]
    assert give_up(world).ok
    assert emails(world) == {("bob", "cancelled", 0b0111)}


def test_title_change_sends_update_to_attendees() -> None:
    world = weekly_meeting()
    send(world, ChangeSeries("s1", "", "Plans", None))
    assert emails(world) == {("guest", "updated", 0b1111)}


def test_adding_attendee_sends_update_to_other_attendees() -> None:
    world = weekly_meeting()
    send(world, ChangeSeries("s1", "", None, Invitations((VERA, BOB))))
    assert emails(world) == {("guest", "updated", 0b1111), ("bob", "invited", 0b1111)}
