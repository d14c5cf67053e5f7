"""The booking screen's action bar beside the plan, in the window of a laptop at 125 %."""

from typing import Any

import pytest
from playwright.async_api import Page

from tests.api.conftest import Node
from tests.api.support.paths import ADMIN_SPACES
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.booking import bar
from tests.browser.conftest import OpenPage
from tests.browser.owners import TUESDAY, called, own_screen

COVERED_STARTS = """(chips) => {
  const { top, right } = document.querySelector(".book-bar").getBoundingClientRect();
  const isCovered = (box) => box.bottom > top && box.left < right;
  return chips.filter((chip) => isCovered(chip.getBoundingClientRect())).map((chip) => chip.textContent);
}"""


async def create_space(node: Node, **policy: Any) -> None:
    """Create a space with a plan and 14 start times, as in the demo."""
    admin = await node.admin()
    hours = {"timezone": "Europe/Moscow", "opens": "08:00", "closes": "22:00", "slot_minutes": 60}
    space = {"id": "plan", "name": "Коворкинг на Мясницкой", "seats": [{"id": "D1"}, {"id": "D2"}], **hours}
    await called(node, admin, ADMIN_SPACES, space)
    desks = [{"id": f"D{number}", "x": number, "y": 0, "zone": "Общий зал"} for number in (1, 2)]
    await called(node, admin, f"{ADMIN_SPACES}/plan/seat-changes", {"change": desks})
    changes = {"address": "Мясницкая, 13", "policy": policy}
    await expect_ok(await node.patch(f"{ADMIN_SPACES}/plan", changes, admin))


async def open_book(node: Node, open_page: OpenPage, language: str = "ru") -> Page:
    page = await own_screen(node, open_page, f"book?space=plan&date={TUESDAY}", language=language)
    await page.set_viewport_size({"width": 1093, "height": 525})
    await expect(page.locator(".with-plan .time-starts label")).to_have_count(14)
    await expect(bar(page)).to_be_visible()
    return page


@pytest.mark.parametrize("language", ["ru", "en"])
async def test_bar_covers_no_start_time(node: Node, open_page: OpenPage, language: str) -> None:
    await create_space(node)
    await node.register("alice")
    page = await open_book(node, open_page, language)
    assert await page.locator(".time-starts label").evaluate_all(COVERED_STARTS) == []
    await expect(bar(page).locator(".main")).to_be_in_viewport(ratio=1)


async def test_bar_of_own_booking_covers_no_start_time(node: Node, open_page: OpenPage) -> None:
    await create_space(node)
    booking = {"space_id": "plan", "seat_id": "D1", "starts_at": f"{TUESDAY}T09:00:00+03:00"}
    await called(node, await node.user(), "/api/v1/bookings", booking)
    page = await open_book(node, open_page)
    await expect(bar(page)).to_have_attribute("data-mode", "own")
    assert await page.locator(".time-starts label").evaluate_all(COVERED_STARTS) == []


async def test_bar_of_full_hours_covers_no_start_time(node: Node, open_page: OpenPage) -> None:
    await create_space(node)
    await node.register("alice")
    for seat_id in ("D1", "D2"):
        booking = {"space_id": "plan", "seat_id": seat_id, "starts_at": f"{TUESDAY}T12:00:00+03:00"}
        await called(node, await node.admin(), "/api/v1/bookings", booking)
    page = await open_book(node, open_page)
    await page.locator(".time-starts input").nth(4).click()
    await expect(bar(page).get_by_role("button", name="Ждать любое место")).to_be_in_viewport(ratio=1)
    assert await page.locator(".time-starts label").evaluate_all(COVERED_STARTS) == []


async def test_note_on_approval_stays_in_view(node: Node, open_page: OpenPage) -> None:
    await create_space(node, approval_minutes=60)
    await node.register("alice")
    page = await open_book(node, open_page, "en")
    await expect(bar(page).locator(".book-note", has_text="approv")).to_be_in_viewport(ratio=1)
    assert await page.locator(".time-starts label").evaluate_all(COVERED_STARTS) == []


async def test_note_on_passes_covers_no_start_time(node: Node, open_page: OpenPage) -> None:
    await create_space(node, passes_required=True)
    await node.register("alice")
    page = await open_book(node, open_page)
    await expect(page.locator(".passes-left")).to_contain_text("остаток")
    await expect(bar(page).locator(".book-note", has_text="абонемент")).to_be_in_viewport(ratio=1)
    assert await page.locator(".time-starts label").evaluate_all(COVERED_STARTS) == []


@pytest.mark.parametrize(("width", "height"), [(1093, 525), (1366, 657)])
async def test_duration_that_adds_a_note_leaves_the_button_in_place(
    node: Node, open_page: OpenPage, width: int, height: int
) -> None:
    await create_space(node, one_seat_at_a_time=True)
    elsewhere = {"space_id": "hq", "seat_id": "A1", "starts_at": f"{TUESDAY}T20:00:00+03:00"}
    await called(node, await node.user(), "/api/v1/bookings", elsewhere)
    page = await open_book(node, open_page, "en")
    await page.set_viewport_size({"width": width, "height": height})
    await page.locator(".time-starts input").nth(9).click()
    await expect(bar(page)).to_contain_text("17:00–18:00")
    button, notes = bar(page).locator(".main"), bar(page).locator(".book-note")
    await expect(notes).to_have_count(0)
    before = await button.bounding_box()
    await page.get_by_role("radio", name="4 h").click()
    await expect(notes.first).to_be_visible()
    assert await button.bounding_box() == before
