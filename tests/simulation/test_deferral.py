"""Tests that the product's invariants hold in a cluster with a tiny work budget per log entry."""

import pytest

from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.world import World


def run(seed):
    settings = Settings(
        fault_seconds=8.0,
        calm_seconds=12.0,
        operation_every_seconds=0.5,
        product_every_seconds=0.02,
        defers=True,
    )
    world = World(seed, settings)
    world.run()
    return world


def defers_a_change(world):
    operations = [act.operation for act in world.product.acts if act.operation.outcome.ok]
    reviews = [each.command.consent.review for each in operations if each.kind in ("seat", "space")]
    return any(review and review.count for review in reviews)


@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(seed, marks=pytest.mark.nightly) for seed in range(1, 10))]
)
def test_space_change_applied_in_background_reaches_every_booking_under_faults(seed):
    """Each simulation checks its own invariants. A run in which no space change is deferred tests nothing, so up to six seeds are tried."""
    assert any(defers_a_change(run(each)) for each in range(seed, 60, 10))
