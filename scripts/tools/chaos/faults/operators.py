"""Operator actions under load, using only the public API: replace a lost disk, transfer leadership and request snapshots."""

import asyncio
import contextlib
import random
import shutil
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path

from deskraft.client._async_client import Client
from deskraft.client.errors import DeskraftError, NoNodeAnswers, Refused
from scripts.tools.chaos.faults.nemesis import READY_SECONDS, Nemesis, ensure_running
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, NodeProcess

RETRY_SECONDS = 0.2
TRANSIENT = ("change-pending", "not-caught-up", "member-alive", "would-lose-quorum", "overloaded")


async def patiently[T](request: Callable[[], Awaitable[T]]) -> T:
    """Call `request`, retrying for up to READY_SECONDS while the cluster is unreachable or returns a transient error."""
    give_up_at = time.monotonic() + READY_SECONDS
    while True:
        try:
            return await request()
        except (Refused, NoNodeAnswers) as error:
            passing = isinstance(error, NoNodeAnswers) or error.code in TRANSIENT
            if not passing or time.monotonic() > give_up_at:
                raise
        await asyncio.sleep(RETRY_SECONDS)


@contextlib.asynccontextmanager
async def operator(nemesis: Nemesis) -> AsyncIterator[Client]:
    """Yield a client that is logged in as the administrator. Log out afterwards, because exceeding 50 sessions evicts the user's oldest."""
    async with Client(nemesis.cluster.urls, random=random.Random(nemesis.rng.random())) as client:
        await patiently(lambda: client.login(ADMIN_LOGIN, ADMIN_PASSWORD))
        yield client
        await patiently(client.logout)


async def replace(nemesis: Nemesis, seconds: float) -> None:
    """Simulate the permanent loss of a member's disk: replace the member and restart it with an empty data directory."""
    node = nemesis.victim()
    with nemesis.injecting("replace", node.id):
        await fetch_anew(nemesis, node, seconds / 2)


async def fetch_anew(nemesis: Nemesis, node: NodeProcess, away_seconds: float = 0.0) -> None:
    """Kill the member, wipe its data, replace it in the cluster and restart it. Return once it is a voter again."""
    async with operator(nemesis) as client:
        node.kill()
        await asyncio.to_thread(_empty, node.data_dir)
        await asyncio.sleep(away_seconds)
        disk = await _disk_of(client, node)
        await patiently(lambda: client.replace_member(node.id, disk))
        await ensure_running(nemesis, [node])
        give_up_at = time.monotonic() + READY_SECONDS
        while await _disk_of(client, node) in ("", disk):
            if time.monotonic() > give_up_at:
                raise TimeoutError(f"{node.id} does not vote again\n{node.tail()}")
            await asyncio.sleep(RETRY_SECONDS)


def _empty(folder: Path) -> None:
    """Delete the contents of `folder`. The folder itself stays, because it may be a mount point."""
    for path in folder.iterdir():
        if path.is_dir():
            shutil.rmtree(path)
        else:
            path.unlink()


async def request_snapshot(nemesis: Nemesis, node: NodeProcess) -> None:
    """Request a snapshot on the member to cause disk activity. A failure to write the snapshot is ignored."""
    async with operator(nemesis) as client:
        with contextlib.suppress(DeskraftError):
            await client.write_snapshot(node.url)


async def _disk_of(client: Client, node: NodeProcess) -> str:
    """Return the member's disk incarnation id, or an empty string if it has none or is not a voter."""
    seen = await patiently(client.cluster)
    member = next(each for each in seen.members if each.id == node.id)
    return (member.incarnation or "") if member.voter else ""


async def hand_over(nemesis: Nemesis, _seconds: float) -> None:
    """Transfer leadership to another member through the admin API. All members keep running."""
    with nemesis.injecting("hand-over", nemesis.leader, down=False):
        async with operator(nemesis) as client:
            await patiently(client.transfer_leadership)
