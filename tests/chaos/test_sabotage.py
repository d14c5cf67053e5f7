"""Chaos runs against nodes with planted defects. Each defect must cause the violation that is expected for it."""

import asyncio
import re
import sys
from pathlib import Path
from typing import NamedTuple

import pytest

from scripts.tools.chaos.runner import Plan, line, run
from scripts.tools.chaos.sabotage import DEFECTS
from scripts.tools.cluster import cluster
from scripts.tools.seeds import seed_of_run

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(400)]


class Trap(NamedTuple):
    """The faults that expose a planted defect, and a pattern for the violation that the checker then reports."""

    faults: tuple[str, ...]
    output: str
    least_faults: int = 3


TRAPS = {
    "unsynced-journal": Trap(("kill-all",), "There is no place for"),
    "stale-read": Trap(("isolate", "one-way"), "There is no place for"),
    # This defect shows only when an idempotency key is reused. Retries after a lost response happen by chance, but every run
    # resends its keys at the end.
    "lost-keys": Trap(("kill-leader", "drop-clients"), "was answered 201, and now 4"),
    "leak": Trap(("transfer",), "MiB, [0-9]+ are needed after a restart"),
    "trickling-sink": Trap(("transfer",), "webhook: never received"),
    "unlimited-guesses": Trap(("log-in-burst",), "passwords of one login were verified"),
    "patient-server": Trap(("slow-readers",), "has not disconnected them"),
    "blocking-log": Trap(("stalled-log",), "did not answer while its log was not read", least_faults=1),
    "shared-look-ups": Trap(("dead-name",), "healthy nodes: only", least_faults=1),
    "unavailable-reads": Trap(("hand-over",), "healthy nodes: only .* look: 503 unavailable"),
}


@pytest.mark.parametrize("defect", sorted(DEFECTS))
def test_planted_defect_fails_chaos_run(defect: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The checker detects nodes that lack a safeguard, using only what their clients observed."""
    monkeypatch.setattr(
        cluster, "NODE_COMMAND", (sys.executable, "-m", "scripts.tools.chaos.sabotage", defect, "node")
    )
    trap = TRAPS[defect]
    plan = Plan(
        seconds=12.0,
        faults=trap.faults,
        seed=seed_of_run(),
        every_seconds=5.0,
        overlapping=False,
        least_faults=trap.least_faults,
        operations_per_second=150.0,
        catch_up_seconds=2.0,  # Lost data never arrives, so waiting longer would not help.
    )
    outcome = asyncio.run(run(plan, tmp_path))
    print(line(outcome))
    text = "\n".join(outcome.verdict.violations)
    print("\n".join(violation[:400] for violation in outcome.verdict.violations[:40]))
    assert re.search(trap.output, text), "the checker missed the defect"
