"""Tests of baskets, moves, series and the waitlist on three real nodes, with steps spread over the nodes and with races."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
import pytest_asyncio

from deskraft.client._async_client import Client
from deskraft.client.errors import Refused
from deskraft.client.models import Booking, Wish
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster, running_cluster

PASSWORD = "a long pass phrase"
DAY = "2038-02-02"  # This date is a Tuesday.


@pytest_asyncio.fixture
async def cluster(tmp_path: Path) -> AsyncIterator[ProcessCluster]:
    """Yield a ready three-node cluster."""
    async with running_cluster(tmp_path) as running:
        yield running


async def _client(url: str, login: str) -> Client:
    client = Client(url)
    await client.register(login, PASSWORD)
    await client.login(login, PASSWORD)
    return client


async def test_multi_seat_and_recurring_bookings_moves_and_waitlist_work_across_nodes(
    cluster: ProcessCluster,
) -> None:
    """Bookings made on one node can be moved, passed to the waitlist and cancelled on others. All nodes end in the same state."""
    n1, n2, n3 = cluster.urls
    async with (
        await _client(n1, "ada") as ada,
        await _client(n2, "bob") as bob,
        Client(n3, session=ada.session) as elsewhere,
    ):
        places = [Wish("hq", seat, date=DAY, time="10:00") for seat in ("A1", "A2")]
        first, second = await ada.basket(places)
        with pytest.raises(Refused) as caught:
            await bob.basket([Wish("hq", "A3", date=DAY, time="10:00"), places[0]])
        assert [item.code for item in caught.value.problem.items] == ["ok", "seat-taken"]
        waiting = await bob.wait_for("hq", "A1", date=DAY, clock="10:00")
        assert (waiting.status, waiting.position) == ("waiting", 1)
        moved = await elsewhere.move(first.id, date=DAY, clock="12:00")
        assert moved.id == first.id
        (got,) = await bob.waitings()
        assert got.status == "promoted", "the place that was left went to the line"
        assert got.booking_id is not None
        assert (await bob.booking(got.booking_id)).seat_id == "A1"
        assert [step.kind for step in await ada.steps(first.id)] == ["confirmed", "moved"]
        planned = await bob.plan(Wish("hq", "A2", date=DAY, time="14:00"), "FREQ=WEEKLY;COUNT=4")
        assert [item.code for item in planned.items] == ["ok"] * 4
        given_up = await bob.cancel_series(planned.id, reason="moving away")
        assert len(given_up.cancelled) == 4
        assert (await ada.cancel(second.id, reason="ill")).status == "cancelled"
    async with Client(n2) as administrator:
        await administrator.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        assert (await administrator.set_grace("hq", 15)).grace_minutes == 15
    await cluster.wait_until_equal()


@pytest.mark.nightly  # The regular suite covers this in tests/integration/test_races.py.
async def test_concurrent_requests_for_cancelled_seat_or_same_move_target_have_one_winner(
    cluster: ProcessCluster,
) -> None:
    """A cancelled seat goes to the waitlist, not to concurrent bookers. Of two concurrent moves to one seat, one succeeds."""
    n1, n2, n3 = cluster.urls
    async with (
        await _client(n1, "ada") as ada,
        await _client(n2, "bob") as bob,
        await _client(n3, "eve") as eve,
    ):
        booking = await ada.book_local("A1", DAY, "10:00", space="hq")
        await bob.wait_for("hq", "A1", date=DAY, clock="10:00")

        async def snipe() -> str:
            try:
                return (await eve.book_local("A1", DAY, "10:00", space="hq")).status
            except Refused as refused:
                return refused.code

        outcomes = await asyncio.gather(
            *(snipe() for _ in range(5)), ada.cancel(booking.id), *(snipe() for _ in range(5))
        )
        assert {each for each in outcomes if isinstance(each, str)} == {"seat-taken"}, (
            "nobody was quicker than the line"
        )
        assert [each.status for each in await bob.waitings()] == ["promoted"]

        one = await ada.book_local("A2", DAY, "12:00", space="hq")
        other = await eve.book_local("A3", DAY, "12:00", space="hq")

        async def move(client: Client, target: Booking) -> str:
            try:
                return (await client.move(target.id, seat_id="A1", date=DAY, clock="13:00")).status
            except Refused as refused:
                return refused.code

        assert sorted(await asyncio.gather(move(ada, one), move(eve, other))) == ["confirmed", "seat-taken"]
        live = [await client.booking(each.id) for client, each in ((ada, one), (eve, other))]
        assert sorted(each.seat_id for each in live) in (["A1", "A2"], ["A1", "A3"]), (
            "the loser has the old place still"
        )
        assert {each.status for each in live} == {"confirmed"}
    await cluster.wait_until_equal()
