"""Tests that the event feed survives leader kills, is identical on all nodes after snapshots, and does not delay shutdown."""

import asyncio
import time
from contextlib import AsyncExitStack
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from deskraft.client._async_client import Client
from deskraft.client.events import FeedEvent, Reset
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster, running_cluster
from tests.speed import assert_best_of_three

PASSWORD = "a long pass phrase"
BOOKINGS = 24
WAIT_SECONDS = 30.0
STOP_SECONDS = 5.0  # Shutdown grace period for in-flight requests. Open streams must not use it up.


async def follow(client: Client, found: list[FeedEvent | Reset], **asked: str) -> None:
    async for result in client.events(after="0", **asked):  # type: ignore[arg-type]  # No filters are passed here.
        found.append(result)


async def feed_of(client: Client) -> list[FeedEvent]:
    items: list[FeedEvent] = []
    place: str | None = "0"
    while place is not None:
        page = await client.events_page(place, limit=20)
        items, place = items + page.items, page.next
    return items


async def wait_for_event(readers: list[list[FeedEvent | Reset]], count: int) -> None:
    async with asyncio.timeout(WAIT_SECONDS):
        # The lists are filled from sockets, so there is no event to wait on.
        while not all(len(found) >= count for found in readers):  # noqa: ASYNC110
            await asyncio.sleep(0.02)


async def book_through_kills(cluster: ProcessCluster, client: Client) -> None:
    start = (datetime.now(UTC) + timedelta(days=3)).replace(hour=9, minute=0, second=0, microsecond=0)
    for number in range(BOOKINGS):
        if number % 10 == 5:
            leader = await cluster.wait_for_leader()
            leader.kill()
            leader.start()
        await client.book(
            "hq", f"A{number % 3 + 1}", start + timedelta(days=1 + number // 12, hours=number // 3 % 4)
        )


async def slowest_stop_under_streams(cluster: ProcessCluster) -> float:
    """Open a stream on every node, stop the nodes in turn, and return the seconds of the slowest stop."""
    for node in cluster:
        if not node.alive:
            node.start()
    await cluster.wait_until_ready()
    stops = []
    async with AsyncExitStack() as streams:
        for node in cluster:
            stream = await streams.enter_async_context(cluster.session.get(f"{node.url}/api/v1/events"))
            assert (stream.status, stream.content_type) == (200, "text/event-stream")
        for node in cluster:
            begun = time.monotonic()
            assert await node.terminate() == 0
            stops.append(time.monotonic() - begun)
    return max(stops)


@pytest.mark.timeout(180)
async def test_feed_readers_miss_no_event_across_leader_kills(tmp_path: Path) -> None:
    async with running_cluster(tmp_path, extra={"snapshot_every_entries": 8}) as cluster:
        async with Client(cluster.urls) as ada, Client(cluster.urls) as root, Client(cluster.urls) as anybody:
            await ada.register("ada", PASSWORD)
            await ada.login("ada", PASSWORD)
            await root.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            readers: list[list[FeedEvent | Reset]] = [[] for _ in range(3)]
            following = [
                asyncio.create_task(follow(client, found))
                for client, found in zip((ada, root, anybody), readers, strict=True)
            ]
            await book_through_kills(cluster, ada)
            await cluster.wait_until_ready()
            await cluster.wait_until_equal()
            for url in cluster.urls:
                for client, found in zip((ada, root, anybody), readers, strict=True):
                    session = client.session
                    async with Client([url], session=session) as one:
                        wanted = await feed_of(one)
                    await wait_for_event([found], len(wanted))
                    assert found == wanted, f"as {url} tells it"
            booked = [
                result
                for result in readers[0]
                if isinstance(result, FeedEvent) and result.type == "deskraft.booking.confirmed"
            ]
            assert len({result.data["booking_id"] for result in booked}) == len(booked) == BOOKINGS
            assert {result.type for result in readers[2] if isinstance(result, FeedEvent)} <= {
                "deskraft.space.created",
                "deskraft.seat.state",
            }
            await assert_best_of_three(lambda: slowest_stop_under_streams(cluster), STOP_SECONDS)
            for task in following:
                task.cancel()
            await asyncio.gather(*following, return_exceptions=True)
        cluster.assert_no_traceback()
