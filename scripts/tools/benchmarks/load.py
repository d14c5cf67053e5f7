"""Load generator: each keep-alive connection sends a request, waits for the response and sends the next.

At a fixed rate, a connection also waits until its next request is due. The due times do not depend on the responses, and latency
runs from the due time, so a slow response counts against every request that it delays.

This is the generator of all benchmarks. It shares the machine with the servers and must saturate them, which
the chaos workload's clients are too costly to do. So requests are prebuilt bytes, and only a response's
status, length and body are parsed. The case's script validates the response.

If the connection breaks, or the response is 429 or 503 and the case allows that, the request is retried on the next node with
the same idempotency key, as the client library does. Latency runs from the first attempt to the final response.
"""

import asyncio
import random
import time
from array import array
from collections import Counter
from dataclasses import dataclass, field
from ssl import SSLContext
from typing import Any, NamedTuple, Protocol, cast

CONNECT_SECONDS = 1.0
TLS_CONNECT_SECONDS = 10.0  # Longer, because all users perform their TLS handshakes at once.
PAUSE_SECONDS = 0.02  # Delay before retrying a failed connection.
ANSWER_SECONDS = 4.0  # Timeout of one attempt. The API guarantees a response within 2.5 s.
GIVE_UP_SECONDS = 15.0  # Deadline for a request, including all retries.
MAX_VIOLATIONS = 20
NOT_NOW = frozenset({429, 503})


class Request(NamedTuple):
    """A prebuilt request. `tag` is opaque data that is passed back to the script with the response."""

    data: bytes
    expected: frozenset[int]
    tag: object


class Script(Protocol):
    """The interface of a benchmark case: it generates requests and validates responses."""

    may_fail: bool  # Whether broken connections and 429 or 503 responses are tolerated.

    def next(self, user: int) -> Request:
        """Return the user's next request."""
        ...

    def done(self, user: int, request: Request, status: int, body: bytes) -> str | None:
        """Validate a response that has an expected status. Return a violation or None."""
        ...


@dataclass
class Tally:
    """Counters and latencies collected during a load run."""

    seconds: float = 0.0
    answered: int = 0  # Responses received within the measured `seconds`.
    latencies: array[float] = field(default_factory=lambda: array("d"))
    statuses: Counter[int] = field(default_factory=Counter)
    errors: Counter[str] = field(default_factory=Counter)  # Failed attempts, counted by cause.
    failed: int = 0  # Requests abandoned after GIVE_UP_SECONDS.
    violations: list[str] = field(default_factory=list)

    def violate(self, text: str) -> None:
        """Record a violation. Only the first MAX_VIOLATIONS are kept."""
        if len(self.violations) < MAX_VIOLATIONS:
            self.violations.append(text)


class Load:
    """A load run with one connection per user. The home target of user i is `targets[i % len(targets)]`.

    With `per_second`, the users together send that many requests a second. Without it, they saturate the servers.
    """

    def __init__(
        self,
        targets: list[tuple[str, int]],
        users: int,
        script: Script,
        tls: SSLContext | None = None,
        per_second: float = 0.0,
    ) -> None:
        self.interval_seconds = users / per_second if per_second else 0.0  # The mean for one user.
        self.tls = tls
        self.targets = targets
        self.script = script
        self.tally = Tally()
        self.ending = False
        self._idle = asyncio.Event()
        self._busy = users
        self.connections = [_Connection(self, user) for user in range(users)]

    async def run(
        self, warm_up_seconds: float, seconds: float, and_until: asyncio.Task[Any] | None = None
    ) -> Tally:
        """Run the load and return the tally of the period after the warm-up."""
        for connection in self.connections:
            connection.connect()
        watch = asyncio.create_task(self._watch())
        await asyncio.sleep(warm_up_seconds)
        # Violations during the warm-up still count.
        tally = self.tally = Tally(violations=self.tally.violations)
        began = time.perf_counter()
        self.on_measuring()
        await asyncio.sleep(seconds)
        if and_until is not None:
            await asyncio.wait([and_until])
        self.on_measured()
        tally.seconds = time.perf_counter() - began
        tally.answered = len(tally.latencies)
        self.ending = True
        try:
            async with asyncio.timeout(GIVE_UP_SECONDS + 2 * ANSWER_SECONDS):
                await self._idle.wait()
        except TimeoutError:
            for connection in self.connections:
                if not connection.resting:
                    tally.violate(f"never finished: {connection}")
        watch.cancel()
        for connection in self.connections:
            connection.close()
        return tally

    def on_measuring(self) -> None:
        """Hook that is called when the warm-up ends. Callers replace it to sample CPU clocks."""

    def on_measured(self) -> None:
        """Hook that is called when the measured period ends, before in-flight requests are drained."""

    def rest(self) -> None:
        """Mark one connection as finished, and signal when all have finished."""
        self._busy -= 1
        if not self._busy:
            self._idle.set()

    async def _watch(self) -> None:
        while True:
            await asyncio.sleep(0.5)
            now = time.perf_counter()
            for connection in self.connections:
                connection.tick(now)


class _Link(asyncio.Protocol):
    """One TCP connection of a user. Its events are ignored once a newer connection has replaced it."""

    def __init__(self, owner: _Connection) -> None:
        self._owner = owner
        self.transport: asyncio.Transport | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        # uvloop's transport has the interface but is not a subclass.
        self.transport = cast(asyncio.Transport, transport)
        if self._owner.link is self:
            self._owner.connected(self.transport)
        else:
            self.transport.abort()  # The connection was established after the attempt had been abandoned.

    def data_received(self, data: bytes) -> None:
        if self._owner.link is self:
            self._owner.received(data)

    def connection_lost(self, exc: Exception | None) -> None:
        if self._owner.link is self:
            self._owner.lost()


class _Connection:
    """One user's logical connection, which persists across reconnects."""

    def __init__(self, load: Load, user: int) -> None:
        self._load = load
        self._user = user
        self._home = self._target = user % len(load.targets)
        self.link: _Link | None = None
        self._transport: asyncio.Transport | None = None
        self._task: asyncio.Task[None] | None = None
        self._buffer = b""
        self._request: Request | None = None
        self._random = random.Random(user)
        self._due = 0.0  # When the next request is due at a fixed rate; 0 until the first connection is up.
        self._pause: asyncio.TimerHandle | None = None
        self._began = 0.0
        self._sent = 0.0
        self._moving = False
        self.resting = False

    def __str__(self) -> str:
        asked = self._request.data[:60] if self._request else b"nothing"
        joined = "connected" if self._transport else "not connected"
        return f"user {self._user}, target {self._target}, {joined}, asked {asked!r}"

    # Connection handling.

    def connect(self) -> None:
        """Start connecting in the background. A request is sent once the connection is up."""
        self._task = asyncio.create_task(self._connect())

    async def _connect(self) -> None:
        loop = asyncio.get_running_loop()
        while True:
            host, port = self._load.targets[self._target]
            link = self.link = _Link(self)
            try:
                async with asyncio.timeout(TLS_CONNECT_SECONDS if self._load.tls else CONNECT_SECONDS):
                    await loop.create_connection(lambda link=link: link, host, port, ssl=self._load.tls)
            except OSError, TimeoutError:
                if self.link is not link or link.transport is not None:
                    return  # The connection was established and then lost; `lost` has handled that.
                if not self._fail("connection refused"):
                    return
                await asyncio.sleep(PAUSE_SECONDS)
            else:
                return

    def connected(self, transport: asyncio.Transport) -> None:
        """Resend the pending request on the new connection, or begin the next request."""
        self._transport = transport
        self._buffer = b""
        if self._request is None:
            self._begin()
        else:
            self._send()

    def lost(self) -> None:
        """Reconnect after a closed connection: to the next target after a failure, else to the target already selected."""
        self.link = self._transport = None
        if self._pause is not None:
            self._pause.cancel()
        moving, self._moving = self._moving, False
        if self.resting:
            return
        if self._request is None or moving or self._fail("connection lost"):
            self.connect()

    def close(self) -> None:
        """Stop sending requests and abort the connection."""
        self.resting = True
        if self._task is not None:
            self._task.cancel()
        if self._pause is not None:
            self._pause.cancel()
        if self._transport is not None:
            self._transport.abort()

    # Requests and responses.

    def _begin(self) -> None:
        if self._load.ending:
            self._rest()
            return
        if self._target != self._home:
            self._target = self._home
            assert self._transport is not None
            self._transport.abort()  # The abort triggers `lost`, which reconnects to the home target.
            return
        now = time.perf_counter()
        self._due = self._due or now + self._load.interval_seconds * self._random.random()
        if now < self._due:
            self._pause = asyncio.get_running_loop().call_later(self._due - now, self._request_next)
        else:
            self._request_next()

    def _request_next(self) -> None:
        self._request = self._load.script.next(self._user)
        self._began = time.perf_counter()
        if interval_seconds := self._load.interval_seconds:
            self._began = min(self._began, self._due)  # A timer may fire up to a millisecond early.
            self._due += interval_seconds * self._random.uniform(0.5, 1.5)
        self._send()

    def _send(self) -> None:
        assert self._transport is not None
        assert self._request is not None
        self._sent = time.perf_counter()
        self._transport.write(self._request.data)

    def received(self, data: bytes) -> None:
        """Buffer received bytes, and handle the response once it is complete."""
        if self._buffer:
            data = self._buffer + data
        head = data.find(b"\r\n\r\n")
        length_at = data.find(b"ontent-Length: ", 0, head) if head > 0 else -1
        if length_at < 0:
            if head > 0:
                self._load.tally.violate(f"an answer without a length: {data[:200]!r}")
            self._buffer = data
            return
        end = head + 4 + int(data[length_at + 15 : data.find(b"\r", length_at)])
        if len(data) < end:
            self._buffer = data
            return
        self._buffer = b""
        self._answered(int(data[9:12]), data[head + 4 : end], data.find(b"onnection: close", 0, head) > 0)

    def _answered(self, status: int, body: bytes, closing: bool) -> None:
        load = self._load
        request = self._request
        if request is None:
            load.tally.violate(f"an answer to no request: {status} {body[:200]!r}")
            return
        tally = load.tally
        tally.statuses[status] += 1
        if status in request.expected:
            tally.latencies.append(time.perf_counter() - self._began)
            wrong = load.script.done(self._user, request, status, body)
            if wrong is not None:
                tally.violate(wrong)
        elif status in NOT_NOW and load.script.may_fail:
            if self._fail(f"status {status}") and self._transport is not None:
                self._moving = True
                # The abort triggers `lost`, which retries the request on the next target.
                self._transport.abort()
            return
        else:
            tally.violate(f"status {status}: {request.data[:60]!r} was answered {body[:200]!r}")
        self._request = None
        if closing:
            assert self._transport is not None
            self._transport.close()
        else:
            self._begin()

    def _fail(self, why: str) -> bool:
        """Record a failed attempt and switch to the next node. Return False if the request is abandoned."""
        load = self._load
        load.tally.errors[why] += 1
        if not load.script.may_fail:
            load.tally.violate(f"{why} on a healthy cluster (target {self._target})")
        self._target = (self._target + 1) % len(load.targets)
        if self._request is not None and time.perf_counter() - self._began > GIVE_UP_SECONDS:
            load.tally.failed += 1
            load.tally.violate(f"no answer in {GIVE_UP_SECONDS} s: {self._request.data[:60]!r}, last: {why}")
            self._rest()
            return False
        return True

    def tick(self, now: float) -> None:
        """Abort the current attempt and record a violation if the response is overdue."""
        if self._request is not None and self._transport is not None and now - self._sent > ANSWER_SECONDS:
            self._load.tally.violate(f"no answer within {ANSWER_SECONDS} s from target {self._target}")
            self._transport.abort()

    def _rest(self) -> None:
        if not self.resting:
            self.resting = True
            self._load.rest()
