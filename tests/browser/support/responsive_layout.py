"""Shared helpers for the tests of responsive layout."""

from __future__ import annotations

from typing import Any

from playwright.async_api import Page

from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.booking import stage
from tests.browser.conftest import OpenPage
from tests.browser.owners import set_clock


async def at_home(node: Node, open_page: OpenPage, space: str, day: str, **visitor: Any) -> Page:
    """Open the booking screen for a space and day as an anonymous visitor."""
    page = await open_page("about:blank", **visitor)
    await set_clock(page, node)
    await page.goto(str(node.client.make_url(f"/#/book?space={space}&date={day}")))
    await expect(stage(page)).to_have_attribute("data-day", f"{space} {day}")
    return page
