"""Plans of several floors in a real browser: a picture behind one, seats turned on it, zones; and somebody who finds a seat there."""

from __future__ import annotations

import pytest
from playwright.async_api import Page, expect

from tests.api.conftest import Node
from tests.browser.booking import bar, tile
from tests.browser.conftest import OpenPage
from tests.browser.owners import TUESDAY, own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll
from tests.browser.test_admin import show
from tests.browser.test_admin_tending import page

__all__ = ["page"]

HQ = "/api/v1/admin/spaces/hq"
PLAN = b"""<svg xmlns="http://www.w3.org/2000/svg" width="800" height="400" onload="document.title = 'pwned'">
<script>document.title = "pwned"</script><rect width="800" height="400" fill="#eee"/><path d="M400 0v300" stroke="#333" stroke-width="8"/></svg>"""


async def test_an_administrator_draws_a_floor(node: Node, page: Page) -> None:
    await show(page, "space?id=hq&tab=plan")
    await page.get_by_role("button", name="New floor").click()
    await page.locator("dialog [name=floor]").fill("Attic")
    await page.locator("dialog").get_by_role("button", name="Add").click()
    await expect(page.get_by_label("Floor", exact=True)).to_have_value("Attic")
    await page.get_by_role("button", name="Picture of the floor").click()
    await page.locator("dialog [name=picture]").set_input_files(
        {"name": "plan.svg", "mimeType": "image/svg+xml", "buffer": PLAN}
    )
    await page.locator("dialog [name=cells]").fill("10")
    await assert_accessible(page)
    await page.locator("dialog").get_by_role("button", name="Save").click()
    await expect(page.locator(".admin-paper image")).to_have_attribute("width", "480")
    await page.locator("[data-unplaced=A1]").click()
    for key in ("ArrowRight", "ArrowDown", "r", "r"):
        await page.keyboard.press(key)
    await expect(page.get_by_role("status").filter(has_text="turned by 90°")).to_be_visible()
    await assert_accessible(page)
    await page.get_by_role("button", name="Save plan").click()
    await expect(page.get_by_role("button", name="Save plan")).to_be_disabled()
    shown = await (await node.get("/api/v1/spaces/hq")).json()
    seat, (picture,) = shown["seats"][0], shown["pictures"]
    assert [seat[each] for each in ("floor", "x", "y", "turn")] == ["Attic", 1, 1, 90]
    assert (picture["floor"], picture["units"], picture["width"], picture["height"]) == (
        "Attic",
        10,
        2400,
        1200,
    )
    assert "pwned" not in await page.title()


@pytest.mark.parametrize(
    ("language", "device"), [("en", "desktop"), pytest.param("ru", "phone", marks=pytest.mark.nightly)]
)
async def test_a_seat_is_chosen_on_its_floor(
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
    await page.get_by_role("button", name="2", exact=True).click()
    await expect(page.locator(".book-zones li")).to_have_text(["Hall 2"])
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await desks.last.click()
    await expect(bar(page)).to_contain_text("Desk B1")
    if device == "desktop":
        await tile(page, "A1").click()
        await expect(page.locator(".book-desk.chosen")).to_contain_text("A1")
