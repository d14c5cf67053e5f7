"""Fault in which a majority loses its disks at once. No new cluster may bootstrap while a member still has the old data."""

import asyncio
import shutil
import time
from pathlib import Path

from scripts.tools.chaos.faults.nemesis import READY_SECONDS, Nemesis, ensure_running
from scripts.tools.chaos.faults.testbed import FaultSetupError

POLL_SECONDS = 0.1


async def lose_majority(nemesis: Nemesis, seconds: float) -> None:
    """Kill all members and restart them, a majority but not all with empty data directories. Check that no leader emerges, then
    restore the data.
    """
    nodes = list(nemesis.cluster)
    nemesis.rng.shuffle(nodes)
    lost = nodes[: nemesis.rng.randint(len(nodes) // 2 + 1, len(nodes) - 1)]
    with nemesis.injecting("disks-lost", *(node.id for node in nodes)):
        for node in nodes:
            node.kill()
        for node in lost:
            await asyncio.to_thread(_move, node.data_dir, _aside(node.data_dir))
        try:
            for node in nodes:
                node.start()
            await _nobody_serves(nemesis, seconds)
        finally:
            for node in nodes:
                node.kill()
            for node in lost:
                await asyncio.to_thread(_put_back, node.data_dir)
            await ensure_running(nemesis, nodes)


async def _nobody_serves(nemesis: Nemesis, seconds: float) -> None:
    """Check for `seconds` that no node has a leader. The time counts from when every node responds or has exited."""

    async def have_started() -> bool:
        statuses = await nemesis.cluster.statuses()
        return all(node.id in statuses or not node.alive for node in nemesis.cluster)

    try:
        await nemesis.cluster.wait_until(have_started, READY_SECONDS, "the nodes do not respond")
    except TimeoutError as error:
        raise FaultSetupError(str(error)) from error
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for node_id, seen in (await nemesis.cluster.statuses()).items():
            if seen.leader_id is not None:
                nemesis.verdict.safety.append(
                    f"{node_id} follows {seen.leader_id} in a cluster that began beside data"
                )
                return
        await asyncio.sleep(POLL_SECONDS)


def _aside(folder: Path) -> Path:
    return folder.with_name(f"{folder.name} aside")


def _move(source: Path, target: Path) -> None:
    """Move the contents of `source` into `target`. The folder itself stays, because it may be a mount point."""
    target.mkdir(exist_ok=True)
    for path in list(source.iterdir()):
        shutil.move(path, target / path.name)


def _put_back(folder: Path) -> None:
    for path in list(folder.iterdir()):
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()
    _move(_aside(folder), folder)
    _aside(folder).rmdir()
