"""Browser tests of a customer's way to the ticket on a small phone: the suggested desk, the plan, and what is left out."""

import pytest

from tests.api.conftest import PASSWORD
from tests.api.support.accounts import id_of, show_to
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.booking import bar, expect_hours, set_hours, start_chip, tile
from tests.browser.owners import FREEZE_DATE, MONDAY, SUNDAY, TUESDAY, booked, called, own_screen
from tests.browser.pages import assert_accessible, log_out, report_time, row_action
from tests.browser.support.navigation import open_book_as_visitor
from tests.browser.support.offices import sell_hours, set_policy

SMALL_PHONE = {"width": 390, "height": 664}


async def draw_plan(node):
    """Place three desks by the window, and make B1 a booth."""
    desks = [{"id": f"A{x}", "x": x, "y": 0, "attributes": ["window"]} for x in (1, 2, 3)]
    booth = {"id": "B1", "x": 5, "y": 0, "width": 180, "height": 180}
    await called(node, await node.admin(), f"{HQ}/seat-changes", {"change": [*desks, booth]})


async def test_newcomer_registers_first_and_ends_on_a_ticket(node, open_page):
    await draw_plan(node)
    await expect_ok(await node.patch(HQ, {"address": "13 Mill Lane"}, await node.admin()))
    page = await open_book_as_visitor(node, open_page, "hq", MONDAY, device="phone")
    await page.set_viewport_size(SMALL_PHONE)
    await expect(bar(page)).to_contain_text("window")
    await expect(page.locator(".book-tile")).to_have_count(0)
    await bar(page).get_by_role("button", name="Plan").tap()
    await expect(page.locator(".book-desk.chosen")).to_be_in_viewport(ratio=0.99)
    await bar(page).get_by_role("button", name="Time").tap()
    await expect(page.locator(".time-choice")).to_be_in_viewport(ratio=0.99)
    await bar(page).locator(".main").tap()
    form = page.get_by_role("dialog", name="Create an account")
    await form.locator("[name=username]").fill("marina")
    await form.locator("[name=password]").fill(PASSWORD)
    await form.locator(".main").tap()
    for part in ("text=13 Mill Lane", "text=Monday 23 November", ".book-desk.chosen", "text=Cancel booking"):
        await expect(page.locator(".ticketed .book-bar").locator(part)).to_be_in_viewport(ratio=0.99)
    await expect(page.locator(".time-choice")).to_be_hidden()
    assert await page.locator(".toast").count() == 0
    await assert_accessible(page)
    await log_out(page)
    await bar(page).get_by_role("button", name="Book", exact=True).tap()
    await expect(page.get_by_role("dialog", name="Log in")).to_be_visible()


async def test_customer_with_two_equal_visits_keeps_the_plain_screen(node, open_page):
    await draw_plan(node)
    alice, bob = await node.user(), await node.user("bob")
    await show_to(node, bob, "everybody")
    for seat, day in (("A2", MONDAY), ("B1", TUESDAY)):
        await booked(node, alice, "A1", day, 14, 2)
        await booked(node, bob, seat, SUNDAY, 16)
    page = await own_screen(node, open_page, "book", device="phone")
    await expect_hours(page, "16:00", "17:00")
    await expect(bar(page).get_by_role("button")).to_have_text(["Plan", "Book"])
    faces = page.locator(".desk-face circle")
    await expect(faces).to_have_count(2)
    await expect(page.locator(".book-near")).to_be_hidden()
    on_desk, in_booth = [(await face.bounding_box())["width"] for face in await faces.all()]
    assert in_booth == pytest.approx(on_desk, abs=1)


async def test_choice_survives_a_look_at_another_screen(node, open_page):
    await node.register("alice")
    page = await own_screen(node, open_page, f"book?date={TUESDAY}", device="phone")
    await set_hours(page, "14:00", "16:00")
    await tile(page, "A3").tap()
    await page.locator("[data-view=mine]").tap()
    await page.get_by_role("link", name="Book a desk").tap()
    await expect(bar(page)).to_contain_text("Desk A3 · 14:00–16:00Tuesday 24 November")


async def test_visitor_reads_that_she_needs_a_pass_before_she_registers(node, open_page):
    await set_policy(node, passes_required=True)
    await expect_ok(await node.patch(HQ, {"contact": "555 0100"}, await node.admin()))
    page = await open_book_as_visitor(node, open_page, "hq", MONDAY, device="phone")
    await expect(bar(page)).to_contain_text("You need a pass")
    await bar(page).get_by_role("button", name="Continue").tap()
    for text in ("You need a pass", "Front desk: 555 0100"):
        await expect(page.get_by_role("dialog", name="Create an account")).to_contain_text(text)


async def test_ticket_shows_her_hours_left_and_asks_before_a_refund_is_lost(node, open_page):
    await sell_hours(node, plan=40)
    node.replica.set_clock("2026-12-21T21:00:00+03:00")
    page = await own_screen(node, open_page, "book?date=2026-12-23&hours=14:00-16:00", device="phone")
    await bar(page).locator(".main").tap()
    await expect(page.locator(".ticketed .passes-left", has_text="38 h")).to_be_visible()
    # A page that learns of the new day reopens its screen within a second, which closes the ticket.
    await report_time(page, node.replica.now_ms())
    node.replica.set_clock("2026-12-22T09:00:00+03:00")
    await bar(page).get_by_role("button", name="Cancel booking").tap()
    await expect(page.get_by_role("dialog")).to_contain_text("You lose 2 h of desk time")
    await page.get_by_role("button", name="Keep the booking").tap()
    await page.locator("[data-view=mine]").tap()
    await expect(page.locator("[data-booking]")).to_contain_text("14:00–16:00")


async def test_book_shows_what_her_plan_has_left_for_the_chosen_date(node, open_page):
    alice = await sell_hours(node)
    plan = {"unit": "desk_hour", "amount": 5, "repeat": "monthly", "pays_for": "own-month"}
    await called(
        node, await node.admin(), "/api/v1/admin/passes", {"user_id": await id_of(node, alice), **plan}
    )
    await booked(node, alice, "A1", MONDAY, 9, 5)
    page = await own_screen(node, open_page, "book?date=2026-12-21&hours=14:00-16:00", device="phone")
    left = page.locator(".passes-left")
    await expect(left).to_contain_text("0 h")
    await expect(bar(page).locator(".main")).to_be_disabled()
    await page.get_by_label("Another date").fill("2026-12-22")
    await expect(left).to_contain_text("5 h")
    await bar(page).locator(".main").tap()
    await expect(left).to_contain_text("3 h")


async def test_night_of_an_always_open_space_is_folded_and_no_start_is_cut(node, open_page):
    page = await open_book_as_visitor(node, open_page, "berlin", MONDAY, device="phone")
    await expect(start_chip(page, "02:00")).to_be_hidden()
    await page.get_by_role("button", name="Earlier").tap()
    await start_chip(page, "02:00").check()
    assert await page.locator(".time-starts").evaluate("list => list.scrollHeight <= list.clientHeight")


@pytest.mark.parametrize("limit", ["longest_minutes", "daily_minutes"])
@pytest.mark.usefixtures("furnished")
async def test_extend_is_the_button_of_the_last_hour_and_ends_at_the_limit(node, open_page, limit):
    await set_policy(node, **{limit: 180})
    await booked(node, await node.user(), "A1", SUNDAY, 16, 2)
    node.replica.advance(130 * 60)
    page = await own_screen(node, open_page, "mine", device="phone")
    await page.get_by_role("button", name="Extend").tap()
    await expect(page.locator("dialog [name=slots] option")).to_have_text(["1 h"])
    await page.locator("dialog .main").tap()
    await expect(page.locator("[data-booking]")).to_contain_text("16:00–19:00")
    await page.locator("[data-act=menu]").tap()
    await expect(page.get_by_role("button", name="Limit reached")).to_be_disabled()


@pytest.mark.parametrize("hours_wrong", [-1, 1])
async def test_check_in_follows_the_clusters_clock(node, open_page, hours_wrong):
    await called(node, await node.admin(), f"{HQ}/checkin", {"grace_minutes": 15})
    await booked(node, await node.user(), "A1", SUNDAY, 16)
    node.replica.advance(55 * 60)
    page = await own_screen(node, open_page, "history", device="phone")
    await page.evaluate(FREEZE_DATE, node.replica.now_ms() + hours_wrong * 3_600_000)
    await page.locator("[data-view=mine]").tap()
    await expect(page.get_by_role("button", name="Check in")).to_be_visible()


async def test_tap_outside_closes_a_menu_that_the_browser_leaves_open(node, open_page):
    """A manual popover stands in for iOS 17, which has no light dismiss."""
    await booked(node, await node.user(), "A1", MONDAY, 10)
    page = await own_screen(node, open_page, "mine", device="phone")
    menu = page.locator(".row-menu")
    await menu.evaluate("menu => { menu.popover = 'manual'; }")
    await page.locator("[data-act=menu]").tap()
    await expect(menu).to_be_visible()
    await page.locator("h1").tap()
    await expect(menu).to_be_hidden()


@pytest.mark.usefixtures("furnished")
async def test_move_returns_to_her_desk_once_it_is_free(node, open_page):
    await booked(node, await node.user(), "A3", MONDAY, 15)
    await booked(node, await node.user("bob"), "A3", MONDAY, 16)
    page = await own_screen(node, open_page, "mine", device="phone")
    await row_action(page.locator("[data-booking]"), "move")
    await page.get_by_role("radio", name="2 h").check()
    await expect(page.locator("dialog footer")).to_contain_text("Desk A3 is taken at this time")
    await start_chip(page, "10:00").check()
    await expect(page.locator("dialog footer")).to_contain_text("Desk A3 · 10:00–12:00")


async def test_book_is_live_only_for_hours_that_her_pass_covers(node, open_page):
    await set_policy(node, passes_required=True, desks_by_hour=True)
    grant = {"user_id": await id_of(node, await node.user()), "unit": "desk_hour", "amount": 1}
    await called(node, await node.admin(), "/api/v1/admin/passes", grant)
    page = await own_screen(node, open_page, f"book?date={MONDAY}&hours=14:00-16:00", device="phone")
    await expect(bar(page).locator(".main")).to_be_disabled()
    await called(node, await node.admin(), "/api/v1/admin/passes", grant)
    await expect(bar(page).locator(".main")).to_be_enabled()


async def test_deputy_who_loses_the_race_gets_another_desk_for_the_same_person(node, open_page):
    await node.register("alice")
    assert (await node.put("/api/v1/me/deputies", {"logins": ["alice"]}, await node.user("bob"))).ok
    page = await own_screen(node, open_page, f"book?date={MONDAY}&hours=14:00-16:00", device="phone")

    async def take_first(route):
        await booked(node, await node.admin(), "A1", MONDAY, 15)
        await route.fallback()

    await page.route("**/api/v1/bookings", take_first, times=1)
    await bar(page).get_by_label("Who it’s for").select_option("For bob")
    await bar(page).locator(".main").tap()
    await expect(bar(page)).to_contain_text("Desk A1 was just taken")
    await bar(page).locator(".main").tap()
    await expect(bar(page)).to_contain_text("Booked: Desk A2 · 14:00–16:00")
    await expect(page.locator(".ticket-fact").first).to_contain_text("For bob")


@pytest.mark.usefixtures("furnished")
async def test_ticket_follows_a_move_to_another_day_and_its_toast_covers_no_heading(node, open_page):
    await draw_plan(node)
    await node.register("alice")
    page = await own_screen(node, open_page, f"book?date={MONDAY}&hours=14:00-16:00", device="phone")
    await bar(page).locator(".main").tap()
    await row_action(bar(page), "move")
    await page.locator("dialog .date-strip [value='2026-11-27']").tap()
    await page.locator("dialog footer .main").tap()
    ticket = page.locator(".ticketed .book-bar")
    await expect(ticket).to_contain_text("Friday 27 November")
    await expect(ticket.locator(".book-desk.chosen")).to_be_visible()
    toast = await page.locator(".toast").bounding_box()
    assert toast["y"] > (await ticket.locator(".ticket-plan").bounding_box())["y"]


async def test_back_closes_move_then_the_ticket_and_then_leaves_book(node, open_page):
    await node.register("alice")
    page = await own_screen(node, open_page, "history", device="phone")
    await page.locator("[data-view=book]").tap()
    await bar(page).locator(".main").tap()
    await row_action(bar(page), "move")
    await start_chip(page.locator("dialog"), "19:00").check()
    await page.go_back()
    await expect(page.locator("dialog")).to_have_count(0)
    await expect(bar(page)).to_contain_text("Booked: Desk A1 · 16:00–17:00")
    await page.go_back()
    await expect(bar(page)).to_contain_text("Desk A1 · 16:00–17:00Your booking")
    await assert_accessible(page)
    await page.get_by_role("radio", name="2 h").check()
    await expect(bar(page)).to_contain_text(
        "You already have Desk A1 · 16:00–17:00. This would be a second desk."
    )
    await assert_accessible(page, ".book-bar")
    await bar(page).get_by_role("button", name="Move my booking to 16:00–18:00").tap()
    await expect(bar(page)).to_contain_text("Moved: Desk A1 · 16:00–18:00")
    await page.reload()
    await expect(bar(page)).to_contain_text("Desk A1 · 16:00–18:00Your booking")
    await page.go_back()
    await expect(page.get_by_role("heading", level=1)).to_have_text("History")


# Returns the red, green and blue of one of a shape's colours, whatever notation the style uses.
CHANNELS = """(shape, property) => {
    const pen = document.createElement("canvas").getContext("2d");
    pen.fillStyle = getComputedStyle(shape)[property];
    pen.fillRect(0, 0, 1, 1);
    return [...pen.getImageData(0, 0, 1, 1).data.slice(0, 3)];
}"""


async def luminance(page, desk, colour):
    """Return the relative luminance, as WCAG 2 defines it, of the "fill" or "stroke" of the first such desk."""
    channels = await page.locator(f".book-desk{desk} rect").first.evaluate(CHANNELS, colour)
    red, green, blue = (
        value / 12.92 if value <= 0.04045 else ((value + 0.055) / 1.055) ** 2.4
        for value in (channel / 255 for channel in channels)
    )
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue


async def test_free_desks_differ_from_taken_and_chosen_ones_on_the_dark_plan(node, open_page):
    """An outline sets a free desk apart from a taken one. Only the chosen desk has a bright fill."""
    await draw_plan(node)
    await booked(node, await node.user("bob"), "A3", MONDAY, 9)
    page = await open_book_as_visitor(node, open_page, "hq", MONDAY, device="phone", scheme="dark")
    free = "[data-state=free]:not(.chosen)"
    outline, taken = (
        await luminance(page, free, "stroke"),
        await luminance(page, "[data-state=taken]", "fill"),
    )
    assert (outline + 0.05) / (taken + 0.05) >= 3
    chosen, fill = await luminance(page, ".chosen", "fill"), await luminance(page, free, "fill")
    assert (chosen + 0.05) / (fill + 0.05) >= 4.5
