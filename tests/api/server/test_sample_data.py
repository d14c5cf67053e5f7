"""The demo's sample data is completed after interruptions, and its customer is an hourly one."""

from datetime import UTC, datetime, timedelta
from typing import Any
from unittest.mock import patch

import pytest

from deskraft import AsyncClient
from deskraft.api.app import SERVICES
from deskraft.api.sample_texts import SAMPLE_LOGIN
from deskraft.api.server.bootstrap import bootstrap_cluster
from deskraft.demo import SAMPLE
from deskraft.demo.world import CUSTOMER_VISITS, furnish
from deskraft.node.config.cluster_file import load_config
from tests.api.conftest import serving
from tests.api.fake_replica import FakeReplica
from tests.api.support.browser_sessions import page_headers
from tests.api.support.responses import expect_ok

PASSWORD = "a pass phrase for the demo"


async def furnish_until(url: str, owner: type, name: str) -> None:
    """Run `furnish`, and interrupt it after its first call of a method of the client."""
    method = getattr(owner, name)

    async def call_and_interrupt(*args: Any, **options: Any) -> None:
        await method(*args, **options)
        raise InterruptedError

    with patch.object(owner, name, call_and_interrupt), pytest.raises(InterruptedError):
        await furnish([url], "admin", PASSWORD, PASSWORD)


@pytest.mark.system
async def test_interrupted_sample_data_is_completed_once_and_has_an_hourly_customer(
    request_seconds: float,
) -> None:
    now = datetime.now(UTC)
    async with serving(FakeReplica(now.isoformat()), request_seconds) as node:
        url = str(node.client.make_url(""))
        passwords = node.client.app[SERVICES].passwords
        await bootstrap_cluster(node.replica, load_config(SAMPLE).bootstrap, passwords, PASSWORD)
        async with AsyncClient([url]) as client:
            for part, name in (
                (client, "set_directory"),
                (client.groups, "create"),
                (client.passes, "grant"),
                (client.rooms, "book_series"),
            ):
                await furnish_until(url, type(part), name)
            await furnish([url], "admin", PASSWORD, PASSWORD)
            await client.login("admin", PASSWORD)
            space = await client.space("hq")
            assert (len(space.seats), len(space.pictures), len(space.special_days)) == (40, 1, 1)
            assert sorted(balance.granted for balance in (await client.passes.balances()).items) == [
                2,
                10,
                10,
                20,
            ]
            assert len(await client.waitings()) == len(await client.assignments.of_space("hq")) == 1
            await client.login(SAMPLE_LOGIN, PASSWORD)
            assert len((await client.series_page()).items) == 1
            assert (await client.week()).team_size

        response = await node.client.post(
            "/api/v1/auth/browser/sample", json={"customer": True}, headers=page_headers(node)
        )
        token = (await expect_ok(response))["access_token"]
        week = await expect_ok(await node.get("/api/v1/me/week", token))
        assert not (week["team_size"] or week["has_habit"] or week["has_colleagues"])
        visits = (await expect_ok(await node.get("/history", token)))["items"]
        assert len(visits) == len(CUSTOMER_VISITS)
        assert all(datetime.fromisoformat(visit["ends_at"]) < now - timedelta(1) for visit in visits)
