"""Detects a node that has hung, so that its requests move to another node long before they time out.

A frozen host, or one without power or network, closes no connection. A shorter timeout would also repeat slow requests and add
load to an overloaded cluster. So the detector compares nodes, with `/livez`, which never queues:

1. A node that has requests in flight and has sent nothing for `SUSPECT_SECONDS` is probed. If it responds, the requests are slow.
2. Otherwise another node is probed (`_witness.py`). Its response shows that the network works, and how slow it is. The delay
   that the client's own event loop adds does not count as a slow line.
3. The node has hung if it stays silent for several such round trips, and another node then responds once more. The second
   response rules out that the network or the client itself stalled meanwhile.

On a slow line, silence is normal for longer, so the first probe waits until a response is overdue there. That wait counts towards
the time of step 3, so a hung node is left no later.

A client whose own event loop is overloaded sends no probes: it cannot time a node, and probes would slow it further.

All requests to a node share its probes. The page does the same in `api/web/lib/hang_detection.js`.
"""

import asyncio
import time
from collections import defaultdict, deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import aiohttp

from deskraft.client._node_selection import NodeSelection
from deskraft.client._tasks import cancel_all
from deskraft.client._witness import Witness, find_witness
from deskraft.name_resolution import Resolver

SUSPECT_SECONDS = 0.2
SUSPECT_ROUND_TRIPS = 1.5  # On a slow line, a node is probed after this many of its usual round trips.
ROUND_TRIP_SAMPLES = 5  # The usual round trip is the fastest of this many latest responses and probes.
HEAD_START_SECONDS = 0.1  # If a probe returns within this time, no further node is probed.
MIN_GRACE_SECONDS = 0.5  # The least time that a node gets to respond to the probe.
# The probe may need a new connection: one round trip for TCP, up to two for TLS, and one for the request.
GRACE_ROUND_TRIPS = 4
PROBE_SECONDS = 3.0
LOOP_LAG_SECONDS = 0.1  # The client counts as overloaded if a timer fires this late.


class _Node:
    """The requests in flight to one node, and the task that monitors them."""

    def __init__(self) -> None:
        self.requests: set[asyncio.Timeout] = set()
        self.monitor: asyncio.Task[None] | None = None
        self.responses = 0
        self.interval_seconds = SUSPECT_SECONDS
        self.probe_at = 0.0
        self.usual_seconds = 0.0  # The usual round trip.
        self._samples_seconds: deque[float] = deque(maxlen=ROUND_TRIP_SAMPLES)

    @property
    def suspect_seconds(self) -> float:
        """The silence after which the node is probed."""
        return max(SUSPECT_SECONDS, SUSPECT_ROUND_TRIPS * self.usual_seconds)

    def note_round_trip(self, started_at: float) -> None:
        """Record a response. Probes count too, so that slow requests on a fast line do not pass for a slow line."""
        self._samples_seconds.append(time.monotonic() - started_at)
        self.usual_seconds = min(self._samples_seconds)

    def probe_after(self, seconds: float) -> None:
        self.interval_seconds = seconds
        self.probe_at = time.monotonic() + seconds


class HangDetector:
    """Ends the requests to a node that is silent while other nodes respond."""

    def __init__(self, servers: NodeSelection) -> None:
        self._servers = servers
        self._nodes: defaultdict[str, _Node] = defaultdict(_Node)
        # Probes bypass the transport, because the requests to a hung node may hold all its connections.
        self._session: aiohttp.ClientSession | None = None

    async def close(self) -> None:
        """Stop probing and close the probes' connections."""
        try:
            await cancel_all(node.monitor for node in self._nodes.values() if node.monitor is not None)
        finally:
            session = self._session
            self._session = None
            if session is not None:
                await session.close()

    @asynccontextmanager
    async def watching(self, url: str) -> AsyncIterator[None]:
        """Watch the request that the block sends to `url`. Raises TimeoutError if the node hangs."""
        node = self._nodes[url]
        started_at = time.monotonic()
        if not node.requests:
            node.probe_after(node.suspect_seconds)
        if node.monitor is None or node.monitor.done():
            node.monitor = asyncio.create_task(self._monitor(url, node))
        async with asyncio.timeout(None) as request:
            node.requests.add(request)
            try:
                yield
            finally:
                node.requests.discard(request)
        node.responses += 1
        node.note_round_trip(started_at)
        node.probe_after(node.suspect_seconds)

    async def _monitor(self, url: str, node: _Node) -> None:
        while node.requests:
            wait_seconds = node.probe_at - time.monotonic()
            if wait_seconds > 0:
                # A response may bring the next probe forward.
                await asyncio.sleep(min(wait_seconds, SUSPECT_SECONDS))
                continue
            if -wait_seconds > LOOP_LAG_SECONDS:
                node.probe_after(node.interval_seconds)
                continue
            responses_before = node.responses
            is_silent = await self._is_silent(url)
            if node.responses != responses_before:
                continue
            if is_silent:
                while node.requests:
                    node.requests.pop().reschedule(0)
            else:
                # The interval grows, so that waiting clients add little load to a busy node.
                node.probe_after(2 * node.interval_seconds)

    async def _is_silent(self, url: str) -> bool:
        """Return whether the node ignores a probe while other nodes respond.

        A refused probe is not silence: a node that is stopping accepts no connection, but finishes its requests.
        """
        now = time.monotonic()
        best_first = [*self._servers.healthy(now), *self._servers.put_aside(now)]
        others = [other for other in best_first if other != url and self._servers.is_met(other)]
        if not others:
            return False
        probe = asyncio.create_task(self._probe(url))
        comparison = asyncio.create_task(self._others_keep_responding(url, others))
        try:
            await asyncio.wait([probe, comparison], return_when=asyncio.FIRST_COMPLETED)
            return not probe.done() and comparison.result()
        finally:
            await cancel_all([probe, comparison])

    async def _others_keep_responding(self, url: str, others: list[str]) -> bool:
        """Return whether another node responds both at the start and at the end of the time that `url` gets."""
        await _sleep_without_lag(HEAD_START_SECONDS)
        probed_at = time.monotonic() - HEAD_START_SECONDS
        # No node responds within a head start on a slow line, so all are probed at once there.
        is_slow_line = self._nodes[url].usual_seconds > HEAD_START_SECONDS
        head_start_seconds = 0.0 if is_slow_line else HEAD_START_SECONDS
        witness = await find_witness(self._probe, others, head_start_seconds)
        if witness is None:
            return False
        await asyncio.sleep(probed_at + self._grace_seconds(url, witness) - time.monotonic())
        witness_first = sorted(others, key=lambda other: other != witness.url)
        return await find_witness(self._probe, witness_first, head_start_seconds) is not None

    def _grace_seconds(self, url: str, witness: Witness) -> float:
        """Return the time that `url` gets for its probe, given how long the probe of another node took."""
        node = self._nodes[url]
        other_seconds = witness.line_seconds
        if other_seconds < GRACE_ROUND_TRIPS * node.usual_seconds:
            # The rest went into a new connection.
            other_seconds = min(witness.elapsed_seconds, node.usual_seconds)
        distance_seconds = self._servers.round_trip_seconds(url)
        if node.usual_seconds:
            # The distance may have been measured while the client was busy.
            distance_seconds = min(distance_seconds, node.usual_seconds)
        round_trip_seconds = max(other_seconds, distance_seconds)
        waited_seconds = node.suspect_seconds - SUSPECT_SECONDS
        return max(MIN_GRACE_SECONDS, GRACE_ROUND_TRIPS * round_trip_seconds) - waited_seconds

    async def _probe(self, url: str) -> bool:
        if self._session is None:
            self._session = aiohttp.ClientSession(
                connector=aiohttp.TCPConnector(resolver=Resolver()),
                timeout=aiohttp.ClientTimeout(total=PROBE_SECONDS),
            )
        started_at = time.monotonic()
        try:
            async with self._session.get(f"{url}/livez", allow_redirects=False) as response:
                self._nodes[url].note_round_trip(started_at)
                return response.status < 500  # A proxy sends 5xx for a node that is down.
        except aiohttp.ClientError, TimeoutError, OSError:
            return False


async def _sleep_without_lag(seconds: float) -> None:
    """Sleep, and repeat that for as long as the timer fires late."""
    while True:
        due_at = time.monotonic() + seconds
        await asyncio.sleep(seconds)
        if time.monotonic() - due_at <= LOOP_LAG_SECONDS:
            return
