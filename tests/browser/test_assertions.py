"""Tests that our `expect` refuses what Playwright's refuses."""

import pytest
from playwright.async_api import Error

from tests.browser.assertions import expect


async def test_assertions_fail_on_wrong_missing_hidden_and_ambiguous_elements(open_page):
    page = await open_page("about:blank")
    await page.set_content("<h1>Free desks</h1><p>A1</p><p>A2</p><aside hidden>Note</aside>")
    await expect(page.locator("h1")).to_contain_text("desks")
    page.set_default_timeout(50)
    for selector, assertion, text in (
        ("h1", "to_have_text", "desks"),
        ("h1", "to_contain_text", "rooms"),
        ("h2", "to_contain_text", ""),
        ("p", "to_have_text", "A1"),
        ("p", "to_contain_text", "A1"),
    ):
        with pytest.raises(AssertionError):
            await getattr(expect(page.locator(selector)), assertion)(text, timeout=50)
    for selector in ("h2", "p", "aside"):
        with pytest.raises(Error):
            await expect(page.locator(selector)).to_be_visible()
