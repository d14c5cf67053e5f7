"""Finds the topmost dialog, submits it, and waits until it has closed."""

from playwright.async_api import Locator, Page

from tests.browser.assertions import expect


def dialog(page: Page) -> Locator:
    """Locate the topmost open dialog."""
    return page.locator("dialog[open]").last


async def press_in_dialog(page: Page, name: str) -> None:
    """Click the named button in the topmost dialog."""
    await dialog(page).get_by_role("button", name=name, exact=True).click()


async def submit_dialog(page: Page) -> None:
    await page.locator("dialog[open]").last.locator("form button:not([type=button])").click()


async def expect_no_dialog(page):
    await expect(page.locator("dialog[open]")).to_have_count(0)
