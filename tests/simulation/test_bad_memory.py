"""Snapshots spread a corrupt row in the simulator, and no healthy member stops for it."""

import pytest

from deskraft.node.storage import copy_marks
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.world import World

SETTINGS = Settings(
    faults=("stuck_bit", "install", "crash", "transfer"), fault_seconds=10.0, calm_seconds=8.0
)
SEEDS = range(60)  # About one seed in eight copies the row.


def has_resolved_tie(seed: int) -> bool:
    world = World(seed, SETTINGS)
    world.run()
    memory = world.bad_memory
    return memory.copies > 0 and memory.replaced_in_ties > 1 and not memory.spoiled


def test_operator_resolves_tie_between_copied_row_and_healthy_member():
    assert any(map(has_resolved_tie, SEEDS))


def test_healthy_member_is_stopped_if_copies_count_as_witnesses(monkeypatch):
    monkeypatch.setattr(copy_marks, "sources", lambda _disk: ())
    with pytest.raises(ViolationError, match="differs from a majority's"):
        any(map(has_resolved_tie, SEEDS))
