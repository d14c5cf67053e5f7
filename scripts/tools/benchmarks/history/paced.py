"""Bookings at a fixed rate well below capacity, whose latency shows only what disturbs the nodes.

Latency is measured from each request's *scheduled* send time.
"""

import asyncio
import time
from itertools import count

from scripts.tools.benchmarks import cases, people
from scripts.tools.benchmarks.over_http import quantile
from scripts.tools.benchmarks.people import Requester
from scripts.tools.benchmarks.processes import Nodes

PER_SECOND = 150
LANES = 30  # Number of connections. A slow response delays only the requests on its own connection.
POLL_SECONDS = 0.02


class PacedBookings:
    """A load of bookings at a fixed rate, which records each request's scheduled time and latency."""

    def __init__(self, world: cases.World, addresses: list[tuple[str, int]]) -> None:
        self._world = world
        self._addresses = addresses
        self.done: list[tuple[float, float]] = []  # (scheduled time, latency) of each request, in seconds.
        self.violations: list[str] = []
        self.ending = False

    async def run(self) -> None:
        """Send bookings until `ending` is set."""
        began = time.perf_counter()
        await asyncio.gather(*(self._lane(number, began) for number in range(LANES)))

    async def _lane(self, number: int, began: float) -> None:
        requester = Requester(self._addresses[number % len(self._addresses)])
        for turn in count():
            due = began + (turn * LANES + number) / PER_SECOND
            await asyncio.sleep(max(0.0, due - time.perf_counter()))
            if self.ending:
                break
            request = self._world.booking(number, next(self._world.hall_slots))
            status, body = await requester.raw(request.data)
            self.done.append((due, time.perf_counter() - due))
            if status not in request.expected and len(self.violations) < 10:
                self.violations.append(f"status {status}: {body[:200]!r}")
        requester.close()

    def p99_ms(self, spans: list[tuple[float, float]]) -> float:
        """Return the 99th percentile of the latency of the bookings that were scheduled within `spans`."""
        took = sorted(
            latency for due, latency in self.done if any(begin <= due < end for begin, end in spans)
        )
        return quantile(took, 0.99) * 1000


async def settled(nodes: Nodes) -> None:
    """Wait until all members report the same applied index and digest. Raises TimeoutError."""
    async with asyncio.timeout(people.EQUAL_SECONDS):
        while True:
            seen = set()
            for address in nodes.addresses:
                requester = Requester(address)
                _, answer = await requester.request("GET", "/api/v1/cluster")
                requester.close()
                seen.add((answer["applied_index"], answer["digest"]))
            if len(seen) == 1:
                return
            await asyncio.sleep(POLL_SECONDS)
