"""Browser tests of custom seat properties: defining them, filtering by them, and adding notes to a booking."""

import pytest
from playwright.async_api import Page

from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.booking import bar
from tests.browser.conftest import OpenPage
from tests.browser.owners import TUESDAY, booked, called, own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, press_enter, row_action
from tests.browser.support.navigation import open_admin_view

HQ = "/api/v1/admin/spaces/hq"
WORDS = {
    "en": {"standing": "Standing desk", "screen": "Screen", "large": "Screen: ≥ 27 in"},
    "ru": {"standing": "Стол для работы стоя", "screen": "Экран", "large": "Экран: ≥ 27 in"},
}  # fmt: skip
SAVE = {"en": "Save", "ru": "Сохранить"}


@pytest.mark.parametrize(
    ("language", "device"), [("en", "desktop"), pytest.param("ru", "phone", marks=pytest.mark.nightly)]
)
async def test_seats_are_filtered_by_property_and_booking_gets_notes(
    node: Node, open_page: OpenPage, language: str, device: str
) -> None:
    words = WORDS[language]
    alice, admin = await node.user("alice"), await node.admin()
    fields = [
        {"id": "standing", "name": words["standing"]},
        {"id": "screen", "name": words["screen"], "kind": "number", "unit": "in"},
    ]
    assert (await node.patch(HQ, {"seat_fields": fields}, admin)).status == 200
    for seat, values in (
        ("A2", {"screen": 24}),
        ("A3", {"screen": 27}),
        ("B1", {"screen": 27, "standing": True}),
    ):
        assert (await node.patch(f"{HQ}/seats/{seat}", {"fields": values}, admin)).status == 200
    page = await own_screen(
        node, open_page, f"book?space=hq&date={TUESDAY}", language=language, device=device
    )
    seats = page.locator(".book-tile, .book-row")
    await expect(seats).to_have_count(4)
    await page.locator(".book-fold").click()
    await page.get_by_label(words["screen"]).select_option(label=words["large"])
    await expect(seats).to_have_count(2)
    await page.get_by_role("checkbox", name=words["standing"]).check()
    await expect(seats).to_have_count(1)
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await expect(bar(page)).to_contain_text("Desk B1")

    booking = await booked(node, alice, "B1", TUESDAY, 12)
    await page.evaluate("() => { location.hash = '#/mine'; }")
    row = page.locator(f'[data-booking="{booking["id"]}"]')
    await row_action(row, "note")
    await page.locator("dialog [name=subject]").fill("Interview")
    await page.locator("dialog [name=note]").fill("two chairs")
    await assert_accessible(page)
    await page.locator("dialog").get_by_role("button", name=SAVE[language]).click()
    await expect(row).to_contain_text("Interview")
    await expect(row).to_contain_text("two chairs")
    seen = await (await node.get(f"/api/v1/bookings/{booking['id']}", admin)).json()
    assert (seen["subject"], seen["note"]) == (None, "two chairs")


async def test_admin_defines_and_sets_seat_property_by_keyboard(node: Node, page: Page) -> None:
    await called(node, await node.admin(), f"{HQ}/seats", {"id": "N1"})
    await open_admin_view(page, "space?id=hq&tab=seats")
    await press_enter(page.get_by_role("button", name="Edit properties"))
    form = page.locator("dialog form")
    await press_enter(form.get_by_role("button", name="Add"))
    await page.keyboard.type("Side")
    await form.get_by_label("Type").select_option("choice")
    await form.locator("[name=more]").fill("north, south")
    await page.keyboard.press("Enter")
    await expect(page.locator("dialog")).to_have_count(0)
    await press_enter(page.get_by_role("button", name="Edit: N1"))
    await page.locator("dialog").get_by_label("Side").select_option(label="north")
    await assert_accessible(page)
    await press_enter(page.locator("dialog").get_by_role("button", name="Save"))
    await expect(page.locator('tr[data-seat="N1"]')).to_contain_text("Side: north")
    shown = await (await node.get("/api/v1/spaces/hq")).json()
    assert shown["seats"][-1]["fields"] == {"f1": "north"}
