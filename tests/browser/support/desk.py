"""Shared helpers for the tests of desk."""

from __future__ import annotations

from typing import Any

from playwright.async_api import Locator, Page

from tests.api.conftest import PASSWORD, Node
from tests.api.support.front_desk import a_clerk
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, booked, set_clock
from tests.browser.pages import goto_as, row_action

NOW = f"{MONDAY}T10:20:00+03:00"


async def at_the_desk(node: Node, open_page: OpenPage, route: str = "desk", **options: Any) -> Page:
    """Open `route` as a clerk on Monday at 10:20. Alice and Bob have bookings from 10:00, and Carol from 14:00."""
    await a_clerk(node)
    for login, seat, hour, slots in (("alice", "A1", 10, 2), ("bob", "A2", 10, 1), ("carol", "A3", 14, 1)):
        await booked(node, await node.user(login), seat, MONDAY, hour, slots)
    node.replica.set_clock(NOW)
    page = await open_page("about:blank", **options)
    await set_clock(page, node)
    await goto_as(page, str(node.client.make_url(f"/#/{route}")), "clerk", PASSWORD)
    return page


def row(page: Page, name: str) -> Locator:
    """Locate the front desk's booking rows for the named person."""
    return page.locator("[data-booking]").filter(has=page.locator("strong", has_text=name))


async def act(page: Page, name: str, what: str) -> None:
    """Click the action `what` in the named person's booking row."""
    await row_action(row(page, name), what)
