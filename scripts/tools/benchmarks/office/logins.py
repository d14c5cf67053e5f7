"""Benchmark `logins`: an office behind one address logs in on new devices, first all at once and then with typos."""

import asyncio
import time
from argparse import Namespace
from contextlib import closing
from pathlib import Path

import msgspec

from deskraft.client._async_client import Client
from deskraft.client.errors import DeskraftError
from deskraft.demo import log_progress
from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.people import Requester, SetupFailedError, compose, credentials
from scripts.tools.cluster.cluster import ProcessCluster, running_cluster
from scripts.tools.cluster.listeners import allow_descriptors

PEOPLE = 500
OPEN_FILES = 4_096
PATIENCE_SECONDS = 180.0  # The page repeats a log-in on a busy cluster for this long.
TYPOS = 25
RIGHT_PASSWORDS = 155
AT_ONCE = 5  # Concurrent log-ins after the typos: too few to overload the node.


async def _gets_in(nodes: ProcessCluster, number: int) -> bool:
    """Log in with the Python client, which retries while the cluster is busy."""
    urls = nodes.urls
    first = number % len(urls)
    user = credentials(number)
    async with Client(urls[first:] + urls[:first], deadline_seconds=PATIENCE_SECONDS) as client:
        try:
            await client.login(user["login"], user["password"])
        except DeskraftError:
            return False
    return True


async def _refused_after_typos(address: tuple[str, int]) -> int:
    slots = asyncio.Semaphore(AT_ONCE)

    async def attempt(body: dict[str, str]) -> int:
        async with slots:
            with closing(Requester(address)) as requester:
                status, _ = await requester.raw(
                    compose("POST", "/api/v1/auth/login", msgspec.json.encode(body), b"")
                )
        return status

    for number in range(TYPOS):
        if await attempt(credentials(number) | {"password": "a mistyped pass phrase"}) == 200:
            raise RuntimeError("a wrong password was accepted")
    statuses = await asyncio.gather(*(attempt(credentials(number)) for number in range(RIGHT_PASSWORDS)))
    return sum(status != 200 for status in statuses)


async def run(folder: Path, _: Namespace) -> dict[str, float]:
    """Run both kinds of log-ins on one cluster."""
    if not allow_descriptors(OPEN_FILES):
        raise SetupFailedError(f"the case logins needs `ulimit -n {OPEN_FILES}`")
    async with running_cluster(folder, spaces=cases.SPACES) as nodes:
        log_progress(f"registering {PEOPLE} users (two argon2 hashes each)")
        world = await common.world_on(nodes, PEOPLE)
        log_progress("logging in")
        began = time.monotonic()
        results = await asyncio.gather(*(_gets_in(nodes, number) for number in range(PEOPLE)))
        figures = {"logins.seconds": time.monotonic() - began, "logins.failed": results.count(False)}
        figures["logins.refused"] = await _refused_after_typos(nodes.addresses[0])
        await common.audit(nodes, world)
    return figures
