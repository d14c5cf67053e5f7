"""Tests that the front desk's no-shows and their undo, among all other actions, keep the product's guarantees."""

from deskraft.statemachine.booking.bookings.history import history_of
from scripts.tools.simulator.workloads.no_shows import UNTIMED_ID
from scripts.tools.simulator.workloads.single_state import Alone


def test_no_shows_keep_invariants_and_survive_snapshots() -> None:
    alone = Alone(
        20, hurry=100.0, front_desk=True, version_4=True, undo=True, no_shows=True, restored_share=0.02
    )
    alone.run(12.0)
    assert (alone.parted, alone.product.complaints(alone.state)) == ("", [])
    steps = history_of(alone.state, alone.state.bookings.by_id[UNTIMED_ID])
    assert {"released", "reinstated"} <= {step.kind for step in steps if step.by_user_id}
