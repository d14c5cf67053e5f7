"""A cluster under steady load, with probes that measure downtime for `scripts.tools.chaos.targets`.

The load consists of client library users who book and cancel at a fixed rate, regardless of faults. A probe is one write or
linearizable read on one node, retried with the same idempotency key until it succeeds. Load and probes share one process, and
share the machine with the members, so the measurements include delays from a busy machine.
"""

import asyncio
import itertools
import random
import tempfile
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import NamedTuple

import aiohttp

from deskraft.client._async_client import Client
from deskraft.client.errors import DeskraftError, Refused
from scripts.tools.chaos.proxy_network import Network, on_wires
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    NodeProcess,
    ProcessCluster,
    running_cluster,
)
from scripts.tools.cluster.raw import PASSWORD

SPACE = "targets"
WRITERS = 8
PROBE_SEATS = 8
CROWD_SEATS = 100
SEATS = [f"S{number}" for number in range(WRITERS + PROBE_SEATS + CROWD_SEATS)]
SPACE_RULES = {
    "id": SPACE, "name": "Targets", "timezone": "UTC", "opens": "00:00", "closes": "24:00", "slot_minutes": 60, "seats": SEATS,
}  # fmt: skip
FIRST_DAY = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0) + timedelta(days=10)
HOURS = 8000
WRITES_PER_SECOND = 100.0  # Total rate of all writers.
# A writer then switches to a new account, because idempotency keys are limited per user.
WRITES_PER_PERSON = 3000
PROBE_AGAIN_SECONDS = 0.005
PROBE_SECONDS = 10.0
ATTEMPT_SECONDS = 3.0
# Range of the random pause between rounds, so that faults do not synchronize with the nodes' timers.
CALM_SECONDS = (0.4, 0.9)


@dataclass
class TimedWrite:
    """The start and end time of one successful background write."""

    began: float
    ended: float


@dataclass
class Bench:
    """A cluster under load and the measurements taken on it. Times are monotonic seconds."""

    cluster: ProcessCluster
    session: aiohttp.ClientSession
    admin: Client
    rng: random.Random
    network: Network | None = None
    writes: list[TimedWrite] = field(default_factory=list)
    failed: list[str] = field(default_factory=list)
    seen: dict[str, list[float]] = field(default_factory=dict)
    rates: dict[str, float] = field(default_factory=dict)  # Responses per second, by kind of request.
    _serial: int = 0

    def note(self, what: str, seconds: float) -> None:
        """Record one sample of the measurement `what`."""
        self.seen.setdefault(what, []).append(seconds)

    def others(self, *nodes: NodeProcess) -> list[NodeProcess]:
        """Return all cluster nodes except `nodes`."""
        return [node for node in self.cluster if node not in nodes]

    async def calm(self) -> NodeProcess:
        """Wait until all members are ready and have a leader, and return the leader. Also renew the administrator's session for
        the next round.
        """
        await self.cluster.wait_until_ready()
        leader = await self.cluster.wait_for_leader()
        await self.admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await asyncio.sleep(self.rng.uniform(*CALM_SECONDS))
        return leader

    @property
    def headers(self) -> dict[str, str]:
        """Return the Authorization header for the administrator's requests."""
        assert self.admin.session is not None
        return {"Authorization": f"Bearer {self.admin.session.access_token}"}

    async def probe(self, node: NodeProcess, injected_at: float, *, write: bool) -> float:
        """Retry a write or read on `node` until it succeeds, and return the seconds since the fault at time `injected_at`."""
        self._serial += 1
        number = self._serial
        start = FIRST_DAY + timedelta(hours=number % HOURS)
        seat = SEATS[WRITERS + number // HOURS % PROBE_SEATS]
        body = {"space_id": SPACE, "seat_id": seat, "starts_at": start.isoformat()}
        method, path = ("POST", "/api/v1/bookings") if write else ("GET", "/history?limit=1")
        headers = {**self.headers, **({"Idempotency-Key": f"probe-{number}"} if write else {})}
        timeout = aiohttp.ClientTimeout(total=ATTEMPT_SECONDS)
        while time.monotonic() - injected_at < PROBE_SECONDS:
            try:
                async with self.session.request(
                    method, node.url + path, json=body if write else None, headers=headers, timeout=timeout
                ) as answer:
                    text = await answer.text()
                    if answer.status < 400:
                        return time.monotonic() - injected_at
                    assert answer.status == 503, (answer.status, text)
            except aiohttp.ClientError, TimeoutError:
                pass  # Retry, as a real client would.
            await asyncio.sleep(PROBE_AGAIN_SECONDS)
        raise TimeoutError(f"{node.id} has not answered for {PROBE_SECONDS} s\n{self.cluster.logs()}")

    async def probes(self, injected_at: float, nodes: Sequence[NodeProcess]) -> None:
        """Probe all `nodes` with a write and a read concurrently, and record the fastest and slowest recovery times."""
        asked = [self.probe(node, injected_at, write=write) for write in (True, False) for node in nodes]
        took = await asyncio.gather(*asked)
        writes, reads = took[: len(nodes)], took[len(nodes) :]
        self.note("first write", min(writes))
        self.note("first read", min(reads))
        self.note("write on every node", max(writes))
        self.note("read on every node", max(reads))

    def note_pause(self, began: float) -> None:
        """Record the longest library call since `began`, and the longest interval in which no call completed."""
        under_way = [made for made in self.writes if made.ended >= began]
        ends = sorted([began, *(made.ended for made in under_way)])
        self.note("longest call", max((made.ended - made.began for made in under_way), default=0.0))
        self.note("longest silence", max((later - one for one, later in itertools.pairwise(ends)), default=0))

    async def _counted[T](self, call: Awaitable[T]) -> T | None:
        began = time.monotonic()
        try:
            made = await call
        except Refused as error:
            self.failed.append(f"{error.status} {error.code}")
            return None
        except DeskraftError as error:
            self.failed.append(f"{type(error).__name__}: {error}")
            return None
        self.writes.append(TimedWrite(began, time.monotonic()))
        return made

    async def work(self, number: int, stop: asyncio.Event) -> None:
        """Run one background writer, which alternates between booking and cancelling through the client library."""
        rng = random.Random(number)
        for person in itertools.count():
            async with Client(self.cluster.urls, random=rng) as client:
                await client.register(f"w{number}-{person}", PASSWORD)
                await client.login(f"w{number}-{person}", PASSWORD)
                for hour in range(WRITES_PER_PERSON // 2):
                    if stop.is_set():
                        return
                    start = FIRST_DAY + timedelta(hours=hour)
                    booking = await self._counted(client.book(SPACE, SEATS[number], start))
                    await asyncio.sleep(WRITERS / WRITES_PER_SECOND * rng.uniform(0.6, 1.4))
                    if booking is not None:
                        await self._counted(client.cancel(booking.id))
                        await asyncio.sleep(WRITERS / WRITES_PER_SECOND * rng.uniform(0.6, 1.4))


@asynccontextmanager
async def running_bench(members: int, seed: int, *, wires: bool, loaded: bool = True) -> AsyncIterator[Bench]:
    """Start a new cluster of `members` nodes, behind proxies if `wires` is set. On exit, check that all members have converged."""
    connector = aiohttp.TCPConnector(limit=0)
    with tempfile.TemporaryDirectory(prefix="deskraft-targets-") as folder:
        async with (
            aiohttp.ClientSession(connector=connector) as session,
            running_cluster(Path(folder), members, spaces=[SPACE_RULES]) as cluster,
            Client(cluster.urls) as admin,
            _maybe_wires(cluster, wires) as network,
        ):
            bench = Bench(cluster, session, admin, random.Random(seed), network)
            async with _load(bench, loaded):
                yield bench
            await cluster.wait_until_equal()
            cluster.assert_no_traceback()


@asynccontextmanager
async def _maybe_wires(cluster: ProcessCluster, wires: bool) -> AsyncIterator[Network | None]:
    if wires:
        async with on_wires(cluster) as network:
            yield network
    else:
        yield None


@asynccontextmanager
async def _load(bench: Bench, loaded: bool) -> AsyncIterator[None]:
    stop = asyncio.Event()
    async with asyncio.TaskGroup() as tasks:
        for number in range(WRITERS if loaded else 0):
            tasks.create_task(bench.work(number, stop))
        try:
            yield
        finally:
            stop.set()


class LoadResult(NamedTuple):
    """The results of a closed-loop load. The latencies cover only successful requests."""

    per_second: float
    seconds: list[float]
    refused: int  # Number of 429 and 503 responses.


async def crowd(
    bench: Bench, connections: int, seconds: float, request: Callable[[int, int], tuple[str, str, object]]
) -> LoadResult:
    """Run a closed-loop load on `connections` connections. `request(connection, turn)` returns each request's method, path and body."""
    nodes = list(bench.cluster)
    took: list[float] = []
    refused = 0
    until = time.monotonic() + seconds

    async def one(number: int) -> None:
        nonlocal refused
        node = nodes[number % len(nodes)]
        for turn in itertools.count():
            began = time.monotonic()
            if began > until:
                return
            method, path, body = request(number, turn)
            async with bench.session.request(
                method, node.url + path, json=body, headers=bench.headers
            ) as answer:
                text = await answer.text()
            assert answer.status < 400 or answer.status in (429, 503), (answer.status, text)
            if answer.status < 400:
                took.append(time.monotonic() - began)
            else:
                refused += 1

    await asyncio.gather(*(one(number) for number in range(connections)))
    return LoadResult(len(took) / seconds, took, refused)
