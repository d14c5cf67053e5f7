"""Tests of a series' own title and people, before and from rules version 13."""

import pytest

from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.front_desk.model import WriteNote
from deskraft.statemachine.booking.rooms.model import Invitations, SetAttendees
from deskraft.statemachine.booking.rooms.notices import forget_at_ms
from deskraft.statemachine.booking.series.model import CancelSeries, ChangeSeries, ExtendSeries, SeriesPlan
from scripts.tools.model.builders import FREE_CELL, OPEN_CELL
from tests.statemachine.support.bookings import WEEK
from tests.statemachine.support.meetings import BOB, VERA, MeetingOffice, weekly_meeting
from tests.statemachine.support.worlds import assert_valid_and_restorable, drain, send_ok, upgraded


def extended(world):
    """Add a fifth date, and return its title and its people."""
    bookings = world.state.bookings
    series = world.state.series.by_id["s1"]
    plan = SeriesPlan(series.rule, place_of(bookings.by_id["s1-0"]), (1, 8, 15, 22), series.revision)
    date = world.booking("new", "A1", FREE_CELL + 4 * WEEK, grid=world.grid((OPEN_CELL + 4 * WEEK, 14)))
    send_ok(world, ExtendSeries("s1", plan, (date,), (29,), True))
    assert_valid_and_restorable(world)
    attendees = world.state.meetings.by_booking["new"].attendees
    return bookings.details["new"].subject, [person.user_id or person.name for person in attendees]


def change_last_date(world):
    send_ok(world, SetAttendees("s1-3", Invitations((BOB,))))
    send_ok(world, WriteNote("s1-3", None, "Once"))


@pytest.mark.parametrize(("version", "expected"), [(12, ("Once", ["bob"])), (13, ("Budget", ["Vera"]))])
def test_extension_does_not_repeat_a_change_of_the_last_date(version, expected):
    world = upgraded(weekly_meeting(12), version)
    change_last_date(world)
    assert extended(world) == expected


def test_series_that_was_changed_before_the_upgrade_continues_with_its_last_date():
    world = weekly_meeting(12)
    change_last_date(world)
    send_ok(upgraded(world), WriteNote("s1-3", None, "Later"))
    assert extended(world) == ("Once", ["bob"])


def test_erasure_reaches_a_member_whom_only_templates_list():
    world = MeetingOffice()
    for _ in range(12):
        (item,) = world.series("ann", 1, (BOB, VERA), cancel=False).result.items
        send_ok(world, SetAttendees(item.booking.id, Invitations(())))
    assert world.state.meetings.lists_with("bob") == 12
    send_ok(world, DeleteAccount("bob"), "root")
    assert world.state.is_erasing
    assert_valid_and_restorable(world)
    drain(world)
    assert {template.people.invitees for template in world.state.meetings.templates.values()} == {(VERA,)}


def test_guests_name_is_deleted_with_the_last_list_of_the_series():
    world = weekly_meeting()
    send_ok(world, ChangeSeries("s1", "", "Plans", None))
    send_ok(world, CancelSeries("s1", "", ""))
    drain(world)
    assert world.state.meetings.templates["s1"].people.invitees == (VERA,)
    world.now_ms = forget_at_ms(world.state.bookings.by_id["s1-0"])
    drain(world)
    assert VERA.email.encode() not in b"".join(world.state.freeze().chunks())
    assert world.state.meetings.attendees == 0
