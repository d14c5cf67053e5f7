"""Tests of the client library on real processes: no call fails while nodes restart, die or pause."""

import asyncio
import time
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path

import msgspec
import pytest
import pytest_asyncio

from deskraft.client._async_client import Client
from deskraft.client.errors import Refused, Unauthenticated
from scripts.tools.chaos.library_load import LibraryLoad, library_load
from scripts.tools.chaos.workload import SPACE_RULES
from scripts.tools.cluster.cluster import SPACES, ProcessCluster, running_cluster

PASSWORD = "a long pass phrase"
SOME_BOOKINGS = 20
# The nodes use the real clock, so the date must be in the future.
TOMORROW = (datetime.now(UTC) + timedelta(days=1)).date().isoformat()


@pytest_asyncio.fixture
async def cluster(tmp_path: Path) -> AsyncIterator[ProcessCluster]:
    """Yield a ready three-node cluster."""
    async with running_cluster(tmp_path, spaces=[*SPACES, SPACE_RULES]) as running:
        yield running


async def _under_load(cluster: ProcessCluster, trouble: Callable[[LibraryLoad], Awaitable[None]]) -> None:
    """Run `trouble` while four people work, then check that no call failed and no booking was lost or doubled."""
    async with library_load(cluster, people=4, per_second=1000) as load:
        await load.progress(SOME_BOOKINGS)
        await trouble(load)
        await load.progress(SOME_BOOKINGS)
    assert not load.failed
    assert (await load.check()).failures == []


async def test_no_client_call_fails_during_rolling_restart(cluster: ProcessCluster) -> None:
    """Under load, each node in turn gets SIGTERM, exits with status 0 and restarts. No call fails and no booking is lost."""

    async def roll(load: LibraryLoad) -> None:
        for node in list(cluster):
            assert await node.terminate() == 0
            node.start()
            await cluster.wait_until_ready()
            await load.progress(SOME_BOOKINGS)

    await _under_load(cluster, roll)


async def test_no_client_call_fails_when_leader_is_killed(cluster: ProcessCluster) -> None:
    """After SIGKILL to the leader under load, the other nodes keep serving, and the restarted node catches up."""

    async def kill(load: LibraryLoad) -> None:
        leader = await cluster.wait_for_leader()
        leader.kill()
        await cluster.wait_for_leader()
        await load.progress(SOME_BOOKINGS)
        leader.start()
        await cluster.wait_until_ready()

    await _under_load(cluster, kill)


@pytest.mark.nightly  # The regular suite covers this with 100 requests in tests/integration/test_api_guarantees.py.
async def test_one_of_30_concurrent_bookings_succeeds(cluster: ProcessCluster, speed) -> None:
    """Of 30 concurrent requests for one slot across all nodes, one succeeds and the rest are refused with alternatives."""
    async with Client(cluster.urls) as client:
        await client.register("ada", PASSWORD)
        session = await client.login("ada", PASSWORD)
    clients = [Client(cluster.urls[number % 3], session=session) for number in range(30)]

    async def attempt(one: Client) -> str:
        try:
            await one.book_local("A1", TOMORROW, "10:00")
        except Refused as refused:
            return f"{refused.code}, {'others' if refused.alternatives else 'no others'} offered"
        return "won"

    try:
        begun = time.monotonic()
        ends = Counter(await asyncio.gather(*(attempt(one) for one in clients)))
        assert time.monotonic() - begun < speed.limit(10)
    finally:
        await asyncio.gather(*(one.close() for one in clients))
    assert ends == {"won": 1, "seat-taken, others offered": 29}


async def test_no_client_call_fails_while_leader_is_paused(cluster: ProcessCluster) -> None:
    """After SIGSTOP under load, the leader accepts connections but never responds. Every client call still succeeds."""

    async def pause(load: LibraryLoad) -> None:
        leader = await cluster.wait_for_leader()
        leader.pause()
        await cluster.wait_for_leader(not_=leader)
        await load.progress(SOME_BOOKINGS)
        leader.resume()

    await _under_load(cluster, pause)


async def test_two_clients_can_refresh_same_session_concurrently(cluster: ProcessCluster) -> None:
    """Two clients share an expired access token and a refresh token. Both can refresh without triggering token theft detection."""
    async with Client(cluster.urls) as client:
        await client.register("ada", PASSWORD)
        session = msgspec.structs.replace(await client.login("ada", PASSWORD), expires_at=0.0)
    async with (
        Client(cluster.urls[0], session=session) as one,
        Client(cluster.urls[1], session=session) as two,
    ):
        assert (await asyncio.gather(one.me(), two.me()))[0].login == "ada"
        assert one.session is not None
        assert two.session is not None
        assert one.session.refresh_token == two.session.refresh_token
        await one.refresh()
        assert (await two.me()).login == "ada"
    async with Client(cluster.urls[2], session=one.session) as three:
        await three.logout()
    async with Client(cluster.urls[0], session=one.session) as four:
        with pytest.raises(Unauthenticated):
            await four.me()
