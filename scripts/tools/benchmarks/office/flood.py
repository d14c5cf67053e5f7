"""Benchmark `flood`: the 1,000-seat office workload at a fixed rate, while one caller floods the leader with expensive reads."""

import asyncio
from argparse import Namespace
from collections import Counter
from collections.abc import Iterator
from datetime import timedelta
from itertools import count
from pathlib import Path

from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.load import Load
from scripts.tools.benchmarks.office.workload import DAYS, STEADY_PER_SECOND, Administrator, Office, space
from scripts.tools.benchmarks.people import USERS, Requester, compose
from scripts.tools.cluster.cluster import running_cluster

SEATS = 1_000
SPACE_ID = space(SEATS)["id"]
PARALLEL = 100
WARM_UP_SECONDS = 1.0
PROBE_SECONDS = 0.005
UNCACHED_DAYS = 300  # The flood asks for more different days than a node caches.


def _paths(world: cases.World) -> Iterator[str]:
    """Yield the most expensive reads in turn."""
    for number in count():
        day = (world.first_day + timedelta(days=number % UNCACHED_DAYS)).date()
        yield f"/api/v1/spaces/{SPACE_ID}/now"
        yield f"/api/v1/spaces/{SPACE_ID}/availability?date={day}"
        yield f"/api/v1/spaces/{SPACE_ID}/people?date={world.hq_dates[number % DAYS]}"
        yield f"/api/v1/spaces/{SPACE_ID}/day?date={world.hq_dates[number % DAYS]}"


async def _flood(
    address: tuple[str, int], header: bytes, paths: Iterator[str], statuses: Counter[int]
) -> None:
    """Send one read after another. HEAD runs the handler of GET, and spares the generator the large bodies."""
    reader, writer = await asyncio.open_connection(*address)
    try:
        for path in paths:
            writer.write(compose("HEAD", path, b"", header))
            statuses[int((await reader.readuntil(b"\r\n\r\n"))[9:12])] += 1
    finally:
        writer.close()


def loop_cpu_ms(pid: int) -> float:
    """Return the CPU time of a process's main thread."""
    return int(Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1e6


async def probe(address: tuple[str, int], pid: int, gaps_ms: list[float]) -> None:
    """Record the CPU time that the node's event loop uses between two answers to `/livez`."""
    requester, before_ms = Requester(address), loop_cpu_ms(pid)
    try:
        while True:
            await requester.raw(compose("GET", "/livez", b"", b""))
            now_ms = loop_cpu_ms(pid)
            gaps_ms.append(now_ms - before_ms)
            before_ms = now_ms
            await asyncio.sleep(PROBE_SECONDS)
    finally:
        requester.close()


async def run(folder: Path, chosen: Namespace) -> dict[str, float]:
    """Run the flood benchmark. The flooding caller is an administrator, who may use every route."""
    async with running_cluster(folder, spaces=[space(SEATS)]) as nodes:
        world, admin = await common.world_on(nodes), Administrator(nodes)
        await admin.furnish(world, SEATS)
        leader, term = await nodes.wait_for_leader(), await admin.term()
        address, script, paths = leader.address, Office(world, SEATS), _paths(world)
        statuses, gaps_ms = Counter[int](), list[float]()
        tasks = [asyncio.create_task(probe(address, leader.pid, gaps_ms))]
        tasks += [
            asyncio.create_task(_flood(address, admin.header, paths, statuses)) for _ in range(PARALLEL)
        ]
        script.may_fail = True  # A stalled node or an election must show in the figures, not end the run.
        load = Load(nodes.addresses, USERS, script, per_second=STEADY_PER_SECOND)
        try:
            tally = await load.run(WARM_UP_SECONDS, chosen.seconds)
            for task in tasks:
                if task.done():
                    await task  # Re-raise the exception that ended the task.
        finally:
            for task in tasks:
                task.cancel()
        unexpected = [f"a read of the flood got {status}" for status in statuses.keys() - {200, 429, 503}]
        common.refuse(tally.violations + unexpected)
        elections = await admin.term() - term
        await common.audit(nodes, world)
    return {
        "flood.p99": max(script.p99_ms(tally.latencies).values()),
        "flood.silence": max(gaps_ms),
        "flood.reads": statuses[200] / (WARM_UP_SECONDS + tally.seconds),
        "flood.elections": elections,
    }
