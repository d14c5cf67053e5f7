"""Shared helpers for the tests of desk plans."""

from __future__ import annotations

from typing import Any

from playwright.async_api import Page

from tests.api.conftest import PASSWORD, Node
from tests.api.support.front_desk import BOOKINGS, a_clerk
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, set_clock
from tests.browser.pages import goto_as


async def desk(node: Node, open_page: OpenPage, **options: Any) -> Page:
    await a_clerk(node)
    page = await open_page("about:blank", **options)
    await set_clock(page, node)
    await goto_as(
        page,
        str(node.client.make_url(f"/#/desk?space=hq&date={MONDAY}").with_host("127.0.0.1")),
        "clerk",
        PASSWORD,
    )
    await expect(page.locator(".desk [role=status]")).to_be_visible()
    return page


async def submit(page: Page) -> None:
    await page.locator("dialog[open]").last.locator("form button:not([type=button])").click()


async def places(node: Node, token: str) -> list[tuple[str, str]]:
    items = (await (await node.get(BOOKINGS, token)).json())["items"]
    return [(each["seat_id"], each["status"]) for each in items]
