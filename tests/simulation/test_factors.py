"""Simulations of users with two-factor authentication."""

import pytest

from deskraft.statemachine.accounts.factors import checks as factor_checks
from scripts.tools.model.snapshot_roundtrip import differences
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.workloads.single_state import Alone
from scripts.tools.simulator.world import World


@pytest.mark.parametrize("broken", [False, True])
def test_checker_reports_reused_second_factor_only_when_bug_is_injected(
    broken: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    if broken:
        monkeypatch.setattr(factor_checks, "is_valid", lambda *_: True)
    alone = Alone(1, second_factors=True)
    alone.run(10.0)
    assert (alone.parted, differences(alone.state)) == ("", [])
    assert bool(alone.product.complaints(alone.state)) == broken


def test_checker_detects_unenforced_second_factor_policy(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(factor_checks, "must_enrol", lambda *_: False)
    alone = Alone(1, second_factors=True, front_desk=True)
    alone.run(10.0)
    assert any("without a factor" in each for each in alone.product.complaints(alone.state))


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(3))
def test_second_factor_invariants_hold_under_faults(seed: int) -> None:
    settings = Settings(
        fault_seconds=15.0,
        calm_seconds=12.0,
        operation_every_seconds=0.5,
        product_every_seconds=0.03,
        second_factors=True,
    )
    world = World(seed, settings)
    world.run()
    assert world.product is not None
    assert any(act.operation.kind == "step-up" for act in world.product.acts)
