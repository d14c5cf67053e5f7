"""Tests that a webhook receiver gets every committed booking, and no other, while leaders are killed under load."""

import json
from pathlib import Path

import pytest

from deskraft.client._async_client import Client
from scripts.tools.chaos.consumers import find_violations
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, running_cluster
from scripts.tools.cluster.load import under_load
from scripts.tools.servers.receiver import receiving
from tests.integration.support.clusters import feed_of

WRITERS = 8
CAUGHT_UP_SECONDS = 120.0


@pytest.mark.timeout(300)
@pytest.mark.parametrize(("kills", "bookings"), [(2, 120), pytest.param(5, 240, marks=pytest.mark.nightly)])
async def test_webhook_gets_all_committed_events_across_leader_kills(
    tmp_path: Path, kills: int, bookings: int
) -> None:
    writes_per_leader = 2 * bookings // (kills + 1)  # Some writes lose a race, and cause no event.
    async with receiving() as receiver:
        extra = {"outbox": {"webhook_allow": [f"127.0.0.1:{receiver.port}"]}}
        async with running_cluster(tmp_path, extra=extra) as cluster, Client(cluster.urls) as admin:
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await admin.webhooks.create(receiver.url, types=["deskraft.booking"])
            async with under_load(cluster, WRITERS, seed=1) as load:
                for _ in range(kills):
                    await load.progress(writes_per_leader)
                    leader = await cluster.wait_for_leader()
                    leader.kill()
                    await cluster.wait_for_leader()
                    leader.start()
                    await cluster.wait_until_ready()
                await load.progress(writes_per_leader)
            events = [event for event in await feed_of(admin) if event.type.startswith("deskraft.booking.")]
            committed = {event.id: event.subject for event in events}
            await receiver.until(
                lambda: committed.keys() <= {delivery.id for delivery in receiver.received}, CAUGHT_UP_SECONDS
            )
            cluster.assert_no_traceback()
    assert find_violations(committed, [json.loads(delivery.body) for delivery in receiver.received]) == []
    assert len(committed) >= bookings
