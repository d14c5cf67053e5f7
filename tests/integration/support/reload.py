"""Shared helpers for the tests of reload."""

from __future__ import annotations

import signal
from os import kill

from scripts.tools.cluster.cluster import (
    LEADER_SECONDS,
    ProcessCluster,
)

NEW = "another line of the secret file, long enough"


async def reloaded_by_signal(cluster: ProcessCluster, changed: str) -> None:
    """Send SIGHUP to every node, and wait until each logs that it has reloaded the setting `changed`."""
    before = {node.id: node.log.read_text(encoding="utf-8").count("event=reloaded") for node in cluster}
    for node in cluster:
        kill(node.pid, signal.SIGHUP)

    async def is_reported() -> bool:
        texts = {node.id: node.log.read_text(encoding="utf-8") for node in cluster}
        return all(text.count("event=reloaded") > before[node_id] for node_id, text in texts.items())

    await cluster.wait_until(is_reported, LEADER_SECONDS, "not every node reads its files again")
    for node in cluster:
        (last,) = [line for line in node.last_run() if "event=reloaded" in line][-1:]
        assert f"changed={changed} " in last, last
