"""A hand-over of meetings and of fixed desks, where rules versions 10 and 11 differ."""

import pytest

from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.booking.assignments.model import EVERY_WEEKDAY, NO_END, AssignSeat, NewAssignment
from deskraft.statemachine.booking.rooms.model import InvitationDue, Invitations
from deskraft.statemachine.booking.series.model import ChangeSeries
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import ChangeConsent
from scripts.tools.model.builders import DAY_MS, World
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.meetings import BOB, VERA, weekly_meeting
from tests.statemachine.support.spaces import DATE
from tests.statemachine.support.worlds import assert_valid_and_restorable, send_as, send_ok


@pytest.mark.parametrize(
    ("version", "notices"), [(10, ["invited", "cancelled"]), (11, ["cancelled", "invited"])]
)
def test_guest_gets_the_cancellation_before_the_new_invitation_from_rules_version_11(version, notices):
    world = weekly_meeting(version)
    new_ids = tuple(f"new{number}" for number in range(9))
    outcome = send_as(world, TransferHoldings("ann", "bob", meetings_only=True, new_ids=new_ids))
    assert outcome.ok
    for _ in range(3):
        world.now_ms += DAY_MS // 96
        world.batch()
    events = (event for _, _, event in world.state.feed.after((outcome.index, -1), 1_000))
    assert [
        event.notice for event in events if isinstance(event, InvitationDue) and not event.user_id
    ] == notices


@pytest.mark.parametrize(("version", "holders"), [(10, ["bob"]), (11, ["ann", "bob"])])
def test_hand_over_keeps_a_desks_past_with_its_holder_from_rules_version_11(version, holders):
    world = World(version=version)
    desk = NewAssignment("fixed", "hq", "A1", "ann", DATE, NO_END, EVERY_WEEKDAY)
    revision = world.state.spaces.by_id["hq"].revision
    assert send_as(world, AssignSeat(desk, revision, ((0, 0),), ChangeConsent("", "keep", ""))).ok
    world.now_ms += DAY_MS
    assert world.do(OpenSession("next-day", "root", "hash-root", "", DAY_MS)).ok
    hand_over = TransferHoldings("ann", "bob", meetings_only=False, new_ids=())
    assert world.do(hand_over, scope="root", session="next-day").ok
    assert [desk.user_id for desk in world.state.assignments.of_space("hq")] == holders
    assert_valid_and_restorable(world)


@pytest.mark.parametrize(("version", "statuses"), [(11, ["invited", "removed"]), (12, ["invited"])])
def test_receiver_is_listed_once_on_a_handed_over_date_from_rules_version_12(version, statuses):
    world = weekly_meeting(version)
    both = ChangeSeries("s1", "", None, Invitations((VERA, BOB)))
    send_ok(world, both)
    # The first date has begun, so it stays with Ann.
    world.now_ms = world.state.bookings.by_id["s1-0"].start_cell * CELL_MS + 1
    new_ids = tuple(f"new{number}" for number in range(9))
    assert send_as(world, TransferHoldings("ann", "bob", meetings_only=True, new_ids=new_ids)).ok
    send_ok(world, both)
    attendees = world.state.meetings.by_booking["s1-1"].attendees
    assert [attendee.status for attendee in attendees if attendee.user_id == "bob"] == statuses
    assert differences(world.state) == []
    send_ok(world, ChangeSeries("s1", "", None, Invitations((VERA,))))
    assert differences(world.state) == []
