"""A cluster under steady load, with probes that measure downtime for `scripts.tools.chaos.targets`.

The load is `library_load`, at a fixed rate regardless of faults. A probe is one write or linearizable read on
one node, retried with the same idempotency key until it succeeds. Load and probes share one process, and
share the machine with the members, so the measurements include delays from a busy machine.
"""

import asyncio
import itertools
import random
import tempfile
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, nullcontext
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path

import aiohttp

from deskraft.client._async_client import Client
from scripts.tools.chaos import workload
from scripts.tools.chaos.library_load import LibraryLoad, library_load
from scripts.tools.chaos.proxy_network import Network, on_wires
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    NodeProcess,
    ProcessCluster,
    running_cluster,
)

SPACE = "targets"
SEATS = [f"S{number}" for number in range(8)]
SPACE_RULES = {
    "id": SPACE, "name": "Targets", "timezone": "UTC", "opens": "00:00", "closes": "24:00", "slot_minutes": 60, "seats": SEATS,
}  # fmt: skip
FIRST_DAY = datetime.now(UTC).replace(hour=0, minute=0, second=0, microsecond=0) + timedelta(days=10)
HOURS = 8000
PEOPLE = 16
CALLS_PER_SECOND = 200.0  # Of all people together. About half of the calls are writes.
PROBE_AGAIN_SECONDS = 0.005
PROBE_SECONDS = 10.0
ATTEMPT_SECONDS = 3.0
# Range of the random pause between rounds, so that faults do not synchronize with the nodes' timers.
CALM_SECONDS = (0.4, 0.9)


@dataclass
class Bench:
    """A cluster under load and the measurements taken on it. Times are monotonic seconds."""

    cluster: ProcessCluster
    session: aiohttp.ClientSession
    admin: Client
    rng: random.Random
    load: LibraryLoad
    network: Network | None = None
    seen: dict[str, list[float]] = field(default_factory=dict)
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
        seat = SEATS[number // HOURS % len(SEATS)]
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
        under_way = self.load.during(began, time.monotonic())
        ends = sorted([began, *(call.ended for call in under_way)])
        self.note("longest call", max((call.seconds for call in under_way), default=0.0))
        self.note("longest silence", max((later - one for one, later in itertools.pairwise(ends)), default=0))


@asynccontextmanager
async def running_bench(members: int, seed: int, *, wires: bool) -> AsyncIterator[Bench]:
    """Start a new cluster of `members` nodes, behind proxies if `wires` is set. On exit, check that all members have converged."""
    connector = aiohttp.TCPConnector(limit=0)
    with tempfile.TemporaryDirectory(prefix="deskraft-targets-") as folder:
        async with (
            aiohttp.ClientSession(connector=connector) as session,
            running_cluster(Path(folder), members, spaces=[SPACE_RULES, workload.SPACE_RULES]) as cluster,
            Client(cluster.urls) as admin,
            on_wires(cluster) if wires else nullcontext() as network,
        ):
            async with library_load(cluster, people=PEOPLE, per_second=CALLS_PER_SECOND, seed=seed) as load:
                yield Bench(cluster, session, admin, random.Random(seed), load, network)
            await cluster.wait_until_equal()
            cluster.assert_no_traceback()
