"""Browser tests of the front desk's New booking in a space that stays open through midnight."""

import pytest

from tests.api.support.paths import BOOKINGS
from tests.browser.assertions import expect
from tests.browser.booking import start_chip
from tests.browser.owners import MONDAY, TUESDAY, booked, called, own_screen
from tests.browser.support.offices import office_with_admin_alice


async def test_new_booking_runs_past_midnight_until_next_mornings_booking(node, open_page):
    office = await office_with_admin_alice(node)
    morning = {"space_id": "berlin", "seat_id": "D1", "starts_at": f"{TUESDAY}T02:00:00+01:00", "slots": 1}
    await called(node, office.bob, BOOKINGS, morning)
    page = await own_screen(node, open_page, f"desk?space=berlin&as=list&date={MONDAY}")
    await expect(page.locator(".desk > .empty")).to_be_visible()
    await page.get_by_role("button", name="New booking").click()
    dialog = page.get_by_role("dialog")
    await expect(dialog.locator(".time-starts label").last).to_contain_text("23:00")
    await dialog.locator("[name=who]").fill("Vera")
    await start_chip(dialog, "22:00").check()
    await dialog.locator("[name=seat]").select_option("D1")
    await dialog.locator("[name=slots]").select_option("5")
    await expect(dialog.locator("[name=seat] [value=D1]")).to_have_count(0)
    await dialog.locator("[name=slots]").select_option("4")
    await dialog.get_by_role("button", name="Book", exact=True).click()
    await expect(page.locator("[data-booking]")).to_contain_text("22:00–02:00")


@pytest.mark.parametrize(("space", "offset"), [("berlin", "+01:00"), ("hq", "+03:00")])
async def test_new_booking_replaces_a_suggested_desk_that_is_taken_meanwhile(node, open_page, space, offset):
    office = await office_with_admin_alice(node)
    page = await own_screen(node, open_page, f"desk?space={space}&as=list&date={MONDAY}")
    await expect(page.locator(".desk > .empty")).to_be_visible()
    await page.get_by_role("button", name="New booking").click()
    dialog = page.get_by_role("dialog")
    await dialog.locator("[name=who]").fill("Vera")
    await start_chip(dialog, "12:00").check()
    suggested = await dialog.locator("[name=seat]").input_value()
    rival = {"space_id": space, "seat_id": suggested, "starts_at": f"{MONDAY}T12:00:00{offset}", "slots": 1}
    await called(node, office.bob, BOOKINGS, rival)
    await expect(dialog.locator(f"[name=seat] [value={suggested}]")).to_have_count(0)
    await dialog.get_by_role("button", name="Book", exact=True).click()
    await expect(page.locator("[data-booking]", has_text="Vera")).to_contain_text("12:00–13:00")


async def test_new_booking_replaces_a_refused_desk_without_live_events(node, open_page):
    office = await office_with_admin_alice(node)
    page = await own_screen(node, open_page, f"desk?space=hq&as=list&date={MONDAY}")
    await page.route("**/api/v1/events?*", lambda _: None)
    await page.reload()
    await expect(page.locator(".desk > .empty")).to_be_visible()
    await page.get_by_role("button", name="New booking").click()
    dialog = page.get_by_role("dialog")
    await dialog.locator("[name=who]").fill("Vera")
    await start_chip(dialog, "12:00").check()
    suggested = await dialog.locator("[name=seat]").input_value()
    await booked(node, office.bob, suggested, MONDAY, 12, 1)
    await dialog.get_by_role("button", name="Book", exact=True).click()
    await expect(dialog).to_contain_text("Someone else has just booked it")
    await expect(dialog.locator(f"[name=seat] [value={suggested}]")).to_have_count(0)


async def test_new_booking_on_a_later_day_suggests_the_morning(node, open_page):
    await office_with_admin_alice(node)
    page = await own_screen(node, open_page, f"desk?space=berlin&as=list&date={MONDAY}")
    await expect(page.locator(".desk > .empty")).to_be_visible()
    await page.get_by_role("button", name="New booking").click()
    await expect(start_chip(page.get_by_role("dialog"), "09:00")).to_be_checked()
