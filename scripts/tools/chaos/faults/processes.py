"""Process faults: kill, pause, restart."""

import asyncio
import contextlib
import os

from scripts.tools.chaos.faults.nemesis import Nemesis, ensure_running
from scripts.tools.cluster.cluster import NodeProcess


async def _kill(nemesis: Nemesis, nodes: list[NodeProcess], kind: str, seconds: float) -> None:
    with nemesis.injecting(kind, *(node.id for node in nodes)):
        # Signal all nodes before waiting for any, so that none can react to another's death.
        for node in nodes:
            # The node may have just exited on its own, which the status poller reports.
            with contextlib.suppress(ProcessLookupError):
                os.kill(node.pid, 9)
        for node in nodes:
            node.kill()
        try:
            await asyncio.sleep(seconds)
        finally:
            await ensure_running(nemesis, nodes)


async def kill(nemesis: Nemesis, seconds: float) -> None:
    """SIGKILL the leader or a follower, and restart it after `seconds`."""
    await _kill(nemesis, [nemesis.victim()], "kill", seconds)


async def kill_leader(nemesis: Nemesis, seconds: float) -> None:
    """SIGKILL the current leader, and restart it after `seconds`."""
    await _kill(nemesis, [nemesis.victim(leader=True)], "kill-leader", seconds)


async def kill_majority(nemesis: Nemesis, seconds: float) -> None:
    """SIGKILL a majority of the members at once, then restart them."""
    nodes = list(nemesis.cluster)
    nemesis.rng.shuffle(nodes)
    await _kill(nemesis, nodes[: len(nodes) // 2 + 1], "kill-majority", min(seconds, 2.0))


async def kill_all(nemesis: Nemesis, seconds: float) -> None:
    """SIGKILL all members at once, then restart them."""
    await _kill(nemesis, list(nemesis.cluster), "kill-all", min(seconds, 1.0))


async def pause(nemesis: Nemesis, seconds: float) -> None:
    """Freeze a member with SIGSTOP, leaving its connections open but silent, and resume it with SIGCONT after `seconds`."""
    node = nemesis.victim()
    with nemesis.injecting("pause", node.id):
        node.pause()
        try:
            await asyncio.sleep(seconds)
        finally:
            node.resume()


async def rolling(nemesis: Nemesis, _seconds: float) -> None:
    """Restart the members one at a time with SIGTERM, as a rolling upgrade does."""
    for node in list(nemesis.cluster):
        with nemesis.injecting("rolling", node.id):
            try:
                await node.terminate()
            finally:
                await ensure_running(nemesis, [node])


async def transfer(nemesis: Nemesis, _seconds: float) -> None:
    """Send SIGTERM to the leader, which makes it transfer leadership, then restart it."""
    node = nemesis.victim(leader=True)
    with nemesis.injecting("transfer", node.id):
        try:
            await node.terminate()
        finally:
            await ensure_running(nemesis, [node])
