"""Web Push subscriptions, which are available only if the cluster has a single public HTTPS URL."""

from collections.abc import AsyncIterator
from dataclasses import replace

import pytest
from aiohttp.test_utils import TestClient

from deskraft.api.app import build_app
from deskraft.node.delivery.transports.push_encryption import POINT_BYTES, to_bytes
from tests.api.conftest import CHEAP, CONFIG, SECRET, Node, _Server, bootstrap_cluster, expect_problem
from tests.api.examples import example_of
from tests.api.fake_replica import FakeReplica

DEVICES = "/api/v1/me/devices"
BODY = example_of("POST", "/api/v1/me/devices")


@pytest.fixture
async def public(replica: FakeReplica) -> AsyncIterator[Node]:
    """Yield a node that is configured with a public HTTPS URL."""
    await bootstrap_cluster(replica)
    config = replace(CONFIG, web=replace(CONFIG.web, public_url="https://desks.example"))
    app = build_app(replica, SECRET, config, "n1", password_cost=CHEAP)
    async with TestClient(_Server(app, replica)) as client:
        yield Node(client, replica)


async def test_push_subscription_is_added_and_removed(public: Node) -> None:
    alice = await public.user("alice")
    found = await (await public.get(DEVICES, alice)).json()
    assert len(to_bytes(found["public_key"])) == POINT_BYTES
    assert found["items"] == []
    added = await public.post(DEVICES, BODY, alice)
    assert added.status == 201
    device = await added.json()
    assert (await (await public.get(DEVICES, alice)).json())["items"] == [device]
    assert (await (await public.get("/api/v1/me/export", alice)).json())["devices"] == [device]
    assert (await public.delete(f"{DEVICES}/{device['id']}", alice)).status == 204
    assert (await (await public.get(DEVICES, alice)).json())["items"] == []


@pytest.mark.parametrize(
    ("field", "value"),
    [
        ("endpoint", "http://push.example/1"),
        ("endpoint", "https://127.0.0.1/"),
        ("p256dh", "AAAA"),
        ("auth", "!"),
    ],
)
async def test_invalid_push_subscription_is_rejected(public: Node, field: str, value: str) -> None:
    answer = await public.post(DEVICES, {**BODY, field: value}, await public.user("alice"))
    problem = await expect_problem(answer, 422, "invalid-body")
    assert [each["pointer"] for each in problem["errors"]] == [f"/{field}"]


async def test_push_is_unavailable_without_public_url(node: Node) -> None:
    alice = await node.user("alice")
    assert (await (await node.get(DEVICES, alice)).json())["public_key"] is None
    await expect_problem(await node.post(DEVICES, BODY, alice), 409, "no-push")
