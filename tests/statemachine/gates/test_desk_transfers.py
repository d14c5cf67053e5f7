"""Tests of handing over fixed desks and paid meetings, where the rules differ between versions 5 and 6."""

import pytest

from deskraft.statemachine.accounts.deletion.model import DeleteAccount
from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.booking.assignments.model import AssignmentChanged
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.booking.series.model import CancelSeries
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import FREE_CELL
from scripts.tools.model.passes import violations
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.meetings import weekly_meeting
from tests.statemachine.support.spaces import FixedDeskOffice
from tests.statemachine.support.worlds import send_ok


@pytest.mark.parametrize("command", [TransferHoldings("bob", "ann", False, ()), DeleteAccount("bob")])
@pytest.mark.parametrize(
    ("version", "is_restarted", "order"),
    [(5, False, ["f2", "f1"]), (5, True, ["f1", "f2"]), (6, False, ["f1", "f2"]), (6, True, ["f1", "f2"])],
)
def test_received_desks_move_and_end_in_the_same_order_on_a_restarted_node_from_rules_version_6(
    version: int, is_restarted: bool, order: list[str], command: Command
) -> None:
    world = FixedDeskOffice()
    world.state.version = 5
    assert [world.assign(), world.assign(id="f2", seat_id="A2", user_id="bob")] == ["ok", "ok"]
    assert world.admin(TransferHoldings("ann", "bob", False, ())).ok
    world.state.version = version
    if is_restarted:
        world.state = restore(world.state.freeze().chunks())
    assert world.admin(command).ok
    events = (event for _, event in world.applied.events)
    assert [event.assignment.id for event in events if isinstance(event, AssignmentChanged)] == order


@pytest.mark.parametrize(("version", "minutes_left"), [(5, 60), (6, 0)])
def test_meeting_that_is_handed_over_twice_stays_paid_from_rules_version_6(
    version: int, minutes_left: int
) -> None:
    world, key = weekly_meeting(version), AccountKey("ann", "", "room_hour")
    assert world.set_rules(SpaceRules("hq", policy=Policy(passes_required=True))).ok
    send_ok(world, AdjustPasses((Adjustment("grant", key, Lot(60)),)), "root")
    send_ok(world, CancelSeries("s1", "", ""))
    send_ok(world, world.booking("paid", "A2", FREE_CELL))
    for giver, receiver in ("ann", "bob"), ("bob", "root"):
        send_ok(
            world, TransferHoldings(giver, receiver, True, tuple(f"{receiver}{n}" for n in range(9))), "root"
        )
    assert len(world.state.bookings.upcoming_of("root", world.now_ms)) == 1
    assert world.state.passes.accounts[key].balance == minutes_left
    assert violations(world.state) == differences(world.state) == []
    for booking_id in tuple(world.state.passes.payments):
        assert world.cancel(booking_id, user="root").ok
    assert world.state.passes.accounts[key].balance == 60
