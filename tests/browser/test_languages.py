"""Browser test of additional languages, which are JSON locale files fetched on demand."""

import json
from pathlib import Path

import pytest

import deskraft.api.static_site
from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import TUESDAY, own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll

LOCALES = Path(deskraft.api.static_site.__file__).parent / "web" / "locales"


@pytest.mark.parametrize("language", [pytest.param("de", marks=pytest.mark.nightly), "kk"])
async def test_selected_language_is_applied_and_survives_reload(
    node: Node, open_page: OpenPage, language: str
) -> None:
    words = json.loads((LOCALES / f"{language}.json").read_text(encoding="utf-8"))
    await node.register("alice")
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}", device="phone")
    await page.locator("#language").select_option(label=words["language.name"])
    await expect(page.locator("html")).to_have_attribute("lang", language)
    await expect(page.locator("[data-view=history]")).to_have_text(words["history.title"])
    await assert_no_sideways_scroll(page)
    await page.reload()
    await page.locator("[data-view=mine]").click()
    await expect(page.get_by_role("heading", level=1)).to_have_text(words["mine.title"])
    await expect(page.locator("main")).to_contain_text(words["mine.empty"])
    await assert_accessible(page)
