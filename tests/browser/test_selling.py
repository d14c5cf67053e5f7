"""Browser tests of an owner's work: the front desk sells passes, balances follow, and the month is closed."""

import openpyxl

from tests.api.test_front_desk import id_of
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, booked
from tests.browser.pages import assert_accessible
from tests.browser.test_admin import show
from tests.browser.test_admin_maintenance import page
from tests.browser.test_passes import require_passes

__all__ = ["page"]


async def test_balance_follows_a_booking_and_months_end_lists_it(node, page, tmp_path):
    alice = await require_passes(node, 3)
    await show(page, f"people?id={await id_of(node, alice)}")
    await expect(page.locator(".person-passes")).to_contain_text("3 desk days")
    await booked(node, alice, "A1", MONDAY, 10, 2)
    await expect(page.locator(".person-passes")).to_contain_text("2 desk days")

    await show(page, f"month?month={MONDAY[:7]}")
    await expect(page.locator("[data-row=member] > *")).to_have_text(["alice", "2", "", "1 desk day", ""])
    await assert_accessible(page)
    async with page.expect_download() as saved:
        await page.get_by_role("button", name="Download for Excel").click()
    await (await saved.value).save_as(tmp_path / "month.xlsx")
    assert openpyxl.load_workbook(tmp_path / "month.xlsx").active["D2"].value == 2
    await page.locator("[name=month]").select_option("2026-10")
    await expect(page.locator(".admin-month")).to_have_text("There are no bookings in this month.")
