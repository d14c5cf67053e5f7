"""The case `idle`: the CPU that three nodes use while nobody asks them anything."""

from __future__ import annotations

import time
from pathlib import Path

from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.processes import Nodes

SETTLE_SECONDS = 4.0  # for the first snapshot, and what a new leader proposes


def run(folder: Path, seconds: float) -> list[float]:
    """Percent of one core for each node, the busiest first: that is the leader."""
    with Nodes(folder, cases.SPACES) as nodes:
        time.sleep(SETTLE_SECONDS)
        before = nodes.cpu_seconds_of_each()
        time.sleep(seconds)
        pairs = zip(before, nodes.cpu_seconds_of_each(), strict=True)
        return sorted((100 * (now - then) / seconds for then, now in pairs), reverse=True)
