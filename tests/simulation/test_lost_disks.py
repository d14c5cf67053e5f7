"""Simulations that end with lost disks: nodes wait, stop or serve, but never bootstrap a new cluster while a peer has data."""

import pytest

from scripts.tools.simulator.world import Settings, World


@pytest.mark.parametrize("members", [3, pytest.param(5, marks=pytest.mark.nightly)])
@pytest.mark.parametrize("seed", range(4))
def test_invariants_hold_after_losing_any_number_of_disks(seed: int, members: int) -> None:
    """The simulation checks the outcome itself. Its trace lists the surviving disks and the expected result."""
    settings = Settings(
        members=members, faults=("crash", "isolate", "replace"), fault_seconds=10.0, loses_disks=True
    )
    world = World(seed, settings)
    world.run()
    assert world.faults.kinds["lost_disks"] > 0
    assert any("is expected" in line for _, line in world.trace.lines)
