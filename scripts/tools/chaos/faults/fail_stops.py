"""Checks for members that are expected to fail-stop.

A disk failure or damaged files must stop a member with exit code 1 and one line that gives the reason
(docs/reference/messages.md, "Messages"). Anything else is a violation: another exit code, another message, or a member that
serves untrusted data.
"""

import contextlib
import re

from scripts.tools.chaos.faults.nemesis import READY_SECONDS, Nemesis, ensure_running
from scripts.tools.cluster.cluster import NodeProcess

FAILED = 1  # The exit code of a member that fail-stops.
LINE = "deskraft node: "


def check_end(nemesis: Nemesis, node: NodeProcess, kind: str, expected: re.Pattern[str]) -> None:
    """Record a violation unless the member exited with code 1 and logged exactly one exit message, which matches `expected`."""
    lines = [line for line in node.last_run() if line.startswith(LINE)]
    if node.exit_status != FAILED or len(lines) != 1 or not expected.search(lines[0]):
        nemesis.verdict.behaviour.append(
            f"{kind}: {node.id} ended with status {node.exit_status} and {len(lines)} exit messages, not as expected: {node.tail(8)}"
        )


async def watch_for_the_end(node: NodeProcess, seconds: float) -> None:
    """Wait for the member to exit, for at most `seconds`."""
    with contextlib.suppress(TimeoutError):
        await node.wait_for_exit(seconds)


async def bring_back(nemesis: Nemesis, node: NodeProcess, kind: str, expected: re.Pattern[str]) -> None:
    """Wait until the member serves again after a fault is repaired. If it has exited or exits now, check its exit and restart it."""
    with contextlib.suppress(RuntimeError):  # Raised if the member exits during the wait.
        if node.alive:
            await nemesis.cluster.wait_until_ready([node], READY_SECONDS)
            return
    check_end(nemesis, node, kind, expected)
    await ensure_running(nemesis, [node])
