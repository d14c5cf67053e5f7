"""Browser tests of own-month plans: a subscriber books beyond the renewal, and staff read that before they change her plan."""

from __future__ import annotations

from tests.browser.assertions import expect
from tests.browser.owners import booked
from tests.browser.pages import assert_accessible, row_action
from tests.browser.support.desk_hours import sell_hours
from tests.browser.support.desk_plans import desk, submit


async def test_staff_read_later_bookings_before_they_lower_or_stop_a_plan(node, open_page):
    alice = await sell_hours(node)
    page = await desk(node, open_page, language="en")
    await page.get_by_role("link", name="Passes").click()
    dialog = page.locator("dialog[open]").last

    async def open_plan(amount):
        await page.get_by_role("button", name="Grant passes").click()
        await dialog.locator("[name=who]").fill("alice")
        await dialog.locator("[name=amount]").fill(amount)
        await page.get_by_label("Monthly plan").check()

    await open_plan("10")
    await dialog.locator("[name=renews_on]").fill("2026-12-01")
    await submit(page)
    await expect(page.locator("#toasts")).to_contain_text("The first period ends on 30 November")
    await booked(node, alice, "A1", "2026-12-02", 10, slots=6)
    row = page.locator("[data-balance=desk_hour]")
    await expect(row).to_contain_text("Booked in later months: 6 h")
    await open_plan("4")
    await submit(page)
    await expect(dialog).to_contain_text("will show 2 h of desk time as not covered")
    await dialog.get_by_role("button", name="Change the plan").click()
    await expect(row).to_contain_text("Not covered: 2 h")
    await row_action(row, "stop-plan")
    await expect(dialog.get_by_role("listitem")).to_contain_text("2 Dec")
    await assert_accessible(page)
    await submit(page)
    await expect(row).to_contain_text("Not covered: 6 h")
