"""Passes on the page: staff grants and corrects them, and a member sees the cost, the balance and the ledger."""

from __future__ import annotations

from playwright.async_api import expect

from tests.api.conftest import Node
from tests.api.test_admin_spaces import HQ, good
from tests.api.test_front_desk import id_of
from tests.browser.booking import bar, open_day, tile
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, TUESDAY, called, own_screen
from tests.browser.pages import assert_accessible
from tests.browser.test_desk_plans import desk, submit


async def test_staff_grants_corrects_and_exports(node: Node, open_page: OpenPage) -> None:
    await node.user()
    page = await desk(node, open_page, language="en")
    await page.get_by_role("link", name="Passes").click()
    await page.get_by_role("button", name="Grant passes").click()
    await page.locator("dialog [name=who]").fill("alice")
    await page.locator("dialog [name=amount]").fill("10")
    await page.locator("dialog [name=expires_on]").fill("2027-03-31")
    await assert_accessible(page)
    await submit(page)
    await page.get_by_role("button", name="Correct: alice").click()
    await page.locator("dialog [name=amount]").fill("1")
    await page.locator("dialog [name=reason]").fill("Came without a booking")
    await submit(page)
    await expect(page.locator("[data-balance]")).to_contain_text("9 desk days")
    await expect(page.locator("[data-line=corrected]")).to_contain_text("Came without a booking")
    await assert_accessible(page)
    async with page.expect_download() as saved:
        await page.get_by_role("button", name="Ledger as CSV").click()
    assert len((await (await saved.value).path()).read_text().splitlines()) == 3


async def test_a_member_sees_the_cost_and_then_the_ledger(node: Node, open_page: OpenPage) -> None:
    admin, alice_id = await node.admin(), await id_of(node, await node.user())
    await good(await node.patch(HQ, {"policy": {"passes_required": True}}, admin))
    await called(node, admin, "/api/v1/admin/passes", {"user_id": alice_id, "unit": "day", "amount": 1})
    page = await own_screen(node, open_page, "mine", device="phone")
    await open_day(page, "hq", MONDAY)
    await tile(page, "A1").click()
    await expect(bar(page).locator("[data-cost]")).to_have_text("Costs 1 desk day. Balance: 1 desk day.")
    await bar(page).locator("button.main").click()
    await expect(bar(page)).to_have_attribute("data-mode", "done")
    await open_day(page, "hq", TUESDAY)
    await expect(tile(page, "A1")).to_have_attribute("data-state", "blocked")
    await page.evaluate("location.hash = '#/mine'")
    await page.get_by_role("link", name="My passes").click()
    await expect(page.locator("[data-balance]")).to_contain_text("0 desk days")
    await expect(page.locator("[data-line]")).to_have_count(2)
    await assert_accessible(page)
