"""Benchmark `writes`: the 100-seat office at a fixed rate, while a member and then an administrator send the costliest writes."""

import asyncio
import random
import time
from argparse import Namespace
from pathlib import Path

from deskraft.client._async_client import Client
from deskraft.client.errors import DeskraftError
from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.load import Load
from scripts.tools.benchmarks.office.workload import STEADY_PER_SECOND, Administrator, Office, space
from scripts.tools.benchmarks.people import USERS, SetupFailedError
from scripts.tools.cluster import heavy_writes
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster, running_cluster

SEATS = 100
WARM_UP_SECONDS = 1.0


async def run(folder: Path, chosen: Namespace) -> dict[str, float]:
    """Run the benchmark, for `--seconds` with each of the two writers."""
    async with running_cluster(folder, spaces=[space(SEATS)]) as nodes:
        world = await common.world_on(nodes)
        await Administrator(nodes).furnish(world, SEATS)
        try:
            figures = await _measure(nodes, world, chosen.seconds)
        except DeskraftError as error:
            raise SetupFailedError(f"the heavy writer failed: {error}") from error
        await common.audit(nodes, world)
    return figures


async def _measure(nodes: ProcessCluster, world: cases.World, seconds: float) -> dict[str, float]:
    urls = nodes.urls
    rng = random.Random(cases.SEED)
    script = Office(world, SEATS)
    script.may_fail = True  # A refused request is retried, so it shows in the latency.
    figures: dict[str, float] = {}
    async with Client(urls) as admin:
        await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await heavy_writes.make_space(admin)
        for role in ("member", "administrator"):
            writer = heavy_writes.HeavyWriter(urls, rng)
            until = time.monotonic() + WARM_UP_SECONDS + seconds
            work = writer.as_member(until) if role == "member" else writer.as_administrator(admin, until)
            writing = asyncio.create_task(work)
            load = Load(nodes.addresses, USERS, script, per_second=STEADY_PER_SECOND)
            tally = await load.run(WARM_UP_SECONDS, seconds, writing)
            await writing
            common.refuse(tally.violations + writer.mistakes)
            if not writer.cancellations:
                raise SetupFailedError(f"the heavy {role} cancelled no booking")
            figures[f"writes.{role}.p99"] = max(script.p99_ms(tally.latencies).values())
            figures[f"writes.{role}.cancelled"] = writer.cancellations
    return figures
