"""Browser tests of own-month plans: a subscriber books beyond the renewal, and staff read that before changing the plan."""

import pytest

from tests.api.support.accounts import id_of
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, booked, called, own_screen
from tests.browser.pages import assert_accessible, row_action
from tests.browser.support.dialogs import submit_dialog
from tests.browser.support.front_desk import open_desk
from tests.browser.support.navigation import open_admin_view
from tests.browser.support.offices import sell_hours


async def test_staff_read_later_bookings_before_they_lower_or_stop_a_plan(node, open_page):
    alice = await sell_hours(node)
    page = await open_desk(node, open_page, language="en")
    await page.get_by_role("link", name="Passes").click()
    dialog = page.locator("dialog[open]").last

    async def open_plan(amount):
        await page.get_by_role("button", name="Grant passes").click()
        await dialog.locator("[name=who]").fill("alice")
        await dialog.locator("[name=amount]").fill(amount)
        await page.get_by_label("Monthly plan").check()

    await open_plan("10")
    await dialog.locator("[name=starts_on]").fill("2026-12-01")
    await submit_dialog(page)
    await expect(page.locator("#toasts")).to_contain_text("10 h of desk time a month from 1 December")
    await booked(node, alice, "A1", "2026-12-02", 10, slots=6)
    row = page.locator("[data-balance=desk_hour]")
    await expect(row).to_contain_text("starts on 1 December")
    await expect(row).to_contain_text("Booked in later months: 6 h")
    await open_plan("4")
    await submit_dialog(page)
    await expect(dialog).to_contain_text("2 h of desk time will be invoiced as not covered")
    await dialog.get_by_role("button", name="Change the plan").click()
    await expect(row).to_contain_text("Not covered, will be invoiced: 2 h")
    await row_action(row, "stop-plan")
    await expect(dialog.get_by_role("listitem")).to_contain_text("2 Dec")
    await assert_accessible(page)
    await submit_dialog(page)
    await expect(row).to_contain_text("Not covered, will be invoiced: 6 h")
    mine = await own_screen(node, open_page, "mine")
    await expect(mine.locator("main")).to_contain_text(
        "Costs 6 h of desk time. What the plan no longer covers will be invoiced"
    )


async def test_book_shows_what_is_left_for_the_chosen_date(node, open_page):
    alice = await sell_hours(node)
    grant = {"user_id": await id_of(node, alice), "unit": "desk_hour", "amount": 10}
    plan = {"repeat": "monthly", "pays_for": "own-month", "renews_on": "2026-12-01"}
    await called(node, await node.admin(), "/api/v1/admin/passes", grant | plan)
    await booked(node, alice, "A1", MONDAY, 10, slots=10)
    page = await own_screen(node, open_page, "book?space=hq&date=2026-11-30")
    line = page.locator(".passes-left")
    await expect(line).to_have_text("You have 0 h of desk time left. Renews on 1 December.")
    await expect(page.locator("main")).to_contain_text("Dates after 30 November use the plan")
    await page.locator("main input[type=date]").first.fill("2026-12-02")
    await expect(line).to_have_text("For 2 December, you have 10 h of desk time left.")
    await booked(node, alice, "A1", "2026-12-03", 10, slots=6)
    await expect(line).to_have_text("For 2 December, you have 4 h of desk time left.")


@pytest.mark.parametrize(("expires_on", "dates"), [(None, "No expiry"), ("2026-11-30", "")])
async def test_staff_take_back_a_pack_and_leave_the_plans_month(node, open_page, expires_on, dates):
    """The second pack expires with the month, as the month of an any-date plan does."""
    alice = await sell_hours(node)
    grant = {"user_id": await id_of(node, alice), "unit": "desk_hour", "amount": 10}
    plan = {"repeat": "monthly", "pays_for": "own-month", "amount": 20, "renews_on": "2026-12-01"}
    for terms in plan, {"expires_on": expires_on}:
        await called(node, await node.admin(), "/api/v1/admin/passes", grant | terms)
    page = await open_desk(node, open_page, language="en")
    await page.get_by_role("link", name="Passes").click()
    row = page.locator("[data-balance=desk_hour]")
    await row_action(row, "correct")
    await page.locator("dialog [name=amount]").fill("10")
    await page.locator("dialog [name=reason]").fill("A mistake")
    await expect(page.get_by_role("radio", checked=True)).to_have_count(0)
    await page.get_by_role("radio", name=f"Pack: 10 h of desk time · {dates}").check()
    await assert_accessible(page)
    await submit_dialog(page)
    await expect(row).to_contain_text("20 h of desk time" + "For dates until")


async def test_plan_that_starts_today_is_sold_without_a_field_of_rules_version_10(node, open_page):
    await sell_hours(node)
    page = await open_desk(node, open_page, language="en")
    await page.get_by_role("link", name="Passes").click()
    await page.get_by_role("button", name="Grant passes").click()
    await page.locator("dialog [name=who]").fill("alice")
    await page.locator("dialog [name=amount]").fill("10")
    await page.get_by_label("Monthly plan").check()
    await page.get_by_label("Starts on").fill(await page.evaluate("new Date().toLocaleDateString('sv')"))
    async with page.expect_request(
        lambda request: request.method == "POST" and "/passes" in request.url
    ) as sent:
        await submit_dialog(page)
    assert "starts_on" not in (await sent.value).post_data_json
    await expect(page.locator("[data-balance=desk_hour]")).to_contain_text("renews on")


async def test_page_says_what_a_group_owes_before_and_after_it_is_deleted(node, page):
    alice = await sell_hours(node)
    admin = await node.admin()
    await called(node, admin, "/api/v1/admin/groups", {"id": "acme", "name": "Acme"})
    await node.post("/api/v1/admin/groups/acme/members", {"add": [await id_of(node, alice)]}, admin)
    plan = {"group_id": "acme", "unit": "desk_hour", "amount": 10, "repeat": "monthly", "starts_on": MONDAY}
    await called(node, admin, "/api/v1/admin/passes", plan)
    await booked(node, alice, "A1", MONDAY, 10, slots=6)
    await open_admin_view(page, "groups?id=acme")
    await page.locator("main button.danger").click()
    await expect(page.locator("dialog .warn")).to_contain_text("still owes 6 h of desk time")
    await page.locator("dialog button.danger").click()
    await expect(page.locator("dialog")).to_have_count(0)
    await page.evaluate(f"location.hash = '#/desk?space=hq&date={MONDAY}'")
    await page.locator(".desk-seats").get_by_role("button", name="alice").click()
    await expect(page.locator("dialog .warn")).to_contain_text("will be invoiced")
    await page.locator("dialog").get_by_role("button", name="Cancel").click()
    await expect(page.get_by_role("button", name="Keep as is")).to_be_visible()


async def test_member_and_owner_read_what_bookings_will_cost_after_a_flat_rate(node, open_page):
    alice, admin = await sell_hours(node), await node.admin()
    await node.user("bob")
    alice_id = await id_of(node, alice)
    limits = f"/api/v1/admin/users/{alice_id}/limits"
    await called(
        node, admin, limits, {"policies": [{"space_id": "hq", "policy": {"passes_required": False}}]}
    )
    await booked(node, alice, "A1", MONDAY, 10, slots=6)
    await called(node, admin, limits, {"policies": []})
    await called(node, admin, "/api/v1/admin/passes", {"user_id": alice_id, "unit": "desk_hour", "amount": 2})
    mine = await own_screen(node, open_page, "mine")
    await expect(mine.locator("main")).to_contain_text("Costs 6 h of desk time, and is not paid in full yet")
    await expect(mine.locator("main")).to_contain_text("Booked and not paid yet: 6 h of desk time")
    await called(node, admin, f"/api/v1/admin/users/{alice_id}/promote", {})
    page = await own_screen(node, open_page, f"admin/people?id={alice_id}")
    await page.get_by_role("button", name="Hand over").click()
    dialog = page.locator("dialog[open]").last
    await dialog.locator("[name=to]").fill("bob")
    await dialog.get_by_role("button", name="Preview").click()
    await expect(dialog).to_contain_text("bob pays with passes: 2 h of desk time.")
    await expect(dialog).to_contain_text("bob will be invoiced, as “Not covered”: 4 h of desk time.")
