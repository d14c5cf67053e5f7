"""Acts on a cluster of real processes as an operator or a member does, and waits for the effect."""

import asyncio
import os
import signal
import sys
from collections.abc import Callable, Coroutine
from datetime import UTC, datetime, timedelta
from os import kill
from pathlib import Path
from typing import Any

from deskraft.client._async_client import Client
from deskraft.client.events import FeedEvent
from scripts.tools.chaos.faults.archive import archive_metrics
from scripts.tools.cluster.cluster import ADMIN_PASSWORD, LEADER_SECONDS, NodeProcess, ProcessCluster, ended

COMMAND_SECONDS = 60
BACKUP_SECONDS = 40.0
NEW_SECRET_LINE = "another line of the secret file, long enough"
ARCHIVE_SECONDS = 60.0
SOON_SECONDS = 30.0
POLL_SECONDS = 0.1


async def run_deskraft(cluster: ProcessCluster, *words: str, home: Path) -> tuple[int, str]:
    """Run a `deskraft` command and return its exit status and combined output."""
    environment = {
        **os.environ,
        "DESKRAFT_SERVER": ",".join(cluster.urls),
        "DESKRAFT_PASSWORD": ADMIN_PASSWORD,
        "XDG_CONFIG_HOME": str(home),
        "HOME": str(home),
    }
    return await ended([sys.executable, "-m", "deskraft.console", *words], environment, COMMAND_SECONDS)


async def make_sample_bookings(cluster: ProcessCluster) -> dict[str, str]:
    """Register a new user, make three bookings and cancel one. Return the status of each booking by id."""
    start = (datetime.now(UTC) + timedelta(days=3)).replace(hour=9, minute=0, second=0, microsecond=0)
    async with Client(cluster.urls) as client:
        await client.register("ada-lovelace", "a long pass phrase")
        await client.login("ada-lovelace", "a long pass phrase")
        made = [await client.book("hq", f"A{number}", start) for number in (1, 2, 3)]
        await client.cancel(made[0].id)
        return {booking.id: booking.status async for booking in client.history()}


async def feed_of(admin: Client) -> list[FeedEvent]:
    """Return all events of the feed, in order."""
    found: list[FeedEvent] = []
    after: str | None = None
    while True:
        page = await admin.events_page(after)
        found += page.items
        if page.next is None:
            return found
        after = page.next


async def reload_by_signal(cluster: ProcessCluster, changed: str) -> None:
    """Send SIGHUP to every node, and wait until each logs that it has reloaded the setting `changed`."""
    before = {node.id: node.log.read_text(encoding="utf-8").count("event=reloaded") for node in cluster}
    for node in cluster:
        kill(node.pid, signal.SIGHUP)

    async def is_reported() -> bool:
        texts = {node.id: node.log.read_text(encoding="utf-8") for node in cluster}
        return all(text.count("event=reloaded") > before[node_id] for node_id, text in texts.items())

    await cluster.wait_until(is_reported, LEADER_SECONDS, "not every node reads its files again")
    for node in cluster:
        (last,) = [line for line in node.last_run() if "event=reloaded" in line][-1:]
        assert f"changed={changed} " in last, last


async def wait_for_archive_metric(cluster: ProcessCluster, node: NodeProcess, name: str, value: int) -> None:
    async def reached() -> bool:
        return (await archive_metrics(cluster, node)).get(name) == value

    await cluster.wait_until(reached, ARCHIVE_SECONDS, f"{name} of {node.id} is not {value}")


async def wait_until(
    reached: Callable[[], Coroutine[Any, Any, bool]], what: str, seconds: float = SOON_SECONDS
) -> None:
    """Poll until `reached` returns true. Raise AssertionError after `seconds`."""
    try:
        async with asyncio.timeout(seconds):
            while not await reached():  # noqa: ASYNC110 - The condition changes in other processes, so it must be polled.
                await asyncio.sleep(POLL_SECONDS)
    except TimeoutError:
        raise AssertionError(f"not within {seconds:g} s: {what}") from None
