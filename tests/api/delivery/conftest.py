"""A node that may call webhooks on this machine, and the office with rooms of the booking tests."""

from collections.abc import AsyncIterator

import pytest
from aiohttp.test_utils import TestClient

from deskraft.api.app import build_app
from tests.api.booking.conftest import room_office
from tests.api.conftest import CHEAP, SECRET, Node, _Server, bootstrap_cluster
from tests.api.fake_replica import FakeReplica
from tests.api.support.delivery import LOOPBACK_WEBHOOKS_CONFIG

__all__ = ["room_office"]


@pytest.fixture
async def webhook_node(replica: FakeReplica) -> AsyncIterator[Node]:
    """Yield a node whose configuration allows webhooks to loopback addresses."""
    await bootstrap_cluster(replica)
    app = build_app(
        replica,
        SECRET,
        LOOPBACK_WEBHOOKS_CONFIG,
        "n1",
        password_cost=CHEAP,
        budget_seconds=1.4,
        request_seconds=2.0,
    )
    async with TestClient(_Server(app, replica)) as client:
        yield Node(client, replica)
