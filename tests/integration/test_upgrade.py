"""The short form of `./scripts/upgrade-drill`: members of the last release and of the tree in one cluster, while people work on it."""

from __future__ import annotations

import gc
from pathlib import Path

import pytest

from scripts.tools.release import kept
from scripts.tools.release.drill import Plan, run, summary
from scripts.tools.release.wheel import build


@pytest.mark.usefixtures("real_hashing")
async def test_nobody_notices_an_upgrade(tmp_path: Path) -> None:
    """There, back on one member, and there again; the leader dies in between."""
    known = kept.releases()
    wheel = kept.wheel_of(known[-1]) if known else build(tmp_path)
    try:
        outcome = await run(Plan(operations_per_second=20.0, people=4, back=1), tmp_path, wheel)
    finally:
        gc.enable()  # the drill turns it off
    print("\n".join(summary(outcome)))
    assert outcome.ok, summary(outcome)
    assert len(outcome.calls) > 100
