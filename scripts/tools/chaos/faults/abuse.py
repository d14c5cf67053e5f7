"""Abusive clients: log-in bursts, hashing floods, idempotency keys that fill the memory, stalled readers.

Each comes from an address of its own (Linux answers for the whole of 127/8), because nodes identify anonymous clients by address. The storm's
own people share another one, as an office does, and what counts is how they are served meanwhile (`scripts.tools.chaos.checker.honest`). Where an
abuse can see by itself that it was not bounded, it says so as well.
"""

from __future__ import annotations

import asyncio
import os
import socket
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any

import aiohttp

from deskraft.api.auth.login_throttle import UNCOUNTED
from deskraft.statemachine.accounts.login_throttle.rules import TERMS
from scripts.tools.chaos.faults.field import Field
from scripts.tools.cluster.cluster import NodeProcess
from scripts.tools.cluster.raw import PASSWORD

LOG_IN, REGISTER, NOTIFICATIONS = "/api/v1/auth/login", "/api/v1/auth/register", "/api/v1/me/notifications"
GUESSES_AT_ONCE = 84
BURST_SECONDS = 5.0  # at least
# That may be looked at in so short a time: what each node lets in by itself, what the log does before it delays, and one after each delay.
MOST_GUESSES_OF_NODE, MOST_GUESSES_OF_LOG = UNCOUNTED, TERMS["n"].free + 5
HASHES_AT_ONCE = 60  # more than may wait at a node
FILLERS, FILLING_AT_ONCE = 4, 12
FILL_SECONDS = 20.0  # at most, until no more keys are remembered for them
SLOW_READERS = 100
UNREAD_REQUESTS = 40  # of each; their answers fill every buffer on the way
COMING_SECONDS = 0.002  # between two of them
COME_SECONDS = 5.0
CUT_SECONDS = 20.0  # who takes nothing is cut after ten; the rest is for a machine that is busy
RECEIVE_BYTES = 4096


@asynccontextmanager
async def _anonymous_client(address: str) -> AsyncIterator[Callable[..., Awaitable[tuple[int, Any]]]]:
    """How somebody at that address posts: status and document; 0 when there was no answer."""
    connector = aiohttp.TCPConnector(limit=0, local_addr=(address, 0))
    timeout = aiohttp.ClientTimeout(total=5)
    async with aiohttp.ClientSession(connector=connector, timeout=timeout) as session:

        async def send(
            node: NodeProcess, path: str, body: dict[str, Any], *, method: str = "POST", **headers: str
        ) -> tuple[int, Any]:
            named = {name.replace("_", "-"): value for name, value in headers.items()}
            try:
                async with session.request(method, node.url + path, json=body, headers=named) as answer:
                    return answer.status, await answer.json(content_type=None)
            except (aiohttp.ClientError, TimeoutError, OSError, ValueError):
                return 0, None

        yield send


async def log_in_burst(at: Field, seconds: float) -> None:
    """Many passwords for one login arrive together, at all nodes, again and again. Hardly any may be looked at."""
    nodes = list(at.cluster)
    login = f"guessed-{at.rng.getrandbits(40):x}"
    looked_at = 0
    with at.striking("log-in-burst", down=False):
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
                looked_at += sum(status == 401 for status, _ in responses)
                await asyncio.sleep(0.2)
    if looked_at > MOST_GUESSES_OF_LOG + MOST_GUESSES_OF_NODE * len(nodes):
        at.wrong.append(f"log-in-burst: {looked_at} passwords of one login were looked at at once")


async def hash_flood(at: Field, seconds: float) -> None:
    """One address asks a node for more hashes than it can make: log-ins of ever other people, and passwords to be checked."""
    node = at.victim()

    async def request(send: Callable[..., Awaitable[tuple[int, Any]]], until: float) -> None:
        while time.monotonic() < until:
            login = f"nobody-{at.rng.getrandbits(40):x}"
            path = at.rng.choice((LOG_IN, REGISTER))
            # too weak to register
            status, _ = await send(node, path, {"login": login, "password": login + "1"})
            await asyncio.sleep(0.0 if status in (401, 422) else 0.1)

    with at.striking("hash-flood", node.id, down=False):
        async with _anonymous_client("127.66.2.1") as send:
            until = time.monotonic() + seconds
            await asyncio.gather(*(request(send, until) for _ in range(HASHES_AT_ONCE)))


async def key_flood(at: Field, seconds: float) -> None:
    """A few accounts write under ever new keys, as many as the cluster takes. Members remember few in such a storm
    (`scripts.tools.chaos.scaled`).
    """
    nodes = list(at.cluster)

    async def fill(send: Callable[..., Awaitable[tuple[int, Any]]], login: str, until: float) -> None:
        credentials = {"login": login, "password": PASSWORD}
        token = ""
        while not token and time.monotonic() < until:
            node = at.rng.choice(nodes)
            await send(node, REGISTER, credentials, Idempotency_Key=login)
            status, response = await send(node, LOG_IN, credentials)
            token = response["access_token"] if status == 200 else ""

        async def write() -> None:
            nonlocal until
            while time.monotonic() < until:
                status, _ = await send(
                    at.rng.choice(nodes), NOTIFICATIONS, {"address": None, "language": "en"}, method="PUT",
                    Idempotency_Key=f"{at.rng.getrandbits(64):x}", Authorization=f"Bearer {token}",
                )  # fmt: skip
                if status == 429:
                    until = min(until, time.monotonic() + seconds)
                await asyncio.sleep(0.0 if status == 200 else 0.1)

        await asyncio.gather(*(write() for _ in range(FILLING_AT_ONCE)))

    with at.striking("key-flood", down=False):
        async with _anonymous_client("127.66.3.1") as send:
            until = time.monotonic() + FILL_SECONDS
            await asyncio.gather(*(fill(send, f"filler-{number}", until) for number in range(FILLERS)))


async def slow_readers(at: Field, _seconds: float) -> None:
    """A crowd asks a member for much and reads nothing, until it is cut."""
    node = at.victim()
    host, _, port = node.api.rpartition(":")
    request = f"GET /openapi.json HTTP/1.1\r\nHost: {node.api}\r\n\r\n".encode() * UNREAD_REQUESTS
    held: list[socket.socket] = []
    loop = asyncio.get_running_loop()
    with at.striking("slow-readers", node.id, down=False):
        before = _files(node)
        try:
            for _ in range(SLOW_READERS):
                reader = socket.socket()
                held.append(reader)
                reader.setblocking(False)
                reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BYTES)
                reader.bind(("127.66.4.1", 0))
                with suppress(OSError):  # the member may be struck by something else meanwhile
                    await loop.sock_connect(reader, (host, int(port)))
                    await loop.sock_sendall(reader, request)
                # the wires between members are this process, and must not stand still
                await asyncio.sleep(COMING_SECONDS)
            most = before + SLOW_READERS // 2
            await _until(lambda: _files(node) > most, COME_SECONDS)
            if not await _until(lambda: _files(node) <= most, CUT_SECONDS):
                at.wrong.append(f"slow-readers: {node.id} has not cut them in {CUT_SECONDS:.0f} s")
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
    """How many files and connections a member has open; 0 when it does not run."""
    try:
        return len(os.listdir(Path("/proc") / str(node.pid) / "fd"))
    except OSError:
        return 0
