"""Members of two programs in one simulated cluster, among all the other faults."""

from __future__ import annotations

import pytest

from scripts.tools.seeds import seed_of_run
from scripts.tools.simulator.world import Settings, World

FRESH = 20  # of each night


@pytest.mark.parametrize(
    "number",
    [0, *(pytest.param(number, marks=pytest.mark.nightly) for number in range(1, FRESH + 2))],
)
def test_a_cluster_is_upgraded_while_everything_else_goes_wrong(number: int) -> None:
    """The world itself checks that nothing is lost, that members agree, and that the version has risen in the end."""
    World(seed_of_run() + number, Settings(upgrades=True, fault_seconds=30.0 if number else 15.0)).run()


@pytest.mark.nightly
def test_a_member_that_never_came_is_removed_so_that_the_version_rises() -> None:
    World(1557272680, Settings(upgrades=True)).run()
