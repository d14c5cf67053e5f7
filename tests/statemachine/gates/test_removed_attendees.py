"""Tests of when a change of a series notifies the attendees whom it removes."""

import pytest

from deskraft.statemachine import gates
from deskraft.statemachine.booking.rooms import rules
from deskraft.statemachine.booking.rooms.model import AttendeeNotified, Invitations
from deskraft.statemachine.booking.series.model import ChangeSeries
from scripts.tools.model.builders import World
from tests.statemachine.support.meetings import BOB, VERA, due_invitations, weekly_meeting
from tests.statemachine.support.worlds import send_ok


def cancellations(world: World) -> int:
    events = (event for _, event in world.applied.events)
    return sum(isinstance(event, AttendeeNotified) and event.notice == "cancelled" for event in events)


def meeting_of_three(version: int) -> World:
    world = weekly_meeting(version)
    send_ok(world, ChangeSeries("s1", "", None, Invitations((VERA, BOB))))
    due_invitations(world)
    return world


@pytest.mark.parametrize(
    ("version", "most", "at_once"),
    [
        (gates.DEFERRED_REMOVAL_NOTICES - 1, 7, 8),
        (gates.DEFERRED_REMOVAL_NOTICES, 8, 8),
        (gates.DEFERRED_REMOVAL_NOTICES, 7, 0),
    ],
)
def test_many_removed_attendees_are_notified_by_the_next_entry_with_the_same_emails(
    monkeypatch: pytest.MonkeyPatch, version: int, most: int, at_once: int
) -> None:
    monkeypatch.setattr(rules, "MAX_REMOVED_AT_ONCE", most)
    world = meeting_of_three(version)
    send_ok(world, ChangeSeries("s1", "", "Secret", Invitations(())))
    assert cancellations(world) == at_once
    assert due_invitations(world) == {("guest", "cancelled", 0b1111), ("bob", "cancelled", 0b1111)}
    assert cancellations(world) == 8 - at_once
    (kept,) = world.state.meetings.by_booking["s1-0"].attendees
    assert (kept.email, kept.name, kept.status, kept.mailed, kept.withheld) == (
        VERA.email,
        "",
        "removed",
        False,
        False,
    )
    assert "bob" not in world.state.meetings.by_member


def test_attendee_who_is_added_again_before_the_deferred_notice_is_listed_once(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(rules, "MAX_REMOVED_AT_ONCE", 0)
    world = meeting_of_three(gates.DEFERRED_REMOVAL_NOTICES)
    changes = (ChangeSeries("s1", "", None, Invitations(invitees)) for invitees in ((VERA,), (VERA, BOB)))
    world.batch(*(world.envelope(change, scope="ann", session="s-ann") for change in changes))
    assert due_invitations(world) == {("guest", "updated", 0b1111), ("bob", "updated", 0b1111)}
    assert [entry.status for entry in world.state.meetings.by_booking["s1-0"].attendees] == ["invited"] * 2
