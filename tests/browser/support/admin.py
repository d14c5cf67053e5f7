"""Shared helpers for the tests of admin."""

from __future__ import annotations

from playwright.async_api import Locator, Page

from tests.browser.assertions import expect


async def show(page: Page, route: str) -> None:
    """Navigate to an administration view and wait until it has rendered."""
    await page.evaluate("(hash) => { location.hash = hash; }", f"#/admin/{route}")
    await expect(page.locator(f".view-admin-{route.partition('?')[0]} h1")).to_be_visible()
    await expect(page.locator("main [aria-busy]")).to_have_count(0)


def dialog(page: Page) -> Locator:
    """Locate the topmost open dialog."""
    return page.locator("dialog[open]").last


async def send(page: Page, name: str) -> None:
    """Click the named button in the topmost dialog."""
    await dialog(page).get_by_role("button", name=name, exact=True).click()
