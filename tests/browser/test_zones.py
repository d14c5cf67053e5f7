"""Staff whose browser is a day ahead of the space get the space's dates."""

from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, SUNDAY, booked, own_screen
from tests.browser.support.dialogs import submit_dialog
from tests.browser.support.front_desk import open_desk
from tests.browser.support.navigation import open_admin_view
from tests.browser.support.offices import office_with_admin_alice, sell_hours

AHEAD = "Pacific/Kiritimati"  # Its Monday has begun at the node's 15:00 on Sunday.


async def test_report_ends_on_the_date_of_the_space(node, open_page):
    await office_with_admin_alice(node)
    page = await own_screen(node, open_page, "admin/reports", timezone=AHEAD)
    await expect(page.locator(".filters [type=date]").last).to_have_value(SUNDAY)


async def test_last_month_is_offered_until_the_spaces_first_week_is_over(node, open_page):
    await office_with_admin_alice(node)
    await booked(node, await node.user("carol"), "A1", MONDAY, 10)  # A month without rows is skipped.
    node.replica.set_clock("2026-12-07T20:00:00+03:00")
    page = await own_screen(node, open_page, "mine", timezone=AHEAD)
    await open_admin_view(page, "month")
    await expect(page.locator("main table")).to_contain_text("carol")
    await expect(page.locator("[name=month]")).to_have_value("2026-11")


async def test_plan_for_the_spaces_tomorrow_does_not_start_today(node, open_page):
    await sell_hours(node)
    page = await open_desk(node, open_page, timezone=AHEAD)
    await page.get_by_role("link", name="Passes").click()
    await page.get_by_role("button", name="Grant passes").click()
    await page.locator("dialog [name=who]").fill("alice")
    await page.locator("dialog [name=amount]").fill("10")
    await page.get_by_label("Monthly plan").check()
    await page.get_by_label("Starts on").fill(MONDAY)
    await submit_dialog(page)
    await expect(page.locator("[data-balance=desk_hour]")).to_contain_text("starts on 23 November")
