"""Benchmark `growth`: memory, disk use and start-up time of clusters that differ only in their bookings.

The page cache is not dropped.
"""

import asyncio
import os
import tempfile
import time
from argparse import Namespace
from pathlib import Path
from statistics import median
from typing import NamedTuple

from deskraft.demo import log_progress
from deskraft.node.config.cluster_file import load_config
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import VERSION
from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.history import chain, past
from scripts.tools.chaos.checker import resident_bytes
from scripts.tools.cluster.cluster import running_cluster

LIVE = 50_000  # Number of live bookings, in addition to the archived ones.
START_SECONDS = 900.0
REST_SECONDS = 2.0  # Delay before measuring memory, so that the archive index is open.
SPACES = [
    {**cases.space(name, 0), "opens": "08:00", "closes": "22:00", "seats": chain.SEAT_IDS}
    for name in chain.SPACE_IDS
]


class Start(NamedTuple):
    """Cost of starting three nodes at once. The byte counts are per node."""

    seconds: float
    resident_bytes: float
    snapshot_bytes: int


async def run(folder: Path, chosen: Namespace) -> dict[str, float]:
    """Compare clusters without bookings, with `--bookings` live ones, and with `--past` archived ones."""
    log_progress(f"writing and indexing {chosen.past:,} past bookings")
    files = folder / "past"
    archive = past.written(files, chosen.past)
    past.index(files, archive)
    archive_bytes = sum(path.stat().st_size for path in files.glob("archive-*"))
    empty = await _start_with(folder, 0)
    full = await _start_with(folder, chosen.bookings)
    without_archive = await _start_with(folder, LIVE)
    with_archive = await _start_with(folder, LIVE, archive)
    return {
        "growth.empty.memory": empty.resident_bytes / 1e6,
        "growth.empty.start": empty.seconds,
        "growth.live.memory": (full.resident_bytes - empty.resident_bytes) / chosen.bookings,
        "growth.live.snapshot": (full.snapshot_bytes - empty.snapshot_bytes) / chosen.bookings,
        "growth.live.start": (full.seconds - empty.seconds) * 1e6 / chosen.bookings,
        "growth.past.disk": archive_bytes / archive.rows,
        # Nearly all of this memory is quota usage of the last weeks, so it does not grow with the archive.
        "growth.past.memory": (with_archive.resident_bytes - without_archive.resident_bytes) / 1e6,
    }


async def _start_with(folder: Path, live: int, archive: past.Past | None = None) -> Start:
    """Give the nodes of a new cluster these bookings while they are stopped, and measure their next start."""

    def change(state: State) -> None:
        chain.populate(state, live)
        if archive is not None:
            past.adopt(state, archive)
            past.add_usage(state, archive)

    log_progress(f"starting with {live:,} live bookings")
    async with running_cluster(Path(tempfile.mkdtemp(dir=folder)), spaces=SPACES) as nodes:
        await nodes.wait_for_version(VERSION)
        await nodes.wait_until_equal()
        nodes.kill_all()
        chain.age(load_config(nodes.folder / "cluster.yml"), change)
        if archive is not None:
            for node in nodes:
                past.give_files(folder / "past", node.data_dir)
        os.sync()  # Flush the new files now, or the journals' fsyncs would wait for them.
        snapshot_bytes = max(nodes["n1"].data_dir.glob("snapshot-*")).stat().st_size
        began = time.perf_counter()
        for node in nodes:
            node.start()
        await nodes.wait_until_ready(nodes, START_SECONDS)
        seconds = time.perf_counter() - began
        await asyncio.sleep(REST_SECONDS)
        return Start(seconds, median(map(resident_bytes, nodes)), snapshot_bytes)
