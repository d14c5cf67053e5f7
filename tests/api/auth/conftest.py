"""The callers of the tests of permissions, and the delivery tests' node, whose webhooks hold secrets."""

from dataclasses import replace

import pytest

from tests.api.conftest import CONFIG, bootstrap_cluster, serving
from tests.api.delivery.conftest import webhook_node
from tests.api.support.callers import set_up_callers

__all__ = ["webhook_node"]


@pytest.fixture
async def callers(replica, request_seconds, monkeypatch):
    """Yield the callers of a node with a public URL, which a device for push messages needs."""
    public = replace(CONFIG, web=replace(CONFIG.web, public_url="https://desks.example"))
    monkeypatch.setattr("tests.api.conftest.CONFIG", public)
    await bootstrap_cluster(replica)
    async with serving(replica, request_seconds) as node:
        yield await set_up_callers(node)
