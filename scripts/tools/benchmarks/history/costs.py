"""Measures memory, disk use and startup time of clusters that differ only in their bookings. The page cache is not dropped."""

import argparse
import asyncio
import os
import sys
import tempfile
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from statistics import median
from typing import NamedTuple

from deskraft.demo import log_progress
from deskraft.statemachine.state import State
from scripts.tools.benchmarks import cases, generated_state, paired
from scripts.tools.benchmarks.history import chain, past, serving
from scripts.tools.benchmarks.history.figure import Figure
from scripts.tools.benchmarks.history.paced import settled
from scripts.tools.benchmarks.over_http import until_ready
from scripts.tools.benchmarks.people import Requester
from scripts.tools.benchmarks.processes import ROOT, Nodes

LIVE = 50_000  # Number of live bookings, in addition to the archived ones.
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


async def run(folder: Path, chosen: argparse.Namespace) -> list[Figure]:
    """Run the selected history cases and return their metrics. Raises RuntimeError on a violation."""
    found = []
    async for figure in _figures(folder, chosen):
        if figure.name.partition(":")[0] in chosen.case:
            log_progress(f"{figure.name}: {figure.text}")
            found.append(figure)
    return found


async def _figures(folder: Path, chosen: argparse.Namespace) -> AsyncIterator[Figure]:
    files = (ROOT / "data" / "bench-past" if chosen.keep_past else folder) / str(chosen.past)
    log_progress(f"writing and indexing {chosen.past:,} past bookings")
    archive = past.written(files, chosen.past)
    past.index(files, archive)
    empty = None
    if {"growth", "coldstart"} & set(chosen.case):
        for number, commit in enumerate([*chosen.against, ""]):
            source = paired.export(commit, folder / f"source-{number}") if commit else ROOT
            empty, full = [await _start_with(folder, source, live) for live in (0, chosen.bookings)]
            seconds, memory, disk = (
                (more - less) / chosen.bookings for more, less in zip(full, empty, strict=True)
            )
            each = f"each of {chosen.bookings:,} live bookings, {commit or paired.OURS}"
            yield Figure(f"growth: memory for {each}", memory, "B", None if commit else 450)
            yield Figure(f"growth: snapshot for {each}", disk, "B")
            yield Figure(f"coldstart: for {each}", seconds * 1e6, "µs")
    if "growth" in chosen.case:
        size = sum(path.stat().st_size for path in files.glob("archive-*"))
        yield Figure("growth: disk for each past booking, with the index", size / archive.rows, "B", 250)
    without = await _start_with(folder, ROOT, LIVE) if "growth" in chosen.case else None
    async with _stopped(folder, ROOT) as nodes:
        _give(nodes, files, archive)
        start = await _start(nodes)
        if empty is not None:
            yield Figure("coldstart: without bookings", empty.seconds, "s")
            yield Figure(
                f"coldstart: more with {archive.rows:,} past and {LIVE:,} live",
                start.seconds - empty.seconds,
                "s",
                3,
            )
            yield Figure("growth: memory without bookings", empty.resident_bytes / 1e6, "MB")
        if without is not None:
            yield Figure(
                f"growth: memory with {archive.rows:,} past and {LIVE:,} live",
                start.resident_bytes / 1e6,
                "MB",
            )
            # Nearly all of this memory is quota usage of the last weeks, so it does not grow with the archive.
            more = (start.resident_bytes - without.resident_bytes) / 1e6
            yield Figure("growth: memory of the archive", more, "MB")
        if "archive" in chosen.case:
            async for figure in serving.figures(nodes, archive, chosen.seconds):
                yield figure


@asynccontextmanager
async def _stopped(folder: Path, source: Path) -> AsyncIterator[Nodes]:
    with Nodes(Path(tempfile.mkdtemp(dir=folder)), SPACES, source) as nodes:
        requester, admin = Requester(nodes.addresses[0]), await serving.log_in(nodes, "admin")
        async with asyncio.timeout(serving.WAIT_SECONDS):
            while source == ROOT:
                if (await requester.request("GET", "/api/v1/cluster", None, admin.header))[1]["version"] > 1:
                    break
                await asyncio.sleep(serving.POLL_SECONDS)
        requester.close()
        await settled(nodes)
        for number in range(len(nodes.addresses)):
            nodes.kill(number)
        async with asyncio.timeout(None) as limit:
            watch = asyncio.create_task(_end_on_trouble(nodes, limit))
            try:
                yield nodes
            finally:
                watch.cancel()
                if dead := nodes.dead():
                    raise RuntimeError(dead[0])
                if nodes.interrupted():
                    raise KeyboardInterrupt


async def _end_on_trouble(nodes: Nodes, limit: asyncio.Timeout) -> None:
    while not (nodes.dead() or nodes.interrupted()):  # noqa: ASYNC110 - of other processes
        await asyncio.sleep(1.0)
    limit.reschedule(0)


def _give(nodes: Nodes, files: Path, archive: past.Past) -> None:
    def change(state: State) -> None:
        chain.populate(state, LIVE)
        past.adopt(state, archive)
        past.add_usage(state, archive)

    chain.age(nodes.config, change)
    for node_id in nodes.config.nodes:
        past.give_files(files, generated_state.directory_of(nodes.config, node_id))
    os.sync()  # Flush the copied files now, or the journals' fsyncs would wait for them.


async def _start_with(folder: Path, source: Path, live: int) -> Start:
    async with _stopped(folder, source) as nodes:
        command = [
            sys.executable,
            chain.__file__,
            str(nodes.config.data_dir.parent / "cluster.yml"),
            str(live),
        ]
        aged = await asyncio.create_subprocess_exec(*command, env={**os.environ, "PYTHONPATH": str(source)})
        if await aged.wait():
            raise RuntimeError("that commit cannot be given bookings: take a later one")
        return await _start(nodes)


async def _start(nodes: Nodes) -> Start:
    size, began = serving.snapshot_bytes(nodes, 0), time.perf_counter()
    for number in range(len(nodes.addresses)):
        nodes.restart(number)
    for address in nodes.addresses:
        await until_ready(address, serving.WAIT_SECONDS)
    seconds = time.perf_counter() - began
    await asyncio.sleep(REST_SECONDS)
    return Start(seconds, median(nodes.resident_mb()) * 1e6, size)
