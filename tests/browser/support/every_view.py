"""Shared helpers for the tests of every view."""

from __future__ import annotations

from playwright.async_api import Page

from tests.browser.assertions import expect
from tests.browser.layout import SPACE_TABS, view_paths
from tests.browser.world import CLUSTER as CLUSTER


def routes() -> list[str]:
    """Return the routes of all views declared in the JavaScript sources."""
    spaces = [f"admin/space?id=loft&tab={tab}" for tab in SPACE_TABS]
    account = ["account?part=notifications", "account?part=security"]
    return sorted(view_paths() - {"admin/space"}) + spaces + account


async def go(page: Page, route: str) -> None:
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
