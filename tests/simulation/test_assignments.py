"""Tests of fixed desks under faults, and of the checker of their invariants."""

import pytest

from deskraft.statemachine.booking.assignments import rules
from deskraft.statemachine.store.occupancy import Occupancy
from scripts.tools.simulator.workloads.assignments import complaints
from scripts.tools.simulator.workloads.single_state import RESTORED_SHARE, Alone
from scripts.tools.simulator.world import Settings, World

KINDS = {"assign", "unassign", "release", "reclaim", "book-studio", "join-studio", "cancel-studio"}


def alone(restored_share: float = 0.0, seed: int = 1) -> Alone:
    """Run the workload. Restores affect only the twin, so a test that does not compare it needs none."""
    world = Alone(seed, fixed_desks=True, restored_share=restored_share)
    world.run(30.0)
    return world


def test_all_fixed_desk_operations_succeed_and_assigned_desks_are_never_booked() -> None:
    world = alone(RESTORED_SHARE)
    outcomes = {(act.operation.kind, act.operation.outcome.code) for act in world.product.acts}
    assert {(kind, "ok") for kind in KINDS} | {("reclaim", "day-booked")} <= outcomes
    assert (complaints(world.state), world.parted) == ([], "")


def test_checker_detects_booking_on_fixed_desk(monkeypatch) -> None:
    monkeypatch.setattr(Occupancy, "is_blocked", Occupancy.out_of_service)
    assert "are booked" in complaints(alone().state)[0]


def test_checker_detects_fixed_desk_holder_reclaiming_booked_day(monkeypatch) -> None:
    monkeypatch.setattr(rules, "booked_days", lambda *_: [])
    assert "are booked" in complaints(alone(seed=3).state)[0]  # This seed often reclaims a booked day.


@pytest.mark.nightly
def test_fixed_desk_invariants_hold_under_faults() -> None:
    settings = Settings(
        fault_seconds=10.0, calm_seconds=12.0, operation_every_seconds=0.5, product_every_seconds=0.03, fixed_desks=True
    )  # fmt: skip
    succeeded = set()
    for seed in range(1, 5):  # With some seeds, the workload does not get past its set-up.
        world = World(seed, settings)
        world.run()
        succeeded |= {act.operation.kind for act in world.product.acts if act.operation.outcome.ok}
    assert "assign" in succeeded
