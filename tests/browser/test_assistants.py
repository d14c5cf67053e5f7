"""An assistant books as the member: with her zones, passes, limits and warnings."""

import pytest

from tests.api.conftest import PASSWORD
from tests.browser.assertions import expect
from tests.browser.booking import bar, cell, close_ticket, set_hours, start_chip
from tests.browser.owners import MONDAY, TUESDAY
from tests.browser.pages import assert_accessible, log_in, log_out, row_action
from tests.browser.support.coworking import BOARD
from tests.browser.support.dialogs import dialog, submit_dialog
from tests.browser.support.rooms import room_cell

BOOK = f"book?space=hq&date={TUESDAY}&hours=10:00-11:00"


async def open_for_bella(coworking, route=BOOK):
    page = await coworking.screen("andy", route)
    await bar(page).get_by_label("Who it’s for").select_option("For bella")
    await expect(page.locator(".book-acting")).to_contain_text("Booking for bella")
    return page


def book_button(page):
    return bar(page).get_by_role("button", name="Book", exact=True)


@pytest.mark.parametrize("is_hidden", [False, True], ids=["listed", "hidden"])
async def test_assistant_books_in_the_members_zone_and_goes_on_for_her(coworking, is_hidden):
    await coworking.set(zone_rules=[BOARD | {"hidden": is_hidden}])
    page = await open_for_bella(coworking)
    await cell(page, "Desk E1, 10:00").click()
    await assert_accessible(page)
    await book_button(page).click()
    await close_ticket(page)
    await cell(page, "Desk A1, 15:00").click()
    await book_button(page).click()
    await close_ticket(page)
    assert coworking.bookings() == [("bella", "E1"), ("bella", "A1")]


async def test_passes_and_limits_are_the_members(coworking):
    await coworking.set(policy={"passes_required": True, "daily_bookings": 1})
    await coworking.book("bella", "A2", 15, day=MONDAY)
    page = await open_for_bella(coworking)
    await expect(bar(page)).to_contain_text("Balance: 5 desk days")
    await expect(book_button(page)).to_be_enabled()
    await expect(page.locator(".passes-left")).to_be_hidden()
    await page.evaluate(
        "hash => { location.hash = hash; }", f"#/book?space=hq&date={MONDAY}&hours=10:00-11:00"
    )
    await expect(cell(page, "Desk A1, 10:00", "not available to this person")).to_be_visible()
    await page.get_by_role("button", name="Book for myself").click()
    await expect(page.locator(".passes-left")).to_contain_text("You have 0")


async def test_hours_in_which_the_member_has_a_desk_are_named(coworking):
    await coworking.book("bella", "A2", 10, day=TUESDAY)
    page = await open_for_bella(coworking)
    await expect(bar(page)).to_contain_text("Booked for bella")
    await set_hours(page, "10:00", "12:00")
    await expect(bar(page)).to_contain_text("bella already has")


async def test_legend_and_refusal_do_not_call_the_member_you(coworking):
    await coworking.book("bella", "A2", 10, day=TUESDAY)
    page = await open_for_bella(coworking, f"book?space=hq&date={TUESDAY}&hours=14:00-15:00")
    legend = page.locator(".book-legend:visible")
    await expect(legend).to_contain_text("this person’s")
    await expect(book_button(page)).to_be_enabled()

    async def book_elsewhere_first(route):
        if route.request.method == "POST":
            await coworking.book("bella", "E1", 14, day=TUESDAY)
        await route.continue_()

    await coworking.set(policy={"one_seat_at_a_time": True})
    await cell(page, "Desk A1, 14:00").click()
    await page.route("**/api/v1/bookings", book_elsewhere_first)
    await book_button(page).click()
    await expect(page.get_by_text("This person already has a desk here").first).to_be_visible()
    await page.get_by_role("button", name="Book for myself").click()
    await expect(legend).not_to_contain_text("this person")


async def test_choice_survives_another_space_and_a_reload_until_log_out(coworking):
    page = await open_for_bella(coworking)
    chooser = bar(page).get_by_label("Who it’s for")
    await page.locator("#space select").select_option("berlin")
    await expect(bar(page)).to_contain_text("Berlin")
    await expect(chooser).to_have_value(coworking.bella_id)
    await page.reload()
    await expect(chooser).to_have_value(coworking.bella_id)
    await log_out(page)
    await log_in(page, "andy", PASSWORD)
    await expect(chooser).to_have_value("")


async def test_slot_in_progress_is_not_offered_for_the_member(coworking):
    await coworking.at("10:20")
    page = await open_for_bella(coworking, f"book?space=hq&date={MONDAY}&hours=12:00-13:00")
    await expect(start_chip(page, "11:00")).to_be_attached()
    await expect(start_chip(page, "10:00")).to_have_count(0)


async def test_withdrawn_assistant_is_told_and_books_for_himself(coworking):
    page = await open_for_bella(coworking)
    await expect(book_button(page)).to_be_enabled()
    url = page.url
    await page.goto("about:blank")  # An open page would learn of the withdrawal from its event.
    await coworking.node.put("/api/v1/me/deputies", {"logins": []}, await coworking.token("bella"))
    await page.goto(url)
    await expect(page.locator(".toast")).to_contain_text("You can no longer book for that person")
    await expect(book_button(page)).to_be_enabled()


async def test_room_is_booked_for_the_member(coworking):
    page = await open_for_bella(coworking)
    await page.evaluate("hash => { location.hash = hash; }", f"#/rooms?space=hq&date={TUESDAY}")
    await room_cell(page, "R1", "14:00").click()
    await submit_dialog(page)
    await expect(page.locator(".toast")).to_contain_text("Oak")
    assert coworking.bookings() == [("bella", "R1")]


async def test_move_offers_the_members_zone(coworking):
    await coworking.book("bella", "A2", 10, day=TUESDAY)
    page = await coworking.screen("andy", "mine")
    await page.get_by_label("Whose bookings").select_option("bella")
    await row_action(page.locator("[data-booking]"), "move")
    await dialog(page).locator("[name=move-seat]").select_option("E1")
    await dialog(page).get_by_role("button", name="Move", exact=True).click()
    await expect(page.locator("[data-booking]")).to_contain_text("E1")
