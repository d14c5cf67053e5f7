"""Shared helpers for the tests of archive."""

from __future__ import annotations

from scripts.tools.chaos.faults.archive import archive_metrics
from scripts.tools.cluster.cluster import (
    NodeProcess,
    ProcessCluster,
)

WAIT_SECONDS = 60.0


async def metric_reaches(cluster: ProcessCluster, node: NodeProcess, name: str, value: int) -> None:
    async def reached() -> bool:
        return (await archive_metrics(cluster, node)).get(name) == value

    await cluster.wait_until(reached, WAIT_SECONDS, f"{name} of {node.id} is not {value}")
