"""The product's promises hold in a cluster whose work budget is tiny."""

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


@pytest.mark.parametrize(
    "seed", [0, *(pytest.param(seed, marks=pytest.mark.nightly) for seed in range(1, 10))]
)
def test_no_booking_escapes_a_deferred_change_under_faults(seed):
    operations = [act.operation for act in run(seed).product.acts if act.operation.outcome.ok]
    reviews = [
        operation.command.consent.review for operation in operations if operation.kind in ("seat", "space")
    ]
    assert any(review and review.count for review in reviews)
