"""Archive files of a killed member are damaged or deleted. It has to start, and to repair them without an operator."""

from __future__ import annotations

import os
import random
import re
from collections.abc import Callable
from pathlib import Path

import aiohttp

from deskraft.node.archive.index import remove
from deskraft.node.archive.indexer import INDEX_NAME
from scripts.tools.chaos.faults.damage import flip
from scripts.tools.chaos.faults.field import READY_SECONDS, Field, again
from scripts.tools.chaos.faults.operators import request_snapshot
from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster

PAGE_BYTES = 4096  # of SQLite
_METRIC = re.compile(r"^deskraft_archive_(\w+) (\d+)$", re.MULTILINE)


async def archive_metrics(cluster: ProcessCluster, node: NodeProcess) -> dict[str, int]:
    """By their names after `deskraft_archive_`; empty when the member does not answer."""
    try:
        async with cluster.session.get(f"{node.url}/metrics") as answer:
            return {name: int(value) for name, value in _METRIC.findall(await answer.text())}
    except (aiohttp.ClientError, TimeoutError):
        return {}


def damage_segment(path: Path, rng: random.Random) -> str:
    """Flip a bit, cut the file or delete it; what was done."""
    way, size = rng.choice(("flipped", "cut", "deleted")), path.stat().st_size
    if way == "flipped":
        flip(path, rng.randrange(size // 2, size), rng)
    elif way == "cut":
        os.truncate(path, rng.randrange(size))
    else:
        path.unlink()
    return f"{path.name} {way}"


def damage_index(path: Path, rng: random.Random) -> str:
    """Only in ways that SQLite notices: its pages have no checksums."""
    way, size = rng.choice(("overwritten", "cut", "deleted")), path.stat().st_size
    if way == "overwritten":
        remove(path)
        path.write_bytes(rng.randbytes(size))
    elif way == "cut":
        os.truncate(path, rng.randrange(0, size or 1, PAGE_BYTES))
    else:
        path.unlink()  # its write-ahead log stays behind
    return f"{path.name} {way}"


def _content(path: Path) -> bytes | None:
    return path.read_bytes() if path.exists() else None


async def damaged_archive(at: Field, _seconds: float) -> None:
    """A segment is fetched from another member. Does not strike before the first one is written."""
    node = at.victim()
    await request_snapshot(at, node)
    files = sorted(node.data_dir.glob("archive-*.arc"))
    if not (files and at.up(node.id)):
        return
    with at.striking("damaged-archive", node.id):
        node.kill()
        path = at.rng.choice(files)
        done = damage_segment(path, at.rng)
        if path != files[-1]:  # the background check takes minutes to get there; indexing reads it at once
            remove(node.data_dir / INDEX_NAME)
        damaged = _content(path)
        await _repairs(at, node, done, lambda: _content(path) != damaged)


async def damaged_index(at: Field, _seconds: float) -> None:
    """The index is built anew. Does not strike before there is one."""
    node = at.victim()
    path = node.data_dir / INDEX_NAME
    if not path.exists():
        return
    with at.striking("damaged-index", node.id):
        node.kill()
        await _repairs(at, node, damage_index(path, at.rng), path.exists)


async def _repairs(at: Field, node: NodeProcess, done: str, is_replaced: Callable[[], bool]) -> None:
    async def is_repaired() -> bool:
        seen = await archive_metrics(at.cluster, node)
        return seen.get("damaged_segments") == 0 and seen["indexed_rows"] >= seen["rows"] and is_replaced()

    await again(at, [node])
    await at.cluster.wait_until(is_repaired, READY_SECONDS, f"{node.id} has not repaired it ({done})")
