"""Tests of the `assert_accessible` helper."""

import pytest

from tests.browser.conftest import OpenPage
from tests.browser.pages import assert_accessible

CLEAN = '<html lang="en"><title>Desks</title><main><h1>Desks</h1></main></html>'
PLANTED = '<p style="color: #ccc">Pale text</p><button></button>'


async def test_accessibility_check_reports_violations_added_after_earlier_clean_check(
    open_page: OpenPage,
) -> None:
    """axe-core is injected once per document and must not reuse its first result."""
    page = await open_page("about:blank")
    await page.set_content(CLEAN)
    await assert_accessible(page)
    await page.locator("main").evaluate("(main, html) => main.insertAdjacentHTML('beforeend', html)", PLANTED)
    with pytest.raises(AssertionError, match=r"(?s)button-name.*color-contrast.*Pale text"):
        await assert_accessible(page)
