"""Tests that the current release starts on an earlier release's data that holds a committed, expensive `cancel-days` entry."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest

from deskraft.client._async_client import Client
from deskraft.client.models import Wish
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    NODE_COMMAND,
    ROOT,
    SPACES,
    running_cluster,
)
from scripts.tools.release import wheel

PASSWORD = "a long pass phrase"


@pytest.mark.nightly
@pytest.mark.timeout(300)
async def test_slow_log_entry_committed_by_old_release_is_applied_after_upgrade(tmp_path):
    (file,) = (ROOT / "tests/fixtures/a0419170").glob("*.whl")
    released = wheel.install(file, tmp_path / "released")
    spaces = [{**SPACES[0], "seats": [f"A{number}" for number in range(128)]}]
    days = [str(datetime.now(UTC).date() + timedelta(days=ahead)) for ahead in range(2, 64)]
    async with (
        running_cluster(tmp_path, spaces=spaces, program=released) as cluster,
        Client(cluster.urls) as client,
    ):
        await cluster.wait_for_version(2)
        await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await client.premises.revise("hq", policy={"one_seat_at_a_time": True})
        await client.register("ada-lovelace", PASSWORD)
        await client.login("ada-lovelace", PASSWORD)
        for hour in range(8, 22, 2):
            await client.book_local("A0", days[0], f"{hour:02}:00")
        for number in range(20):
            await client.wait_for(
                "hq", date=days[0], clock=f"{8 + number % 10:02}:00", slots=2 + number // 10
            )
        for hour in range(8, 16):
            await client.plan(Wish("hq", "A0", date=days[1], time=f"{hour:02}:00"), "FREQ=DAILY;COUNT=60")
        index, _ = await cluster.wait_until_equal()
        heavy = asyncio.create_task(client.cancel_days(days[1], days[-1]))

        async def committed():
            """Return whether the entry has committed: the nodes are too busy applying it to respond, or a node has applied it."""
            seen = await cluster.statuses()
            return len(seen) < 2 or any(each.applied_index > index for each in seen.values())

        await cluster.wait_until(committed, 60, "the entry is not committed")
        cluster.kill_all()
        heavy.cancel()
        await asyncio.gather(heavy, return_exceptions=True)

        for node in cluster:
            node.program = NODE_COMMAND
            node.start()
        await cluster.wait_until_ready(timeout_seconds=180)
        await cluster.wait_until_equal(60)
        statuses = [booking.status async for booking in client.history()]
        assert (statuses.count("cancelled"), statuses.count("confirmed")) == (480, 7)
        cluster.assert_no_traceback()
