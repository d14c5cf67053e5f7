"""The entrance screen of a whole space, which hangs on a wall where it cannot be scrolled."""

import pytest
from playwright.async_api import Page

from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, called, set_clock
from tests.browser.pages import assert_accessible
from tests.browser.support.offices import create_plan_space

LABELS = {
    "8": [f"A{number}" for number in range(8)],
    "40 long": [f"Стол у панорамного окна {number}" for number in range(40)],
    "200 with rooms": ["Переговорная", "Конференц-зал", *(f"A{number}" for number in range(198))],
    "200 long": [f"Стол у панорамного окна {number}" for number in range(200)],
}
IS_ALL_IN_VIEW = """() => {
  const isInWindow = (node) => {
    const box = node.getBoundingClientRect();
    return box.width > 0 && box.top >= 0 && box.bottom <= innerHeight && box.right <= innerWidth;
  };
  const isWhole = (text) => text.scrollWidth <= text.clientWidth && text.scrollHeight <= text.clientHeight;
  const isReadable = (text) => parseFloat(getComputedStyle(text).fontSize) >= 11;
  const labels = [...document.querySelectorAll(".kiosk-seats strong")];
  return document.documentElement.scrollHeight === innerHeight
    && [...document.querySelectorAll(".kiosk-seats > li, .qr")].every(isInWindow)
    && labels.every((label) => isWhole(label) && isReadable(label));
}"""
# Some systems' default font is as tall as this one: Noto Sans has these metrics.
USE_TALL_FONT = """async () => {
  const installed = ["Noto Sans", "DejaVu Sans", "Liberation Sans", "Arial"].map((name) => `local("${name}")`);
  const font = new FontFace("Tall", installed.join(), { ascentOverride: "107%", descentOverride: "29%" });
  document.fonts.add(await font.load());
  document.documentElement.style.setProperty("--font", "Tall");
}"""
BOXES = "(tiles) => tiles.map((tile) => JSON.stringify(tile.getBoundingClientRect()))"


async def open_entrance_screen(node: Node, open_page: OpenPage, labels: list[str]) -> Page:
    node.replica.set_clock(f"{MONDAY}T10:20:00+03:00")
    admin = await create_plan_space(node, labels)
    kiosk = await called(node, admin, "/api/v1/spaces/plan/kiosks", {"name": "Lobby", "initials": True})
    page = await open_page("about:blank", language="ru")
    await page.set_viewport_size({"width": 1920, "height": 1080})
    await set_clock(page, node)
    await page.goto(kiosk["link"]["link"])
    await expect(page.locator("[data-seat]")).to_have_count(len(labels))
    return page


@pytest.mark.parametrize("seats", LABELS)
async def test_every_seat_and_the_code_are_in_view_in_both_orientations(
    node: Node, open_page: OpenPage, seats: str
) -> None:
    page = await open_entrance_screen(node, open_page, LABELS[seats])
    await expect(page.locator(".qr")).to_have_count(1)
    await page.wait_for_function(IS_ALL_IN_VIEW)
    await page.set_viewport_size({"width": 1080, "height": 1920})
    await page.wait_for_function(IS_ALL_IN_VIEW)


async def test_labels_stay_readable_in_a_tall_font(node: Node, open_page: OpenPage) -> None:
    page = await open_entrance_screen(node, open_page, LABELS["200 with rooms"])
    await page.evaluate(USE_TALL_FONT)
    await page.set_viewport_size({"width": 1900, "height": 1080})  # The tiles are fitted again.
    await page.wait_for_function(IS_ALL_IN_VIEW)


async def test_booking_moves_no_tile(node: Node, open_page: OpenPage) -> None:
    page = await open_entrance_screen(node, open_page, LABELS["40 long"])
    tiles = page.locator("[data-seat]")
    before = await tiles.evaluate_all(BOXES)
    booking = {"space_id": "plan", "seat_id": "D1", "starts_at": f"{MONDAY}T12:00:00+03:00"}
    await called(node, await node.user(), "/api/v1/bookings", booking)
    await expect(page.locator("[data-seat=D1]")).to_contain_text("12:00–13:00")
    assert await tiles.evaluate_all(BOXES) == before
    await expect(page.locator(".kiosk-legend")).to_be_hidden()


async def test_tiles_without_words_have_a_legend(node: Node, open_page: OpenPage) -> None:
    page = await open_entrance_screen(node, open_page, LABELS["200 with rooms"])
    await expect(page.locator(".kiosk-legend")).to_be_visible()
    assert "Свободно до 20:00" in await page.locator("[data-seat=D3]").aria_snapshot()
    await assert_accessible(page)
