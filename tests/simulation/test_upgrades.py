"""Simulations of a cluster with nodes of two releases, combined with all other faults."""

import pytest

from deskraft.statemachine.accounts.users.model import AccountStatus
from deskraft.statemachine.imports.model import NewPerson
from scripts.tools.seeds import seed_of_run
from scripts.tools.simulator.nemesis.upgrades import NEWS
from scripts.tools.simulator.world import Settings, World

FRESH = 20  # The number of new seeds per nightly run.


@pytest.mark.parametrize(
    "number",
    [0, *(pytest.param(number, marks=pytest.mark.nightly) for number in range(1, FRESH + 2))],
)
def test_rolling_upgrade_completes_under_faults(number: int) -> None:
    """The simulation itself checks that no data is lost, that the nodes' states match, and that the rules version finally rises."""
    World(seed_of_run() + number, Settings(upgrades=True, fault_seconds=30.0 if number else 15.0)).run()


@pytest.mark.nightly
def test_node_that_never_joined_is_removed_so_rules_version_can_be_raised() -> None:
    World(1557272680, Settings(upgrades=True)).run()


@pytest.mark.parametrize("record", [AccountStatus, NewPerson])
def test_fields_that_the_simulator_treats_as_new_come_last(record):
    """Otherwise the old format would shift the later fields, which no real release does."""
    is_new = [f"{record.__name__}.{name}" in NEWS for name in record.__struct_fields__]
    assert is_new[-1] and is_new == sorted(is_new)
