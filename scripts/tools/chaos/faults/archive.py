"""Faults that damage or delete a killed member's archive files. The member must restart and repair them without an operator."""

import os
import random
import re
from collections.abc import Callable
from pathlib import Path

import aiohttp

from deskraft.node.archive.index import remove
from deskraft.node.archive.indexer import INDEX_NAME
from scripts.tools.chaos.faults.damage import flip
from scripts.tools.chaos.faults.nemesis import READY_SECONDS, Nemesis, ensure_running
from scripts.tools.chaos.faults.operators import request_snapshot
from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster

PAGE_BYTES = 4096  # SQLite's page size.
_METRIC = re.compile(r"^deskraft_archive_(\w+) (\d+)$", re.MULTILINE)


async def archive_metrics(cluster: ProcessCluster, node: NodeProcess) -> dict[str, int]:
    """Return the member's `deskraft_archive_*` metrics without that prefix, or an empty dict if it does not respond."""
    try:
        async with cluster.session.get(f"{node.url}/metrics") as answer:
            return {name: int(value) for name, value in _METRIC.findall(await answer.text())}
    except aiohttp.ClientError, TimeoutError:
        return {}


def damage_segment(path: Path, rng: random.Random) -> str:
    """Flip a bit in, truncate or delete an archive segment, and return a description of the damage."""
    way, size = rng.choice(("flipped", "cut", "deleted")), path.stat().st_size
    if way == "flipped":
        flip(path, rng.randrange(size // 2, size), rng)
    elif way == "cut":
        os.truncate(path, rng.randrange(size))
    else:
        path.unlink()
    return f"{path.name} {way}"


def damage_index(path: Path, rng: random.Random) -> str:
    """Overwrite, truncate or delete the index, and describe the damage. SQLite pages have no checksums, so bit flips would go undetected."""
    way, size = rng.choice(("overwritten", "cut", "deleted")), path.stat().st_size
    if way == "overwritten":
        remove(path)
        path.write_bytes(rng.randbytes(size))
    elif way == "cut":
        os.truncate(path, rng.randrange(0, size or 1, PAGE_BYTES))
    else:
        path.unlink()  # The index's write-ahead log is left in place.
    return f"{path.name} {way}"


def _content(path: Path) -> bytes | None:
    return path.read_bytes() if path.exists() else None


async def damaged_archive(nemesis: Nemesis, _seconds: float) -> None:
    """Damage an archive segment, which the member must fetch again from a peer. Do nothing if no segment exists yet."""
    node = nemesis.victim()
    await request_snapshot(nemesis, node)
    files = sorted(node.data_dir.glob("archive-*.arc"))
    if not (files and nemesis.up(node.id)):
        return
    with nemesis.injecting("damaged-archive", node.id):
        node.kill()
        path = nemesis.rng.choice(files)
        done = damage_segment(path, nemesis.rng)
        # The background check would take minutes to reach an older segment, so force reindexing, which reads it at once.
        if path != files[-1]:
            remove(node.data_dir / INDEX_NAME)
        damaged = _content(path)
        await _repairs(nemesis, node, done, lambda: _content(path) != damaged)


async def damaged_index(nemesis: Nemesis, _seconds: float) -> None:
    """Damage the archive index, which the member must rebuild. Do nothing if no index exists yet."""
    node = nemesis.victim()
    path = node.data_dir / INDEX_NAME
    if not path.exists():
        return
    with nemesis.injecting("damaged-index", node.id):
        node.kill()
        await _repairs(nemesis, node, damage_index(path, nemesis.rng), path.exists)


async def _repairs(nemesis: Nemesis, node: NodeProcess, done: str, is_replaced: Callable[[], bool]) -> None:
    async def is_repaired() -> bool:
        seen = await archive_metrics(nemesis.cluster, node)
        return seen.get("damaged_segments") == 0 and seen["indexed_rows"] >= seen["rows"] and is_replaced()

    await ensure_running(nemesis, [node])
    await nemesis.cluster.wait_until(is_repaired, READY_SECONDS, f"{node.id} has not repaired it ({done})")
