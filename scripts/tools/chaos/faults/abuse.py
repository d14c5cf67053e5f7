"""Abuse faults: login bursts, password hashing floods, idempotency key floods, floods of reads and stalled readers.

Each abuser uses its own loopback address (Linux accepts all of 127/8), because nodes identify anonymous clients by address. The
normal clients share another address, like an office, and the main check is how well they are served meanwhile
(`scripts.tools.chaos.service.honest`). A fault that can detect that it was not limited also reports that as a violation.
"""

import asyncio
import os
import socket
import time
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from pathlib import Path
from typing import Any

import aiohttp

from deskraft.api.auth.login_throttle import UNCOUNTED
from deskraft.statemachine.accounts.login_throttle.rules import TERMS
from scripts.tools.chaos.faults import heavy
from scripts.tools.chaos.faults.nemesis import Nemesis
from scripts.tools.chaos.faults.testbed import FaultSetupError
from scripts.tools.cluster import heavy_writes
from scripts.tools.cluster.cluster import NodeProcess
from scripts.tools.cluster.raw import PASSWORD

LOG_IN = "/api/v1/auth/login"
REGISTER = "/api/v1/auth/register"
NOTIFICATIONS = "/api/v1/me/notifications"
GUESSES_AT_ONCE = 84
BURST_SECONDS = 5.0  # Minimum duration of a login burst.
# Upper bounds on the passwords verified during one burst. Each node admits UNCOUNTED attempts on its own. The log admits its
# free attempts before it starts to delay, plus one after each delay.
MOST_GUESSES_OF_NODE = UNCOUNTED
MOST_GUESSES_OF_LOG = TERMS["n"].free + 5
HASHES_AT_ONCE = 60  # More than a node's password hashing queue holds.
FILLERS = 4
FILLING_AT_ONCE = 12
FILL_SECONDS = 20.0  # Maximum duration of a key flood, which should reach the idempotency key limit sooner.
READS_AT_ONCE = 100
CROWD = 200  # Addresses that each keep one expensive read in flight.
UNCACHED_DAYS = 300  # A flood of reads asks for more different days than a node caches.
SLOW_READERS = 100
UNREAD_REQUESTS = 40  # Pipelined requests per slow reader, enough for the responses to fill every buffer.
COMING_SECONDS = 0.002  # Delay between opening two slow readers.
COME_SECONDS = 5.0
# A node disconnects a stalled reader after ten seconds; the rest is slack for a busy machine.
CUT_SECONDS = 20.0
RECEIVE_BYTES = 4096


@asynccontextmanager
async def _anonymous_client(address: str) -> AsyncIterator[Callable[..., Awaitable[tuple[int, Any]]]]:
    """Yield a function that sends a request from the source IP `address` and returns (status, JSON body), or (0, None) on failure."""
    connector = aiohttp.TCPConnector(limit=0, local_addr=(address, 0))
    timeout = aiohttp.ClientTimeout(total=5)
    async with aiohttp.ClientSession(connector=connector, timeout=timeout) as session:

        async def send(
            node: NodeProcess, path: str, body: dict[str, Any] | None, *, method: str = "POST", **headers: str
        ) -> tuple[int, Any]:
            named = {name.replace("_", "-"): value for name, value in headers.items()}
            try:
                async with session.request(method, node.url + path, json=body, headers=named) as answer:
                    return answer.status, await answer.json(content_type=None)
            except aiohttp.ClientError, TimeoutError, OSError, ValueError:
                return 0, None

        yield send


def _require_any(statuses: Counter[int], *expected: int) -> None:
    """Raise FaultSetupError unless some request of the abuse got a status which shows that it reached its target."""
    if not any(statuses[status] for status in expected):
        raise FaultSetupError(f"its requests got only these statuses: {sorted(statuses)}")


async def log_in_burst(nemesis: Nemesis, seconds: float) -> None:
    """Send repeated bursts of password guesses for one login to all nodes. Only a few of the passwords may be verified."""
    nodes = list(nemesis.cluster)
    login = f"guessed-{nemesis.rng.getrandbits(40):x}"
    statuses = Counter[int]()
    with nemesis.injecting("log-in-burst", down=False):
        async with _anonymous_client("127.66.1.1") as send:
            until = time.monotonic() + max(seconds, BURST_SECONDS)
            while time.monotonic() < until:
                responses = await asyncio.gather(
                    *(
                        send(
                            nodes[number % len(nodes)],
                            LOG_IN,
                            {"login": login, "password": f"guess {number}"},
                        )
                        for number in range(GUESSES_AT_ONCE)
                    )
                )
                statuses.update(status for status, _ in responses)
                await asyncio.sleep(0.2)
    _require_any(statuses, 401, 429)
    if statuses[401] > MOST_GUESSES_OF_LOG + MOST_GUESSES_OF_NODE * len(nodes):
        nemesis.verdict.behaviour.append(
            f"log-in-burst: {statuses[401]} passwords of one login were verified"
        )


async def hash_flood(nemesis: Nemesis, seconds: float) -> None:
    """From one address, overload a node's password hasher with logins and registrations under random names."""
    node = nemesis.victim()
    statuses = Counter[int]()

    async def request(send: Callable[..., Awaitable[tuple[int, Any]]], until: float) -> None:
        while time.monotonic() < until:
            login = f"nobody-{nemesis.rng.getrandbits(40):x}"
            path = nemesis.rng.choice((LOG_IN, REGISTER))
            # The password is too weak, so registration fails.
            status, _ = await send(node, path, {"login": login, "password": login + "1"})
            statuses[status] += 1
            await asyncio.sleep(0.0 if status in (401, 422) else 0.1)

    with nemesis.injecting("hash-flood", node.id, down=False):
        async with _anonymous_client("127.66.2.1") as send:
            until = time.monotonic() + seconds
            await asyncio.gather(*(request(send, until) for _ in range(HASHES_AT_ONCE)))
    _require_any(statuses, 401, 429)


async def key_flood(nemesis: Nemesis, seconds: float) -> None:
    """Make a few accounts write with ever new idempotency keys, up to the cluster's limit.

    Runs with this fault lower that limit (`scripts.tools.chaos.reduced_limits`).
    """
    nodes = list(nemesis.cluster)
    statuses = Counter[int]()

    async def fill(send: Callable[..., Awaitable[tuple[int, Any]]], login: str, until: float) -> None:
        credentials = {"login": login, "password": PASSWORD}
        token = ""
        while not token and time.monotonic() < until:
            node = nemesis.rng.choice(nodes)
            await send(node, REGISTER, credentials, Idempotency_Key=login)
            status, response = await send(node, LOG_IN, credentials)
            token = response["access_token"] if status == 200 else ""

        async def write() -> None:
            nonlocal until
            while time.monotonic() < until:
                status, _ = await send(
                    nemesis.rng.choice(nodes), NOTIFICATIONS, {"address": None, "language": "en"}, method="PUT",
                    Idempotency_Key=f"{nemesis.rng.getrandbits(64):x}", Authorization=f"Bearer {token}",
                )  # fmt: skip
                statuses[status] += 1
                if status == 429:
                    until = min(until, time.monotonic() + seconds)
                await asyncio.sleep(0.0 if status == 200 else 0.1)

        await asyncio.gather(*(write() for _ in range(FILLING_AT_ONCE)))

    with nemesis.injecting("key-flood", down=False):
        async with _anonymous_client("127.66.3.1") as send:
            until = time.monotonic() + FILL_SECONDS
            await asyncio.gather(*(fill(send, f"filler-{number}", until) for number in range(FILLERS)))
    _require_any(statuses, 200, 429)


async def read_flood(nemesis: Nemesis, seconds: float) -> None:
    """As one user or one anonymous address, keep many expensive reads in flight on one member.

    HEAD runs the handler of GET, and keeps the large bodies out of the proxies, which also carry the ordinary requests.
    """
    node = nemesis.victim()
    space = f"/api/v1/spaces/{heavy_writes.SPACE}"
    credentials = {"login": f"reader-{nemesis.rng.getrandbits(40):x}", "password": PASSWORD}
    headers: dict[str, str] = {}
    statuses = Counter[int]()

    async def read(send: Callable[..., Awaitable[tuple[int, Any]]], until: float) -> None:
        while time.monotonic() < until:
            day = heavy_writes.day_after(nemesis.rng.randrange(UNCACHED_DAYS))
            path = nemesis.rng.choice((f"{space}/availability?date={day}", f"{space}/now"))
            status, _ = await send(node, path, None, method="HEAD", **headers)
            statuses[status] += 1
            if status == 200:
                nemesis.heavy_requests[f"HEAD {path.partition('?')[0]}"] += 1
            else:
                await asyncio.sleep(0.1)

    with nemesis.injecting("read-flood", node.id, down=False):
        await heavy.make_space(nemesis)
        async with _anonymous_client("127.66.5.1") as send:
            if nemesis.rng.random() < 0.5:
                await send(node, REGISTER, credentials)
                status, response = await send(node, LOG_IN, credentials)
                if status != 200:
                    raise FaultSetupError(f"the reader's log-in got status {status}")
                headers["Authorization"] = f"Bearer {response['access_token']}"
            until = time.monotonic() + seconds
            await asyncio.gather(*(read(send, until) for _ in range(READS_AT_ONCE)))
    _require_any(statuses, 200)


async def read_crowd(nemesis: Nemesis, seconds: float) -> None:
    """From many anonymous addresses, keep one member busy with expensive reads."""
    node = nemesis.victim()
    path = f"/api/v1/spaces/{heavy_writes.SPACE}/now"
    statuses = Counter[int]()

    async def read(send: Callable[..., Awaitable[tuple[int, Any]]], until: float) -> None:
        while time.monotonic() < until:
            status, _ = await send(node, path, None, method="HEAD")
            statuses[status] += 1
            if status == 200:
                nemesis.heavy_requests[f"HEAD {path}"] += 1
            else:
                await asyncio.sleep(0.1)

    with nemesis.injecting("read-crowd", node.id, down=False):
        await heavy.make_space(nemesis)
        async with AsyncExitStack() as stack:
            senders = [
                await stack.enter_async_context(_anonymous_client(f"127.66.6.{1 + number}"))
                for number in range(CROWD)
            ]
            until = time.monotonic() + seconds
            await asyncio.gather(*(read(send, until) for send in senders))
    _require_any(statuses, 200)


async def slow_readers(nemesis: Nemesis, _seconds: float) -> None:
    """Open many connections that request large responses and never read them. The member must disconnect them."""
    node = nemesis.victim()
    host, _, port = node.api.rpartition(":")
    request = f"GET /openapi.json HTTP/1.1\r\nHost: {node.api}\r\n\r\n".encode() * UNREAD_REQUESTS
    held: list[socket.socket] = []
    loop = asyncio.get_running_loop()
    with nemesis.injecting("slow-readers", node.id, down=False):
        before = _files(node)
        try:
            for _ in range(SLOW_READERS):
                reader = socket.socket()
                held.append(reader)
                reader.setblocking(False)
                reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BYTES)
                reader.bind(("127.66.4.1", 0))
                with suppress(OSError):  # Another fault may take the member down meanwhile.
                    await loop.sock_connect(reader, (host, int(port)))
                    await loop.sock_sendall(reader, request)
                # Yield to the event loop, which also runs the proxies between the members.
                await asyncio.sleep(COMING_SECONDS)
            most = before + SLOW_READERS // 2
            if not await _until(lambda: _files(node) > most, COME_SECONDS):
                raise FaultSetupError(f"{node.id} did not accept the connections")
            if not await _until(lambda: _files(node) <= most, CUT_SECONDS):
                nemesis.verdict.behaviour.append(
                    f"slow-readers: {node.id} has not disconnected them in {CUT_SECONDS:.0f} s"
                )
        finally:
            for reader in held:
                reader.close()


async def _until(reached: Callable[[], bool], seconds: float) -> bool:
    give_up_at = time.monotonic() + seconds
    while not reached():
        if time.monotonic() > give_up_at:
            return False
        await asyncio.sleep(0.1)
    return True


def _files(node: NodeProcess) -> int:
    """Return the member's number of open file descriptors, or 0 if it is not running."""
    try:
        return len(os.listdir(Path("/proc") / str(node.pid) / "fd"))
    except OSError:
        return 0
