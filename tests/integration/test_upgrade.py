"""A short run of `./scripts/upgrade-drill`: nodes of the last release and of the working tree share one cluster under load."""

import gc
from pathlib import Path

import pytest

from deskraft.statemachine.versions import VERSION
from scripts.tools.release import fixtures
from scripts.tools.release.drill import Plan, run, summary


@pytest.mark.usefixtures("real_hashing")
async def test_rolling_upgrade_is_invisible_to_clients(tmp_path: Path) -> None:
    """The drill upgrades, rolls one node back, and upgrades that node again. The leader is killed in between."""
    release = fixtures.releases()[-1]
    wheel = fixtures.wheel_of(release)
    try:
        outcome = await run(Plan(operations_per_second=20.0, people=4, back=1), tmp_path, wheel)
    finally:
        gc.enable()  # The upgrade drill disables garbage collection, so enable it again.
    print("\n".join(summary(outcome)))
    assert outcome.ok, summary(outcome)
    assert len(outcome.load.calls) > 100
    has_same_rules = fixtures.facts_of(release).rules == VERSION
    assert ("n1 leads with the old program" in [step.title for step in outcome.steps]) == has_same_rules
