"""Worlds that end with lost disks: members wait, stop or serve, and never begin anew beside data."""

from __future__ import annotations

import pytest

from scripts.tools.members.harness import real_clock_afterwards
from scripts.tools.simulator.world import Settings, World

__all__ = ["real_clock_afterwards"]


@pytest.mark.parametrize("members", [3, pytest.param(5, marks=pytest.mark.nightly)])
@pytest.mark.parametrize("seed", range(4))
def test_any_number_of_disks_is_lost(seed: int, members: int) -> None:
    """The verdict is the world's; its trace says what was left, and what had to come of it."""
    settings = Settings(
        members=members, faults=("crash", "isolate", "replace"), fault_seconds=10.0, loses_disks=True
    )
    world = World(seed, settings)
    world.run()
    assert world.faults.kinds["lost_disks"] > 0
    assert any("is expected" in line for _, line in world.trace.lines)
