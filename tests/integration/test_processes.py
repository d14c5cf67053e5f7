"""Real processes and the client library: the first journey over three nodes, and no failed call while nodes
come and go.
"""

from __future__ import annotations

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
from deskraft.client.models import Booking
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster, running_cluster

PASSWORD = "a long pass phrase"
SOME_BOOKINGS = 20
PROGRESS_SECONDS = 20.0
TOMORROW = (datetime.now(UTC) + timedelta(days=1)).date().isoformat()  # the nodes have the real clock


@pytest_asyncio.fixture
async def cluster(tmp_path: Path) -> AsyncIterator[ProcessCluster]:
    """Three nodes, ready."""
    async with running_cluster(tmp_path) as running:
        yield running


async def test_register_here_log_in_there_book_elsewhere(cluster: ProcessCluster) -> None:
    """Each step on another node, each seen by the next at once; then all are equal."""
    n1, n2, n3 = cluster.urls
    async with Client(n1) as first:
        await first.register("ada", PASSWORD)
    async with Client(n2) as second:
        session = await second.login("ada", PASSWORD)
    async with Client(n3, session=session) as third:
        booked = await third.book_local("A1", TOMORROW, "10:00")
    async with Client(n1, session=session) as again:
        assert [booking.id async for booking in again.history()] == [booked.id]
        assert (await again.cancel(booked.id)).status == "cancelled"
    async with Client(n2) as administrator:
        await administrator.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        assert (await administrator.me()).role == "admin"
    await cluster.wait_until_equal()


class Booker:
    """Four who book slot by slot until they are told to stop; any failure of the client library fails the test."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._stop = False
        self.done: list[Booking] = []

    async def work(self, seat: str) -> None:
        """One of them."""
        for month in range(2, 13):
            for day in range(1, 29):
                for hour in range(8, 22):
                    if self._stop:
                        return
                    date = f"2038-{month:02}-{day:02}"
                    booked = await self._client.book_local(seat, date, f"{hour:02}:00", space="hq")
                    self.done.append(booked)

    async def goes_on(self, cluster: ProcessCluster) -> None:
        """Wait until some more bookings have been confirmed."""
        wanted = len(self.done) + SOME_BOOKINGS

        async def reached() -> bool:
            return len(self.done) >= wanted

        await cluster.wait_until(reached, PROGRESS_SECONDS, "nobody can book any more")

    def stop(self) -> None:
        """After what is under way."""
        self._stop = True


async def _under_load(cluster: ProcessCluster, trouble: Callable[[Booker], Awaitable[None]]) -> None:
    """Bookings of four clients while there is trouble."""
    async with Client(cluster.urls) as client:
        await client.register("ada", PASSWORD)
        await client.login("ada", PASSWORD)
        booker = Booker(client)
        async with asyncio.TaskGroup() as tasks:
            for number in range(1, 5):
                tasks.create_task(booker.work(f"A{number}"))
            try:
                await booker.goes_on(cluster)
                await trouble(booker)
                await booker.goes_on(cluster)
            finally:
                booker.stop()
        kept = {booking.id async for booking in client.history(limit=100)}
    assert {booking.id for booking in booker.done} == kept, "what was confirmed is what is there, once"


async def test_a_rolling_restart_fails_no_call(cluster: ProcessCluster) -> None:
    """SIGTERM to each node in turn under load, back again: exit status 0 each, no call fails, nothing is lost."""

    async def roll(booker: Booker) -> None:
        for node in list(cluster):
            assert await node.terminate() == 0
            node.start()
            await cluster.wait_until_ready()
            await booker.goes_on(cluster)

    await _under_load(cluster, roll)
    await cluster.wait_until_equal()


async def test_killing_the_leader_fails_no_call(cluster: ProcessCluster) -> None:
    """SIGKILL to the leader under load: the others go on, and it comes back equal."""

    async def kill(booker: Booker) -> None:
        leader = await cluster.wait_for_leader()
        leader.kill()
        await cluster.wait_for_leader()
        await booker.goes_on(cluster)
        leader.start()
        await cluster.wait_until_ready()

    await _under_load(cluster, kill)
    await cluster.wait_until_equal()


@pytest.mark.nightly  # of a hundred in every run: tests/integration/test_promises.py
async def test_one_winner(cluster: ProcessCluster) -> None:
    """Thirty at once over all nodes for one seat and hour: one 201, the others 409 with places that are free."""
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
        assert time.monotonic() - begun < 10
    finally:
        await asyncio.gather(*(one.close() for one in clients))
    assert ends == {"won": 1, "seat-taken, others offered": 29}


async def test_a_paused_leader_fails_no_call(cluster: ProcessCluster) -> None:
    """SIGSTOP to the leader under load: it accepts connections and says nothing, and yet every call ends well."""

    async def pause(booker: Booker) -> None:
        leader = await cluster.wait_for_leader()
        leader.pause()
        await cluster.wait_for_leader(not_=leader)
        await booker.goes_on(cluster)
        leader.resume()

    await _under_load(cluster, pause)
    await cluster.wait_until_equal()


async def test_two_programs_renew_one_kept_session(cluster: ProcessCluster) -> None:
    """Both hold the same ended access token and refresh key: neither is taken for a thief, also minutes later."""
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
