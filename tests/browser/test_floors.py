"""Browser test of floor plans with several floors and zones."""

import pytest

from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.booking import bar, tile
from tests.browser.conftest import OpenPage
from tests.browser.owners import TUESDAY, own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll

HQ = "/api/v1/admin/spaces/hq"


@pytest.mark.parametrize(
    ("language", "device"), [("en", "desktop"), pytest.param("ru", "phone", marks=pytest.mark.nightly)]
)
async def test_switching_floor_shows_its_zones_and_seats(
    node: Node, open_page: OpenPage, language: str, device: str
) -> None:
    await node.user("alice")
    admin = await node.admin()
    for seat, x, floor in (("A1", 0, "1"), ("A2", 1, "1"), ("A3", 0, "2"), ("B1", 2, "2")):
        body = {"x": x, "y": 0, "floor": floor, "turn": 180, "zone": f"Hall {floor}"}
        assert (await node.patch(f"{HQ}/seats/{seat}", body, admin)).status == 200
    page = await own_screen(
        node, open_page, f"book?space=hq&date={TUESDAY}", language=language, device=device
    )
    desks = page.locator(".book-desk")
    await expect(desks).to_have_count(2)
    await expect(page.locator(".book-zones li")).to_have_text(["Hall 1"])
    for _ in range(2):
        await page.locator("[data-zoom=plus]").click()
    await page.get_by_role("button", name="2", exact=True).click()
    assert await page.locator(".plan-view").evaluate("(view) => view.scrollWidth <= view.clientWidth")
    await expect(page.locator(".book-zones li")).to_have_text(["Hall 2"])
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await desks.last.click()
    await expect(bar(page)).to_contain_text("Desk B1")
    if device == "desktop":
        await tile(page, "A1").click()
        await expect(page.locator(".book-desk.chosen")).to_contain_text("A1")
