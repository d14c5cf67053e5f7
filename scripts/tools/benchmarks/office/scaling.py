"""Benchmark `scaling`: read throughput of three voters, and of larger clusters. Each node is limited to a fifth of a core, so one
machine can emulate seven.
"""

import os
import tempfile
from argparse import Namespace
from contextlib import AsyncExitStack
from itertools import product
from pathlib import Path
from statistics import median

from deskraft.client._async_client import Client
from deskraft.demo import log_progress
from scripts.tools.benchmarks import cases, over_http, paired
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.goals.table import SHAPES
from scripts.tools.benchmarks.load import Load
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    JoiningProcess,
    ProcessCluster,
    running_cluster,
)

CGROUPS = Path("/sys/fs/cgroup")
MEMBERSHIPS = Path("/proc/self/cgroup")
# A longer period would throttle the leader for long enough to cause elections.
QUOTA_US, PERIOD_US = 2_000, 10_000
# Connection counts to test. With five nodes each read batch waits for a round of quorum probes, so saturation takes more than
# 100 connections. Three nodes serve fewer reads with 300 than with 100, so each cluster is compared at its own peak.
PEOPLE = (100, 300)


def limited_group(stack: AsyncExitStack, name: str) -> Path:
    """Create a child of this process's cgroup with the CPU quota. It is removed when `stack` closes. Raises OSError."""
    own = dict(line.split(":", 2)[1:] for line in MEMBERSHIPS.read_text().splitlines())
    version_1 = next((path for controllers, path in own.items() if "cpu" in controllers.split(",")), None)
    if version_1 is None:
        group = CGROUPS / own.get("", "").lstrip("/") / name
        settings = {"cpu.max": f"{QUOTA_US} {PERIOD_US}"}
    else:
        group = CGROUPS / "cpu" / version_1.lstrip("/") / name
        settings = {"cpu.cfs_period_us": str(PERIOD_US), "cpu.cfs_quota_us": str(QUOTA_US)}
    group.mkdir()
    stack.callback(group.rmdir)
    for file, value in settings.items():
        if not (group / file).exists():
            raise OSError(f"the CPU controller is not enabled below {group.parent}")
        (group / file).write_text(value)
    return group


async def run(folder: Path, chosen: Namespace) -> dict[str, float]:
    """Run the scaling benchmark. Return no metrics if a CPU quota cannot be set."""
    async with AsyncExitStack() as stack:
        try:
            groups = [
                limited_group(stack, f"deskraft-bench-{os.getpid()}-{number}")
                for number in range(sum(map(sum, SHAPES.values())))
            ]
        except OSError as error:
            log_progress(f"scaling: skipped, because no CPU quota can be set: {error}")
            return {}
        systems, pids = [], []
        for shape, (voters, learners) in SHAPES.items():
            log_progress(f"starting {voters} voters and {learners} learners")
            own_folder = Path(tempfile.mkdtemp(dir=folder))
            nodes = await stack.enter_async_context(running_cluster(own_folder, voters, spaces=cases.SPACES))
            world = await common.world_on(nodes)
            await over_http.prepare(nodes.addresses, world)
            for _ in range(learners):
                await _add_learner(nodes)
            systems.append(paired.System(shape, nodes, world))
            pids += [node.pid for node in nodes]
        for group, pid in zip(groups, pids, strict=True):
            (group / "cgroup.procs").write_text(str(pid))
        rates = {(people, system.name): list[float]() for people in PEOPLE for system in systems}
        for number in range(chosen.rounds):
            log_progress(f"case scaling, round {number + 1} of {chosen.rounds}")
            for people, system in product(PEOPLE, systems[:: -1 if number % 2 else 1]):
                rates[people, system.name].append(await _rate(system, people, chosen.seconds / chosen.rounds))
    figures: dict[str, float] = {}
    peaks = {
        shape: list(map(max, *(rates[people, shape] for people in PEOPLE), strict=True)) for shape in SHAPES
    }
    for shape, rounds in peaks.items():
        ratios = paired.ratios(rounds, peaks["three"])
        summary = {
            "rate": median(rounds),
            "ratio": median(ratios),
            "lowest": min(ratios),
            "highest": max(ratios),
        }
        figures |= {f"scaling.{shape}.{key}": value for key, value in summary.items()}
    return figures


async def _add_learner(nodes: ProcessCluster) -> None:
    learner = JoiningProcess(f"n{len(nodes.nodes) + 1}", nodes)
    async with Client(nodes.urls) as admin:
        await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await admin.add_member(learner.id, learner.raft, learner.api)
    nodes.include(learner)
    learner.start("--learner")
    await nodes.wait_until_ready([learner])


async def _rate(system: paired.System, people: int, seconds: float) -> float:
    load = Load(system.servers.addresses, people, cases.Availability(system.world))
    tally = (await over_http.loaded(system.servers, load, seconds)).tally
    common.refuse([f"{system.name}: {text}" for text in tally.violations])
    return tally.answered / tally.seconds
