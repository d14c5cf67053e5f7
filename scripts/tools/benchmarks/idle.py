"""The case `idle`: the CPU that three nodes use while nobody asks them anything."""

from __future__ import annotations

import time
from pathlib import Path

from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.processes import Nodes

SETTLE_SECONDS = 4.0  # for the first snapshot, and what a new leader proposes


def run(folder: Path, seconds: float) -> float:
    """Percent of one core for each node, the mean of the leader and two followers."""
    with Nodes(folder, cases.SPACES) as nodes:
        time.sleep(SETTLE_SECONDS)
        before = nodes.cpu_seconds()
        time.sleep(seconds)
        return 100 * (nodes.cpu_seconds() - before) / seconds / len(nodes.addresses)
