"""Shared fixtures and helpers for the tests of webhooks."""

from __future__ import annotations

from collections.abc import AsyncIterator
from dataclasses import replace

import pytest
from aiohttp.test_utils import TestClient

from deskraft.api.app import build_app
from deskraft.node.config.delivery import OutboxConfig
from tests.api.conftest import (
    CHEAP,
    CONFIG,
    HOOK_HOST,
    SECRET,
    Node,
    _Server,
    bootstrap_cluster,
)
from tests.api.fake_replica import FakeReplica

HOOKS = "/api/v1/admin/webhooks"
ALLOWING = replace(CONFIG, outbox=OutboxConfig(webhook_allow=("127.0.0.1", HOOK_HOST)))


@pytest.fixture
async def allowing(replica: FakeReplica) -> AsyncIterator[Node]:
    """Yield a node whose configuration allows webhooks to loopback addresses."""
    await bootstrap_cluster(replica)
    app = build_app(
        replica, SECRET, ALLOWING, "n1", password_cost=CHEAP, budget_seconds=1.4, request_seconds=2.0
    )
    async with TestClient(_Server(app, replica)) as client:
        yield Node(client, replica)
