"""Tests on real processes that account changes made on one node apply at once on all nodes and survive a leader kill."""

import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import pytest_asyncio

from deskraft.client._async_client import Client
from deskraft.client.errors import Refused
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    NodeProcess,
    ProcessCluster,
    running_cluster,
)

PASSWORD = "a long pass phrase"
LONG_SECONDS = 7  # A login delay that outlasts an election.
pytestmark = pytest.mark.timeout(120)


@pytest_asyncio.fixture
async def cluster(tmp_path: Path) -> AsyncIterator[ProcessCluster]:
    """Yield a ready three-node cluster, and assert at teardown that no log contains a traceback."""
    async with running_cluster(tmp_path) as running:
        yield running
        running.assert_no_traceback()


class Person:
    """A plain HTTP client with an optional access token. Each request returns (status, error code, body)."""

    def __init__(self, session: aiohttp.ClientSession, token: str = "") -> None:
        self._session = session
        self.token = token
        self.retry_after = 0

    async def request(self, method: str, url: str, body: Any = None, **headers: str) -> tuple[int, str, Any]:
        named = {**headers, **({"Authorization": f"Bearer {self.token}"} if self.token else {})}
        async with self._session.request(method, url, json=body, headers=named) as answer:
            self.retry_after = int(answer.headers.get("Retry-After", "0"))
            payload = await answer.json(content_type=None) if await answer.read() else {}
            code = payload.get("type", "").rpartition(":")[2] if answer.status >= 400 else ""
            return answer.status, code, payload

    async def log_in(self, url: str, login: str, password: str = PASSWORD) -> tuple[int, str, Any]:
        status, code, result = await self.request(
            "POST", f"{url}/api/v1/auth/login", {"login": login, "password": password}
        )
        if status == 200:
            self.token = result["access_token"]
        return status, code, result


async def test_user_block_applies_on_every_node_immediately(cluster: ProcessCluster) -> None:
    one, two, three = cluster.urls
    async with aiohttp.ClientSession() as session:
        admin, ann = Person(session), Person(session)
        body = {"login": "annie", "password": PASSWORD}
        status, _, user = await ann.request("POST", f"{one}/api/v1/auth/register", body)
        assert status == 201
        assert (await ann.log_in(two, "annie"))[0] == 200
        assert (await admin.log_in(three, ADMIN_LOGIN, ADMIN_PASSWORD))[0] == 200
        acts = f"/api/v1/admin/users/{user['id']}"
        for blocker in (one, two, three):
            assert (await ann.log_in(blocker, "annie"))[0] == 200
            assert (await ann.request("GET", f"{blocker}/api/v1/me"))[0] == 200
            assert (await admin.request("POST", f"{blocker}{acts}/block"))[0] == 204
            for node in (one, two, three):  # The very next request must fail, even without a minimum index.
                assert (await ann.request("GET", f"{node}/api/v1/me"))[:2] == (401, "unauthenticated")
            ann.token = ""
            assert (await ann.log_in(two, "annie"))[:2] == (403, "user-blocked")
            assert (await admin.request("POST", f"{blocker}{acts}/unblock"))[0] == 204
        status, _, page = await admin.request("GET", f"{two}/api/v1/admin/audit")
        assert status == 200
        assert [each["what"] for each in page["items"]] == ["user-unblocked", "user-blocked"] * 3
        assert {each["subject"] for each in page["items"]} == {user["id"]}


async def test_login_throttling_survives_leader_kill(cluster: ProcessCluster) -> None:
    """Logins fail until the throttling delay outlasts an election, and then the leader is killed.

    The first definite response from each remaining node must still be `too-many-attempts`.
    """
    async with aiohttp.ClientSession() as session:
        stranger, ann = Person(session), Person(session)
        leader = await cluster.wait_for_leader()
        others = [node for node in cluster if node is not leader]
        body = {"login": "annie", "password": PASSWORD}
        assert (await ann.request("POST", f"{leader.url}/api/v1/auth/register", body))[0] == 201
        status, _, tokens = await ann.log_in(others[0].url, "annie")
        assert status == 200

        async def delayed_for_long(node: NodeProcess) -> bool:
            code = (await stranger.log_in(node.url, "annie", "wrong one"))[1]
            assert code in ("too-many-attempts", "wrong-credentials"), code
            return code == "too-many-attempts" and stranger.retry_after >= LONG_SECONDS

        async def everywhere() -> bool:
            return all([await delayed_for_long(node) for node in cluster])

        await cluster.wait_until(everywhere, 40.0, "the nodes do not delay log-ins alike")
        delayed_until = time.monotonic() + LONG_SECONDS - 1
        leader.kill()
        for node in others:
            code = "unavailable"
            while code in ("unavailable", "outcome-unknown"):
                code = (await stranger.log_in(node.url, "annie", "wrong one"))[1]
            assert code == "too-many-attempts" or time.monotonic() > delayed_until, (node.id, code)
        known = {**body, "device_token": tokens["device_token"]}
        assert (await ann.request("POST", f"{others[1].url}/api/v1/auth/login", known))[0] == 200, (
            "the user's own device"
        )
        assert (await ann.request("GET", f"{others[0].url}/api/v1/me"))[0] == 200


async def test_client_library_supports_account_management(cluster: ProcessCluster) -> None:
    async with Client(cluster.urls) as admin, Client(cluster.urls) as ann:
        await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        user = await ann.register("annie", PASSWORD)
        first = await ann.login("annie", PASSWORD)
        again = await ann.login("annie", PASSWORD)
        assert first.device_token and again.device_token
        assert len(await ann.people.sessions()) == 2
        await ann.people.change_password(PASSWORD, "another pass phrase")
        (mine,) = await ann.people.sessions()
        assert mine.current
        assert [each.login async for each in admin.people.users(search="ann")] == ["annie"]
        assert await admin.people.find("ANNIE") == user.id
        once = await admin.people.reset_password(user.id)
        await ann.login("annie", once)
        with pytest.raises(Refused) as refused:
            await ann.people.export()
        assert refused.value.code == "password-change-needed"
        await ann.people.change_password(once, PASSWORD)
        export = await ann.people.export()
        assert (export.profile.id, export.bookings) == (user.id, [])
        await admin.people.promote(user.id)
        await admin.people.demote(user.id)
        await ann.people.erase(PASSWORD)
        assert ann.session is None
        page = await admin.people.audit_page(limit=3)
        assert [each.what for each in page.items] == ["account-erased", "user-demoted", "user-promoted"]
