"""Tests of space administration on real processes: closures that race bookings, and quotas under concurrent requests.

Nodes are killed during the tests, and must have the same state after they restart.
"""

import asyncio
import random
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from datetime import datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest
import pytest_asyncio

from deskraft.client._async_client import Client
from deskraft.client.admin.admin_spaces import Agreed
from deskraft.client.errors import OutcomeUnknown, Refused
from deskraft.client.models import Booking
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster, running_cluster
from scripts.tools.seeds import seed_of_run

PASSWORD = "a long pass phrase"
ZONE = ZoneInfo("Europe/Moscow")
DAY = datetime(2038, 3, 1, 8, tzinfo=ZONE)
MAX_CLOSING_ATTEMPTS = 50
# tests/integration/test_races.py covers both races in every run, but without killing nodes.
pytestmark = pytest.mark.nightly


@pytest_asyncio.fixture
async def cluster(tmp_path: Path) -> AsyncIterator[ProcessCluster]:
    """Yield a ready three-node cluster, and assert at teardown that no log contains a traceback."""
    async with running_cluster(tmp_path) as running:
        yield running
        running.assert_no_traceback()


@pytest_asyncio.fixture
async def log_in(cluster):
    """Yield a function that returns a logged-in client. The clients are closed even if the test fails."""
    async with AsyncExitStack() as stack:

        async def logged_in(login, password=PASSWORD, *, urls=cluster.urls, is_new=False):
            client = await stack.enter_async_context(Client(urls))
            if is_new:
                await client.register(login, password)
            await client.login(login, password)
            return client

        yield logged_in


async def _close_day(admin, date):
    """Close the day, and agree to each new list of affected bookings.

    If an attempt went to a node that died, the retry's `affected-changed` leaves the outcome unknown, so the key stays the same.
    """
    token = ""
    for _ in range(MAX_CLOSING_ATTEMPTS):
        try:
            agreed = Agreed(token, "cancel")
            return await admin.premises.set_days(
                "hq", date, reason="a pipe has burst", agreed=agreed, key="close-the-flooded-day"
            )
        except (Refused, OutcomeUnknown) as error:
            refusal = error.refusal if isinstance(error, OutcomeUnknown) else error
            if refusal is None or refusal.problem.affected is None:
                raise
            token = refusal.problem.affected.token
    raise AssertionError("the list never stood still")


async def _book(client: Client, seat: str, start: datetime) -> Booking | str:
    """Book the seat and return the booking, or the error code if the request is refused."""
    try:
        return await client.book("hq", seat, start)
    except Refused as refused:
        return refused.code


async def test_closing_a_day_cancels_all_bookings_made_concurrently_for_that_day(cluster, log_in):
    """Five users book while the leader is killed and an administrator closes the day, cancelling the affected bookings.

    In any order of events, the closure must count and cancel every booking on the closed day.
    """
    rng = random.Random(seed_of_run())
    admin = await log_in(ADMIN_LOGIN, ADMIN_PASSWORD)
    people = [await log_in(f"ada{number}", is_new=True) for number in range(5)]
    stop = asyncio.Event()

    async def crave(client: Client) -> set[str]:
        got = set()
        while not stop.is_set():
            answer = await _book(
                client, rng.choice(["A1", "A2", "A3"]), DAY + timedelta(hours=rng.randrange(14))
            )
            if isinstance(answer, Booking):
                got.add(answer.id)
            await asyncio.sleep(0.01)
        return got

    booked = [asyncio.create_task(crave(client)) for client in people]
    await asyncio.sleep(0.3)
    (await cluster.wait_for_leader()).kill()
    date = DAY.date().isoformat()
    try:
        done = await _close_day(admin, date)
    finally:
        stop.set()
        got = set().union(*await asyncio.gather(*booked))
    assert done.affected == done.cancelled == len(got)
    for client in people:
        mine = [booking async for booking in client.bookings()]
        assert {booking.status for booking in mine} <= {"cancelled"}
    assert await _book(people[0], "A1", DAY) == "closed"
    assert (await admin.availability("hq", date)).slots == []
    for node in cluster:
        if not node.alive:
            node.start()
    await cluster.wait_until_ready()
    await cluster.wait_until_equal()


async def test_quota_holds_for_concurrent_bookings_from_two_devices(cluster, log_in):
    """Of two concurrent bookings by one user on different nodes, exactly one succeeds. The quota survives killing all nodes."""
    admin = await log_in(ADMIN_LOGIN, ADMIN_PASSWORD)
    await admin.premises.revise("hq", policy={"live_bookings": 1})
    await log_in("bob", is_new=True)
    devices = [await log_in("bob", urls=[url]) for url in cluster.urls[:2]]
    for round_ in range(5):
        ends = await asyncio.gather(*(_book(device, f"A{n + 1}", DAY) for n, device in enumerate(devices)))
        won = [each for each in ends if isinstance(each, Booking)]
        assert len(won) == 1, (round_, ends)
        assert "too-many-live" in ends
        await devices[0].cancel(won[0].id)
    cluster.kill_all()
    for node in cluster:
        node.start()
    await cluster.wait_until_ready()
    assert isinstance(await _book(devices[0], "A1", DAY), Booking)
    assert await _book(devices[1], "A2", DAY) == "too-many-live"
    await cluster.wait_until_equal()
