"""What happened when in a run on real processes: the calls, the faults and the nodes' roles. Times are monotonic seconds."""

import asyncio
import contextlib
import gc
import time
from collections.abc import AsyncIterator, Coroutine, Iterable
from dataclasses import dataclass
from typing import NamedTuple

from scripts.tools.chaos.faults.nemesis import InjectedFault
from scripts.tools.chaos.workload import Call
from scripts.tools.cluster.cluster import NodeProcess, ProcessCluster


class RoleSample(NamedTuple):
    """The role and term that a node reported at one moment."""

    moment: float
    member: str
    role: str
    term: int


@dataclass
class Timeline:
    """The course of one run."""

    nodes: list[str]
    began: float
    ended: float
    calls: list[Call]
    faults: list[InjectedFault]
    role_samples: list[RoleSample]


async def poll_roles(cluster: ProcessCluster, nodes: Iterable[NodeProcess]) -> list[RoleSample]:
    """Return the role and term of each of these nodes that responds."""
    statuses = await cluster.statuses(nodes)
    now = time.monotonic()
    return [RoleSample(now, node_id, status.role, status.term) for node_id, status in statuses.items()]


def freeze_history() -> None:
    """Exempt what has been recorded from garbage collection. A full collection over it would stall the clients for a second."""
    gc.collect(1)
    gc.freeze()


@contextlib.asynccontextmanager
async def in_background(coroutine: Coroutine[None, None, None]) -> AsyncIterator[None]:
    """Run the coroutine during the `async with` block, and cancel it afterwards."""
    task = asyncio.create_task(coroutine)
    try:
        yield
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task
