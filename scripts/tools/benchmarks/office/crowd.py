"""Benchmark `crowd`: 300 callers ask the leader for three times as many expensive reads as it can answer, while others book."""

import asyncio
import time
from argparse import Namespace
from itertools import cycle, islice
from pathlib import Path
from statistics import median

from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.office.workload import Administrator, space
from scripts.tools.benchmarks.people import Requester, compose
from scripts.tools.cluster.cluster import running_cluster

SEATS = 200  # The space's calendar feed, which the crowd reads, then has about 1,000 bookings.
# Calendar programs have no token, so each loopback address is one caller.
CALLERS = [f"127.0.{1 + number // 250}.{1 + number % 250}" for number in range(300)]
OVERLOAD = 3
CAPACITY_CALLERS = 4  # Enough to keep the node busy, and too few to overload it.
BOOKERS = 10
BOOKINGS_PER_SECOND = 10
WARM_UP_SECONDS = 2.5  # By then the queue has reached its full length.


async def _capacity(address: tuple[str, int], request: bytes, seconds: float) -> float:
    """Return the reads per second that a node answers when each of a few callers waits for its answer."""
    began = time.monotonic()

    async def read(source: str) -> int:
        requester = Requester(address, source)
        answered = 0
        while time.monotonic() < began + seconds:
            status, _ = await requester.raw(request)
            if status == 200:
                answered += 1
        requester.close()
        return answered

    return sum(await asyncio.gather(*map(read, CALLERS[:CAPACITY_CALLERS]))) / (time.monotonic() - began)


async def overload(
    address: tuple[str, int], request: bytes, per_second: float, seconds: float
) -> list[common.Answer]:
    """Send the request at a fixed rate from the callers in turn, each time on a new connection. The answers have no bodies."""

    async def read(source: str, due: float) -> common.Answer:
        await asyncio.sleep(due - time.monotonic())
        requester = Requester(address, source)
        status, _ = await asyncio.wait_for(requester.raw(request), common.WAIT_SECONDS)
        requester.close()
        return common.Answer(due, time.monotonic() - due, status, b"")

    began = time.monotonic()
    sources = islice(cycle(CALLERS), round(per_second * seconds))
    return await asyncio.gather(*(read(source, began + at / per_second) for at, source in enumerate(sources)))


async def run(folder: Path, chosen: Namespace) -> dict[str, float]:
    """Run the crowd benchmark. The node's capacity is measured before and after the overload."""
    async with running_cluster(folder, spaces=[space(SEATS), *cases.HALL_SPACES]) as nodes:
        world = await common.world_on(nodes, BOOKERS)
        admin = Administrator(nodes)
        await admin.furnish(world, SEATS)
        feed = await admin.request("POST", "/api/v1/me/calendars", {"space_id": space(SEATS)["id"]})
        request = compose("GET", feed["path"], b"", b"")
        address = (await nodes.wait_for_leader()).address
        term = await admin.term()
        before = await _capacity(address, request, chosen.seconds / 3)
        seconds = WARM_UP_SECONDS + chosen.seconds
        bookings = [
            world.booking(number % BOOKERS, next(world.hall_slots))
            for number in range(round(BOOKINGS_PER_SECOND * seconds))
        ]
        reads, booked = await asyncio.gather(
            overload(address, request, OVERLOAD * before, seconds),
            common.paced(address, bookings, BOOKINGS_PER_SECOND),
        )
        capacity = (before + await _capacity(address, request, chosen.seconds / 3)) / 2
        common.check(world, bookings, booked)
        common.refuse([f"a read got {read.status}" for read in reads if read.status not in (200, 429, 503)])
        elections = await admin.term() - term
        await common.audit(nodes, world)
    ends = [read.due + read.seconds - reads[0].due for read in reads if read.status == 200]
    answered_per_second = sum(WARM_UP_SECONDS <= end < seconds for end in ends) / chosen.seconds
    return {
        "crowd.capacity": capacity,
        "crowd.answered": 100 * answered_per_second / capacity,
        "crowd.refusal": 1000 * median([read.seconds for read in reads if read.status == 429] or [0]),
        "crowd.unavailable": sum(read.status == 503 for read in reads),
        "crowd.booking": 1000 * max(answer.seconds for answer in booked),
        "crowd.elections": elections,
    }
