"""Benchmark `required`: the CPU time of five nodes under the load of `./scripts/chaos --requirements`.

The clusters take turns. Two at once would saturate two cores, and saturated nodes batch their work, which
hides the cost of waking up for each call.
"""

import asyncio
import tempfile
from argparse import Namespace
from contextlib import AsyncExitStack, aclosing
from pathlib import Path
from statistics import median
from typing import NamedTuple

from deskraft.demo import log_progress
from scripts.tools.benchmarks import paired, report
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.goals.table import shown
from scripts.tools.benchmarks.processes import Nodes
from scripts.tools.chaos.requirements.load import SPACE_RULES, Load
from scripts.tools.chaos.requirements.run import DESCRIPTORS, Plan
from scripts.tools.chaos.service import p99_ms
from scripts.tools.chaos.workload import History
from scripts.tools.cluster.listeners import allow_descriptors

VOTERS = 5


class Round(NamedTuple):
    """The CPU time of a call, summed over the nodes, and the calls' latencies."""

    cpu_ms: float
    p50_ms: float
    p99_ms: float


async def _round(nodes: Nodes, load: Load, history: History, seconds: float) -> Round:
    stopping = asyncio.Event()
    asyncio.get_running_loop().call_later(seconds, stopping.set)
    calls_before, cpu_before = len(history.calls), nodes.cpu_seconds()
    await load.run(Plan.calls_per_second, stopping)
    cpu_seconds, calls = nodes.cpu_seconds() - cpu_before, history.calls[calls_before:]
    common.refuse([f"{call.kind}: {call.status} {call.code}" for call in calls if not call.answered])
    latencies = [call.seconds for call in calls]
    return Round(1000 * cpu_seconds / len(calls), 1000 * median(latencies), p99_ms(latencies))


async def run(folder: Path, chosen: Namespace) -> dict[str, float]:
    """Load each system for `--seconds` in total, and compare the CPU time of a call. Raises RuntimeError."""
    names = paired.names_of_nodes(chosen)
    allow_descriptors(DESCRIPTORS * len(names))
    rounds: dict[str, list[Round]] = {name: [] for name in names}
    async with AsyncExitStack() as stack:
        turns = []
        for name in names:
            log_progress(f"starting {name}")
            own_folder = Path(tempfile.mkdtemp(dir=folder))
            nodes = stack.enter_context(paired.nodes_of(name, own_folder, [SPACE_RULES], chosen, VOTERS))
            urls = {node_id: f"http://{node.api}" for node_id, node in nodes.config.nodes.items()}
            history = History()
            load = Load(urls, history, [], people=Plan.people, seed=Plan.seed)
            await stack.enter_async_context(aclosing(load))
            await load.join()
            turns.append((name, nodes, load, history))
        for number in range(chosen.rounds):
            log_progress(f"case required, round {number + 1} of {chosen.rounds}")
            for name, nodes, load, history in turns[:: -1 if number % 2 else 1]:
                rounds[name].append(await _round(nodes, load, history, chosen.seconds / chosen.rounds))
    rows = [(name, *(shown(median(values)) for values in zip(*rounds[name], strict=True))) for name in names]
    print("", *report.columns(("required", "CPU ms", "p50 ms", "p99 ms"), rows), sep="\n", flush=True)
    ours_ms, theirs_ms = ([result.cpu_ms for result in rounds[name]] for name in names[:2])
    return {"required.regression": paired.cpu_ratio(ours_ms, theirs_ms)}
