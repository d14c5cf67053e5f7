"""Opens the page's views, and waits until they have rendered."""

from typing import Any

from playwright.async_api import Page

from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.booking import stage
from tests.browser.conftest import OpenPage
from tests.browser.layout import SPACE_TABS, view_paths
from tests.browser.owners import set_clock
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll


def all_routes() -> list[str]:
    """Return the routes of all views declared in the JavaScript sources."""
    spaces = [f"admin/space?id=loft&tab={tab}" for tab in SPACE_TABS]
    account = ["account?part=notifications", "account?part=security"]
    return sorted(view_paths() - {"admin/space"}) + spaces + account


async def open_view(page: Page, route: str) -> None:
    """Navigate to the route and wait until the previous view is gone and the new view has fully rendered."""
    await page.evaluate(
        """(hash) => {
            document.querySelector(".view")?.setAttribute("data-before", "");
            location.hash = hash;
        }""",
        f"#/{route}",
    )
    await expect(page.locator("[data-before]")).to_have_count(0)
    view = page.locator(f".view-{route.partition('?')[0].replace('/', '-')}")
    await expect(view.locator("h1").first).to_be_visible()
    if route.partition("?")[0] == "book":
        await expect(
            view.locator(":is([role=gridcell], .book-tile, .book-desk, .week-day):visible").first
        ).to_be_visible()
    await expect(view.locator("[aria-busy=true]")).to_have_count(0)


async def open_admin_view(page: Page, route: str) -> None:
    """Navigate to an administration view and wait until it has rendered."""
    await page.evaluate("(hash) => { location.hash = hash; }", f"#/admin/{route}")
    await expect(page.locator(f".view-admin-{route.partition('?')[0]} h1")).to_be_visible()
    await expect(page.locator("main [aria-busy]")).to_have_count(0)


async def open_book_as_visitor(node: Node, open_page: OpenPage, space: str, day: str, **visitor: Any) -> Page:
    """Open the booking screen for a space and day as an anonymous visitor."""
    page = await open_page("about:blank", **visitor)
    await set_clock(page, node)
    await page.goto(str(node.client.make_url(f"/#/book?space={space}&date={day}")))
    await expect(stage(page)).to_have_attribute("data-day", f"{space} {day}")
    return page


async def assert_usable(page):
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)


async def expect_move_without_undo(page):
    """The text is read once, because a retrying assertion would pass when the toast expires."""
    text = await page.locator(".toast").text_content()
    assert "Moved" in text
    assert "Undo" not in text
