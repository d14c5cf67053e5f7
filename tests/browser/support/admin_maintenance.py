"""Shared fixtures and helpers for the tests of admin maintenance."""

from __future__ import annotations

import pytest_asyncio
from playwright.async_api import Page

from tests.api.conftest import PASSWORD, Node
from tests.browser.conftest import OpenPage
from tests.browser.pages import goto_as


@pytest_asyncio.fixture(loop_scope="session")
async def page(node: Node, open_page: OpenPage) -> Page:
    """Return a page logged in as `root`, a newly promoted administrator with a password, on an empty screen."""
    user_id = await node.register("root")
    answer = await node.post(f"/api/v1/admin/users/{user_id}/promote", None, await node.admin())
    assert answer.status == 204
    opened = await open_page("about:blank")
    await goto_as(opened, str(node.client.make_url("/#/history")), "root", PASSWORD)
    return opened
