"""Applies a load to servers, and measures its rate, its latencies and the CPU time of a request."""

import asyncio
from typing import NamedTuple

from msgspec import Struct

from deskraft.demo import log_progress
from deskraft.node.raft.log_budget import BURST_STEP_SECONDS
from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.load import Load, Tally
from scripts.tools.benchmarks.people import USERS, Requester, SetupFailedError
from scripts.tools.benchmarks.processes import Servers
from scripts.tools.cluster.cluster import ProcessCluster

WARM_UP_SECONDS = 0.5
REST_SECONDS = 30.0
REST_POLL_SECONDS = 0.5
RESTING_CORES = 0.07  # Three idle nodes use about 0.02 of a core together.


class Figures(Struct):
    """The results of one load."""

    per_second: float
    p50_ms: float
    p99_ms: float
    cpu_s_per_1000: float  # CPU time summed over all servers.
    violations: list[str]


def quantile(ordered: list[float], share: float) -> float:
    """Return the `share` quantile of a sorted list, or 0 if the list is empty."""
    return ordered[min(len(ordered) - 1, int(len(ordered) * share))] if ordered else 0.0


def figures_of(tally: Tally, cpu_seconds: float) -> Figures:
    """Compute throughput, latency percentiles and CPU cost from a tally."""
    ordered = sorted(tally.latencies)
    return Figures(
        per_second=tally.answered / tally.seconds,
        p50_ms=quantile(ordered, 0.5) * 1000,
        p99_ms=quantile(ordered, 0.99) * 1000,
        cpu_s_per_1000=cpu_seconds * 1000 / max(tally.answered, 1),
        violations=tally.violations,
    )


class Slice(NamedTuple):
    """The tally of one load run and the CPU time that the servers used during it."""

    tally: Tally
    cpu_seconds: float

    @property
    def cpu_s_per_request(self) -> float:
        """Return the servers' CPU seconds per request."""
        return self.cpu_seconds / max(self.tally.answered, 1)


async def loaded(
    processes: ProcessCluster | Servers, load: Load, seconds: float, warm_up_seconds: float = WARM_UP_SECONDS
) -> Slice:
    """Run `load` and return its tally together with the CPU time used by `processes`."""
    clock: list[float] = []
    load.on_measuring = load.on_measured = lambda: clock.append(processes.cpu_seconds())  # type: ignore[method-assign]
    tally = await load.run(warm_up_seconds, seconds)
    return Slice(tally, clock[1] - clock[0])


async def loaded_until_rest(
    processes: ProcessCluster | Servers, load: Load, world: cases.World, seconds: float
) -> Slice:
    """Run `load` like `loaded`, and charge it with the snapshot that nodes postpone until a burst of writes has ended.

    That work counts as CPU time and lowers the rate, and it does not disturb the system that is measured next.
    """
    bookings_before = world.ledger.total()
    tally, cpu_seconds = await loaded(processes, load, seconds)
    if not isinstance(processes, ProcessCluster) or world.ledger.total() == bookings_before:
        return Slice(tally, cpu_seconds)
    measured_share = seconds / (WARM_UP_SECONDS + seconds)
    total_seconds = cpu_seconds + measured_share * await _cpu_seconds_until_rest(processes)
    tally.seconds *= total_seconds / cpu_seconds
    return Slice(tally, total_seconds)


async def _cpu_seconds_until_rest(nodes: ProcessCluster) -> float:
    """Wait until the nodes are idle, and return the CPU time of their work until then. Raises RuntimeError."""
    work_seconds = 0.0
    for poll in range(int(REST_SECONDS / REST_POLL_SECONDS)):
        before = nodes.cpu_seconds()
        await asyncio.sleep(REST_POLL_SECONDS)
        used_seconds = nodes.cpu_seconds() - before
        if used_seconds > RESTING_CORES * REST_POLL_SECONDS:
            work_seconds += used_seconds
        elif poll * REST_POLL_SECONDS >= BURST_STEP_SECONDS:
            return work_seconds
    raise RuntimeError(f"the nodes were still busy {REST_SECONDS:g} s after the load")


async def prepare(addresses: list[tuple[str, int]], world: cases.World) -> None:
    """Book slots of `hq` so that every user has a booking on each day that is read, and a full page of history."""
    script = cases.Prepare(world)
    log_progress(f"booking {len(script.slots)} slots to look at")

    async def some(first: int) -> None:
        requester = Requester(addresses[first % len(addresses)])
        for number in range(first, len(script.slots), USERS):
            user, slot = number % USERS, script.slots[number]
            status, body = await requester.patiently(world.booking(user, slot).data)
            wrong = world.ledger.booked(user, slot, cases.booking_id(body) or "") if status == 201 else status
            if wrong is not None:
                raise SetupFailedError(f"{slot} cannot be booked: {wrong} {body!r}")
        requester.close()

    await asyncio.gather(*map(some, range(USERS)))
