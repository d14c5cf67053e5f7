"""Browser tests of selling hours: staff sell and stop a plan, and the member always reads what is left."""

from tests.api.support.accounts import id_of
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.booking import bar, open_day, repeat_until, set_hours
from tests.browser.owners import MONDAY, booked, called, own_screen
from tests.browser.pages import accept_dates, assert_accessible, row_action
from tests.browser.support.dialogs import submit_dialog
from tests.browser.support.front_desk import open_desk
from tests.browser.support.navigation import expect_move_without_undo, open_admin_view
from tests.browser.support.offices import require_passes, sell_hours

# A plan of `sell_hours` renews a second later, at midnight in the westernmost space.
BEFORE_RENEWAL = "2026-12-21T23:59:59-05:00"


async def test_staff_sell_follow_and_stop_a_monthly_plan(node, open_page):
    alice = await sell_hours(node)
    page = await open_desk(node, open_page, language="en")
    await page.get_by_role("link", name="Passes").click()

    async def open_grant(amount):
        await page.get_by_role("button", name="Grant passes").click()
        await page.locator("dialog [name=who]").fill("alice")
        await page.locator("dialog [name=amount]").fill(amount)

    await open_grant("40")
    await page.get_by_label("Monthly plan").check()
    await assert_accessible(page)
    await submit_dialog(page)
    row = page.locator("[data-balance=desk_hour]")
    await expect(row).to_contain_text("Plan: 40 h of desk time a month, renews on")
    await booked(node, alice, "A1", MONDAY, 10)
    await expect(row).to_contain_text("39 h of desk time")
    await row_action(row, "stop-plan")
    await submit_dialog(page)
    await expect(page.locator("[data-line=plan-stopped]")).to_contain_text("39 h")
    await open_grant("1")
    await page.locator("dialog [name=unit]").select_option("day")
    await submit_dialog(page)
    await expect(page.get_by_text("Desk days can’t be spent by: alice.")).to_be_visible()


async def test_member_reads_her_hours_and_their_renewal(node, open_page):
    alice = await sell_hours(node, plan=1.5)
    page = await own_screen(node, open_page, "mine", device="phone")
    line = page.locator(".passes-left")
    await expect(line).to_have_text("You have 1 h 30 min of desk time left. Renews on 22 December.")
    await open_day(page, "hq", MONDAY)
    await booked(node, alice, "A1", MONDAY, 20)
    await expect(line).to_have_text("You have 30 min of desk time left. Renews on 22 December.")
    await expect(page.locator("main")).to_contain_text("30 min of desk time left. Renews on 22 December. Ask")
    await assert_accessible(page)
    pack = {"user_id": await id_of(node, alice), "unit": "desk_hour", "amount": 10}
    await called(node, await node.admin(), "/api/v1/admin/passes", pack)
    await expect(line).to_contain_text("10 h 30 min of desk time left. Plan: 1 h 30 min of desk time a month")


async def test_member_with_a_monthly_limit_reads_it_instead_of_no_passes(node, open_page):
    await expect_ok(await node.patch(HQ, {"policy": {"monthly_minutes": 2400}}, await node.admin()))
    await booked(node, await node.user(), "A1", MONDAY, 10)
    page = await own_screen(node, open_page, "mine", device="phone")
    left = "39 h of desk time, out of 40 h. Renews on 1 December."
    await expect(page.locator(".passes-left")).to_contain_text(left)
    await open_day(page, "hq", MONDAY)
    await expect(page.locator(".passes-left")).to_contain_text(left)
    await page.evaluate("location.hash = '#/mine/passes'")
    await expect(page.locator(".passes")).to_contain_text(left)
    await expect(page.locator(".passes")).not_to_contain_text("no passes")


async def test_member_is_asked_before_she_loses_last_months_hours(node, open_page):
    alice = await sell_hours(node, plan=40)
    series = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-28T10:00:00+03:00"}
    await called(node, alice, "/api/v1/series", series | {"rrule": "FREQ=WEEKLY;COUNT=3"})
    node.replica.set_clock("2026-12-23T10:00:00+03:00")
    page = await own_screen(node, open_page, "mine", language="en")
    dialog = page.locator("dialog[open]").last
    for scope, warning in ("Only this", "You lose 1 h of desk time"), ("later", "for 3 of these bookings"):
        await row_action(page.locator("[data-booking]").first, "cancel")
        await dialog.get_by_role("button", name=scope).click()
        await expect(dialog).to_contain_text(warning)
        await dialog.get_by_role("button", name="Keep").click()
    await page.get_by_role("button", name="Days off").click()
    await dialog.locator("[type=date]").first.fill("2026-12-27")
    await dialog.locator("[type=date]").last.fill("2027-01-05")
    await dialog.locator("button.danger").click()
    await expect(dialog).to_contain_text("for 2 of these bookings")
    await dialog.get_by_role("button", name="Cancel anyway").click()
    await expect(page.locator("[data-booking]").first).to_contain_text("11")


async def cancel_after_renewal(node, page, button, warning):
    """Renew Alice's plan under the open page, and check that the button warns and cancels only once she agrees."""
    await expect(button).to_be_visible()
    node.replica.advance(1)
    alice = (await node.tokens("alice"))["access_token"]
    await expect(page.locator(".passes-left")).to_contain_text("Renews on 22 January")

    async def confirmed():
        return (await expect_ok(await node.get("/api/v1/bookings?when=upcoming&status=confirmed", alice)))[
            "items"
        ]

    before = await confirmed()
    dialog = page.locator("dialog[open]")
    await button.click()
    await expect(dialog).to_contain_text(warning)
    await dialog.get_by_role("button", name="Keep").click()
    await button.click()
    await expect(dialog).to_contain_text(warning)
    assert await confirmed() == before != []
    await dialog.locator("button.danger").click()
    await expect(button).to_have_count(0)
    assert await confirmed() == []


async def test_undo_in_the_week_warns_of_hours_that_expired_since_booking(node, open_page):
    alice = await sell_hours(node, plan=40)
    for date in range(14, 19):  # A regular customer gets the week.
        await booked(node, alice, "A2", f"2026-12-{date}", 9, slots=4)
    node.replica.set_clock(BEFORE_RENEWAL)
    page = await own_screen(node, open_page, "book", device="phone")
    day = page.locator(".week-day[data-date='2026-12-23']")
    await day.get_by_role("button", name="Book Desk A2").click()
    await cancel_after_renewal(node, page, day.get_by_role("button", name="Undo"), "You lose 4 h")


async def test_move_that_loses_expired_hours_offers_no_undo(node, open_page):
    """Undo would pay for the lost hour again, from the new month's hours."""
    alice = await sell_hours(node, plan=40)
    await booked(node, alice, "A2", "2026-12-23", 14, slots=2)
    node.replica.set_clock("2026-12-22T09:00:00+03:00")
    page = await own_screen(node, open_page, "mine", device="phone")
    await row_action(page.locator("[data-booking]"), "move")
    dialog = page.get_by_role("dialog")
    await dialog.get_by_role("radio", name="1 h").check()
    await expect(dialog).to_contain_text("You lose 1 h")
    await dialog.get_by_role("button", name="Move", exact=True).tap()
    await expect_move_without_undo(page)


async def test_cancel_all_of_a_new_series_warns_of_hours_that_expired_since_booking(node, open_page):
    await sell_hours(node, plan=40)
    node.replica.set_clock(BEFORE_RENEWAL)
    page = await own_screen(node, open_page, "book?space=hq&date=2026-12-23")
    await set_hours(page, "10:00", "12:00")
    await repeat_until(page, "2027-01-06")
    await bar(page).get_by_role("button", name="Book").click()
    await accept_dates(page)
    cancel_all = bar(page).get_by_role("button", name="Cancel all")
    await cancel_after_renewal(node, page, cancel_all, "for 3 of these bookings")


async def test_new_group_policy_inherits_the_switch_and_unusable_days_are_named(node, page):
    await require_passes(node, 3)
    admin = await node.admin()
    await called(node, admin, "/api/v1/admin/groups", {"id": "team", "name": "Team"})
    await open_admin_view(page, "space?id=hq&tab=rules")
    await page.get_by_role("switch", name="Charge desks by the hour").check()
    await page.locator("details", has_text="Team").locator("summary").click()
    await page.get_by_role("button", name="Edit: Team").click()
    await page.locator("dialog[open]").get_by_role("switch", name="Limit booking length").check()
    await submit_dialog(page)
    await page.get_by_role("button", name="Save", exact=True).click()
    await expect(page.locator("#toasts")).to_contain_text("Desk days can’t be spent by: alice.")
    (team,) = (await expect_ok(await node.get(HQ, admin)))["space"]["group_policies"]
    assert team["policy"]["inherited"]["desks_by_hour"]
