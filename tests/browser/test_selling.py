"""Browser tests of an owner's work: the front desk sells passes, balances follow, and the month is closed."""

import re

import openpyxl

from tests.api.support.accounts import id_of
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.booking import open_day
from tests.browser.owners import MONDAY, booked, called, own_screen, set_clock
from tests.browser.pages import assert_accessible, row_action
from tests.browser.support.dialogs import submit_dialog
from tests.browser.support.front_desk import act_on_booking, booked_seats, booking_row, open_desk
from tests.browser.support.navigation import open_admin_view
from tests.browser.support.offices import require_passes


async def sell_hours(node):
    """Make the space charge desks by the hour, and return the token of Alice, who has no passes."""
    body = {"policy": {"passes_required": True, "desks_by_hour": True}, "contact": "<i>Room 1"}
    await expect_ok(await node.patch(HQ, body, await node.admin()))
    return await node.user()


async def sale_to_alice(node, open_page, **options):
    page = await open_desk(node, open_page, language="en", **options)
    await page.get_by_role("button", name="New booking").click()
    await page.locator("dialog [name=who]").fill("alice")
    await expect(page.get_by_role("button", name="Sell and book")).to_be_visible()
    return page


async def balance_of(node, token):
    (balance,) = (await expect_ok(await node.get("/api/v1/me/passes", token)))["balances"]
    return balance["granted"], balance["balance"], balance["plan"] and balance["plan"]["amount"]


async def test_front_desk_sells_a_plan_and_books_in_one_dialog(node, open_page):
    alice = await sell_hours(node)
    page = await sale_to_alice(node, open_page)
    amount = page.locator("dialog [name=amount]")
    await expect(amount).to_have_value("1")
    await assert_accessible(page)
    await amount.fill("0.5")
    await submit_dialog(page)
    await expect(page.locator("dialog")).to_contain_text("Sell at least")
    await amount.fill("40")
    await page.locator("dialog [name=monthly]").check()
    await submit_dialog(page)
    await expect(page.locator("#toasts")).to_contain_text("Sold to alice")
    assert await balance_of(node, alice) == (40, 39, 40)


async def test_pack_is_sold_once_although_the_first_desk_was_taken(node, open_page):
    alice = await sell_hours(node)
    # The sale stands by design, and the dialog shows its receipt beside the refusal.
    page = await sale_to_alice(node, open_page, errors_allowed=("half saved",))
    await page.locator("dialog [name=seat]").select_option("A1")
    await page.locator("dialog [name=amount]").fill("10")

    async def take_first(route):
        await booked(node, await node.admin(), "A1", MONDAY, 8, 1)
        await route.fallback()

    await page.route("**/api/v1/bookings", take_first, times=1)
    await submit_dialog(page)
    await expect(page.locator("[data-sold]")).to_contain_text("Sold to alice")
    await expect(page.locator("dialog")).to_contain_text("Someone else has just booked it")
    await page.locator("dialog [name=seat]").select_option("A2")
    await page.locator("dialog").get_by_role("button", name="Book", exact=True).click()
    await expect(page.locator("dialog")).to_have_count(0)
    assert await balance_of(node, alice) == (10, 9, None)
    assert await booked_seats(node, alice) == [("A2", "confirmed")]


async def test_nothing_is_sold_for_a_chosen_desk_that_is_taken_meanwhile(node, open_page):
    await sell_hours(node)
    page = await sale_to_alice(node, open_page)
    await page.locator("dialog [name=seat]").select_option("A1")
    await booked(node, await node.admin(), "A1", MONDAY, 8, 1)
    await expect(page.locator("dialog [name=seat]")).to_have_value("")
    await expect(page.get_by_role("button", name="Sell and book")).to_be_disabled()


async def test_nothing_is_sold_for_a_chosen_desk_that_goes_out_of_service_meanwhile(node, open_page):
    await sell_hours(node)
    page = await sale_to_alice(node, open_page)
    await page.locator("dialog [name=seat]").select_option("A1")
    outage = {"starts_at": f"{MONDAY}T08:00:00+03:00", "ends_at": f"{MONDAY}T18:00:00+03:00"}
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"outages": [outage]}, await node.admin()))
    await expect(page.get_by_role("button", name="Sell and book")).to_be_disabled()


async def test_second_plan_is_not_sold_and_the_offer_follows_the_balance(node, open_page):
    alice, admin = await sell_hours(node), await node.admin()
    grant = {"user_id": await id_of(node, alice), "unit": "desk_hour", "amount": 0.5}
    await called(node, admin, "/api/v1/admin/passes", grant | {"repeat": "monthly"})
    page = await sale_to_alice(node, open_page)
    await page.locator("dialog [name=monthly]").check()
    await submit_dialog(page)
    await expect(page.locator("dialog")).to_contain_text("already has a monthly plan")
    await called(node, admin, "/api/v1/admin/passes", grant)
    await expect(page.locator(".desk-sale")).to_be_hidden()
    assert await balance_of(node, alice) == (1, 1, 0.5)
    await booked(node, alice, "B1", MONDAY, 18, 1)
    await expect(page.locator(".desk-sale")).to_be_visible()


async def test_plan_of_her_group_does_not_prevent_her_own(node, open_page):
    alice, admin = await sell_hours(node), await node.admin()
    await called(node, admin, "/api/v1/admin/groups", {"id": "team", "name": "Team"})
    await node.post("/api/v1/admin/groups/team/members", {"add": [await id_of(node, alice)]}, admin)
    grant = {"group_id": "team", "unit": "desk_hour", "amount": 0.5, "repeat": "monthly"}
    await called(node, admin, "/api/v1/admin/passes", grant)
    page = await sale_to_alice(node, open_page)
    await expect(page.locator("dialog [name=amount]")).to_have_value("0.5")
    await page.locator("dialog [name=monthly]").check()
    await submit_dialog(page)
    await expect(page.locator("#toasts")).to_contain_text("Sold to alice")


async def test_empty_passes_screen_does_not_advise_a_rule_that_is_on(node, page):
    await sell_hours(node)
    await page.goto(str(node.client.make_url("/#/desk/passes")))
    await page.reload()
    await expect(page.locator(".passes")).to_contain_text("grant a pack or a monthly plan")


async def test_walk_in_just_before_the_hour_does_not_pay_for_the_hour_that_ends(node, open_page):
    node.replica.set_clock(f"{MONDAY}T14:55:00+03:00")
    await sell_hours(node)
    page = await sale_to_alice(node, open_page)
    await expect(page.locator("dialog .book-summary")).to_contain_text("15:00–16:00")
    await expect(page.locator("dialog [name=amount]")).to_have_value("1")


async def test_nothing_is_sold_for_a_slot_that_ended_while_the_dialog_was_open(node, open_page):
    node.replica.set_clock(f"{MONDAY}T21:59:58+03:00")
    alice = await sell_hours(node)
    page = await sale_to_alice(node, open_page)
    node.replica.advance(2)
    await set_clock(page, node)
    await page.locator("dialog form").evaluate(
        "form => form.requestSubmit()"
    )  # Before the next tick, if possible.
    await expect(page.locator("dialog")).to_contain_text("no time left to book on this day")
    assert (await expect_ok(await node.get("/api/v1/me/passes", alice)))["balances"] == []


async def test_member_without_hours_reads_how_to_reach_the_front_desk(node, open_page):
    await sell_hours(node)
    page = await own_screen(node, open_page, "mine", device="phone")
    await page.get_by_role("link", name="My passes").click()
    await expect(page.locator(".passes")).to_contain_text("Front desk: <i>Room 1")
    await open_day(page, "hq", MONDAY)
    await expect(page.locator("main")).to_contain_text("Front desk: <i>Room 1")


async def test_balance_follows_a_booking_and_months_end_lists_it(node, page, tmp_path):
    alice = await require_passes(node, 3)
    await open_admin_view(page, f"people?id={await id_of(node, alice)}")
    await expect(page.locator(".person-passes")).to_contain_text("3 desk days")
    await booked(node, alice, "A1", MONDAY, 10, 2)
    await expect(page.locator(".person-passes")).to_contain_text("2 desk days")

    await open_admin_view(page, f"month?month={MONDAY[:7]}")
    await expect(page.locator("[data-row=member] > td").first).to_have_css("text-align", "end")
    await expect(page.locator(".admin-month thead th").nth(1)).to_have_css("text-align", "end")
    await expect(page.locator("[data-row=member] > *")).to_have_text(
        ["alice", "2", "", "1 desk day", "", re.compile("Pack: 3 desk days")]
    )
    await assert_accessible(page)
    async with page.expect_download() as saved:
        await page.get_by_role("button", name="Download for Excel").click()
    await (await saved.value).save_as(tmp_path / "month.xlsx")
    cells = dict(zip(*openpyxl.load_workbook(tmp_path / "month.xlsx").active.values, strict=True))
    assert (cells["Desk hours"], cells["Pack: Desk days"]) == (2, 3)
    await page.locator("[name=month]").select_option("2026-10")
    await expect(page.locator(".admin-month")).to_have_text("There are no bookings or sales in this month.")


async def test_front_desk_buttons_say_their_charge_before_they_act(node, open_page):
    alice = await sell_hours(node)
    grant = {"user_id": await id_of(node, alice), "unit": "desk_hour", "amount": 10}
    await called(node, await node.admin(), "/api/v1/admin/passes", grant)
    await booked(node, alice, "A1", MONDAY, 10, 4)
    node.replica.set_clock(f"{MONDAY}T10:24:00+03:00")
    page = await open_desk(node, open_page, language="en")
    await page.locator(".desk-seats").get_by_role("button", name="alice").click()
    await expect(page.get_by_role("button", name="Cancel No charge")).to_be_visible()
    await page.get_by_role("button", name="No-show Charge: 4 h of desk time").click()
    await page.get_by_role("button", name="List", exact=True).click()
    await act_on_booking(page, "alice", "restore")
    await expect(booking_row(page, "alice")).to_have_attribute("data-state", "late")
    await act_on_booking(page, "alice", "here")
    await expect(booking_row(page, "alice")).to_have_attribute("data-state", "here")
    await act_on_booking(page, "alice", "left")
    await expect(page.locator("dialog")).to_contain_text("Charge: 1 h of desk time")
    await page.locator("dialog .danger").click()
    await expect(booking_row(page, "alice")).to_have_attribute("data-state", "cancelled")
    assert await balance_of(node, (await node.tokens("alice"))["access_token"]) == (10, 9, None)


async def test_walk_in_is_no_free_guest_by_accident_and_can_register_to_buy(node, open_page):
    await sell_hours(node)
    page = await open_desk(node, open_page, language="en")
    await page.get_by_role("button", name="New booking").click()
    dialog = page.locator("dialog[open]")
    await dialog.locator("[name=who]").fill("Alice Petrova")
    await expect(dialog.get_by_role("radio", name="alice", exact=True)).not_to_be_checked()
    await dialog.locator("[name=who]").fill("Vera")
    await submit_dialog(page)
    await expect(dialog).to_contain_text("Choose a person from the list")
    await expect(dialog.get_by_text("A guest is not charged")).to_be_visible()
    await dialog.get_by_role("button", name="Register or invite").click()
    await expect(dialog).to_contain_text("open this address")
    await node.user("vera")
    await dialog.get_by_role("button", name="Done").click()
    await expect(page.get_by_role("button", name="Sell and book")).to_be_visible()


async def test_import_of_plain_number_waits_for_its_unit(node, page):
    alice = await sell_hours(node)
    room = {"id": "M1", "kind": "room", "capacity": 4}
    await called(node, await node.admin(), f"{HQ}/seat-changes", {"add": [room]})
    await open_admin_view(page, "import?what=passes")
    table = {"name": "hours.csv", "mimeType": "text/csv", "buffer": b"login,Balance\nalice,10\n"}
    await page.locator("[name=file]").set_input_files(table)
    await expect(page.get_by_label("Which unit is it?")).to_have_value("")
    await expect(page.locator("[data-act=import]")).to_have_count(0)
    await page.get_by_label("Which unit is it?").select_option("desk_hour")
    await page.locator("[data-act=import]").click()
    await expect(page.locator(".table-report .good")).to_be_visible()
    await booked(node, alice, "A1", MONDAY, 10, 2)
    assert await balance_of(node, alice) == (10, 8, None)


async def test_invited_walk_in_and_the_front_desk_type_her_name_only_once(node, page, open_page):
    await sell_hours(node)
    await set_clock(page, node)
    await page.evaluate(f"location.hash = '#/desk?space=hq&date={MONDAY}'")
    await page.reload()  # The open page may not have received the new rules yet.
    await page.get_by_role("button", name="New booking").click()
    dialog = page.locator("dialog[open]")
    await dialog.locator("[name=who]").fill("Wera")
    await dialog.get_by_role("button", name="Register or invite").click()
    await dialog.locator("[name=display_name]").fill("Vera Orlova")
    async with page.expect_response("**/admin/invitations") as invited:
        await dialog.locator("[name=display_name]").press("Enter")
    await dialog.get_by_role("button", name="Done").click()
    phone = await open_page((await (await invited.value).json())["url"], language="en")
    await expect(phone.locator("main [name=display_name]")).to_have_value("Vera Orlova")
    await phone.locator("main [name=username]").fill("vo1")
    await phone.locator("main [type=password]").fill("plum tree window")
    await phone.keyboard.press("Enter")
    await expect(dialog.get_by_role("radio", name="Vera Orlova vo1")).to_be_checked()
    await expect(page.get_by_role("button", name="Sell and book")).to_be_visible()


async def test_charging_a_person_by_the_day_also_allows_one_desk_at_a_time(node, page):
    await open_admin_view(page, f"people?id={await id_of(node, await sell_hours(node))}")
    await page.reload()
    await page.locator("li[data-space=hq] button").click()
    dialog = page.locator("dialog[open]")
    await dialog.get_by_role("switch", name="Charge desks by the hour").uncheck()
    await expect(dialog.get_by_role("switch", name="One desk per person at a time")).to_be_checked()
    async with page.expect_response("**/limits") as saved:
        await dialog.get_by_role("button", name="Save").click()
    assert (await saved.value).status == 204
    await expect(page.locator("li[data-space=hq]")).to_contain_text("Charge desks by the hour: off")


async def test_dialog_of_a_visitor_offers_has_left_and_keeps_cancel_in_its_menu(node, open_page):
    await booked(node, await node.user(), "A1", MONDAY, 10, 4)
    node.replica.set_clock(f"{MONDAY}T10:04:00+03:00")
    page = await open_desk(node, open_page, language="en")
    booking = page.locator(".desk-seats").get_by_role("button", name="alice")
    await booking.click()
    await page.get_by_role("button", name="Check in").click()
    await expect(page.locator("dialog")).to_have_count(0)
    await expect(booking).to_contain_text("checked in")
    await booking.click()
    await expect(page.locator("dialog footer > button")).to_have_text(["Extend", "Move", "Note", "Has left"])
    await assert_accessible(page)
    await row_action(page.locator("dialog footer"), "cancel")
    # The question replaces the visitor's dialog only after the charge has been read.
    await expect(page.locator("dialog[open] [name=reason]")).to_be_visible()
    await page.locator("dialog[open] button.danger").click()
    await expect(page.locator("dialog")).to_have_count(0)
    await expect(booking).to_have_count(0)
