"""Browser tests of a booking that pauses a wait. test_press_property.py frees such a seat in the lists."""

import re

import pytest

from tests.api.support.paths import HQ, WAITLIST
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.booking import bar, start_chip
from tests.browser.owners import TUESDAY, booked, called, own_screen, place
from tests.browser.pages import accept_dates, row_action
from tests.browser.support.dialogs import dialog, expect_no_dialog, press_in_dialog
from tests.browser.support.offices import require_passes
from tests.browser.support.waits import desks_of, entries_of, free, pause_wait, wait_for_a1

SERIES = "/api/v1/series"
WAITLIST_READ = re.compile(rf"{WAITLIST}(\?|$)")


async def refuse(route):
    problem = {"type": "urn:deskraft:problem:seat-taken", "code": "seat-taken", "status": 409}
    await route.fulfill(status=409, json=problem, content_type="application/problem+json")


async def fail(route):
    await route.fulfill(status=500, json={"type": "urn:deskraft:problem:internal", "status": 500})


async def choose_start(page, booking, time):
    await row_action(page.locator(f"[data-booking='{booking['id']}']"), "move")
    await start_chip(dialog(page), time).check()


async def book_on_page(node, open_page, hours):
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}&hours={hours}", device="phone")
    await bar(page).locator("> .main").click()
    await expect(page.locator(".toast.warn")).to_contain_text("This booking pauses the wait for Desk A1")
    return page


async def test_move_that_still_overlaps_the_wait_asks_nothing(node, open_page):
    alice = await node.user()
    booking = await pause_wait(node, alice)
    page = await own_screen(node, open_page, "mine")
    await choose_start(page, booking, "11:00")
    await press_in_dialog(page, "Move")
    await expect_no_dialog(page)
    assert await desks_of(node, alice) == [("A2", 11)]
    assert [entry["paused"] for entry in await entries_of(node, alice)] == [True]


async def test_refused_move_says_that_the_left_wait_has_ended(node, open_page):
    alice = await node.user()
    booking = await pause_wait(node, alice)
    page = await own_screen(node, open_page, "mine")
    await page.route("**/move", refuse)
    await choose_start(page, booking, "14:00")
    await press_in_dialog(page, "Move")
    await press_in_dialog(page, "Move and leave the waitlist")
    await expect(dialog(page).locator(".toast.warn")).to_contain_text("The wait has ended: Desk A1")
    await expect(dialog(page).locator(".toast.bad")).to_be_visible()
    assert await desks_of(node, alice) == [("A2", 10)]


async def test_failed_read_of_the_waitlist_frees_no_seat(node, open_page):
    alice = await node.user()
    booking = await pause_wait(node, alice)
    page = await own_screen(node, open_page, "mine")
    await choose_start(page, booking, "14:00")
    await page.route(WAITLIST_READ, fail)
    await press_in_dialog(page, "Move")
    await expect(dialog(page).locator(".toast.bad")).to_contain_text("The service ran into an error")
    assert await desks_of(node, alice) == [("A2", 10)]
    await page.unroute(WAITLIST_READ)
    await press_in_dialog(page, "Move")
    await press_in_dialog(page, "Move and leave the waitlist")
    await expect_no_dialog(page)
    assert await desks_of(node, alice) == [("A2", 14)]


async def test_cancellation_asks_about_a_wait_that_the_shown_list_lacks(node, open_page):
    """The offline copy of the list has no waitlist entries. The first attempt of the read gets no answer."""
    alice = await node.user()
    booking = await pause_wait(node, alice)
    page = await own_screen(node, open_page, "history")
    await page.route(WAITLIST_READ, lambda route: route.fulfill(json={"items": []}))
    await page.locator("#nav [data-view=mine]").click()
    row = page.locator(f"[data-booking='{booking['id']}']")
    await expect(row).to_be_visible()
    await page.unroute(WAITLIST_READ)
    await page.route(WAITLIST_READ, lambda route: route.abort(), times=1)
    await row_action(row, "cancel")
    await press_in_dialog(page, "Cancel and leave the waitlist")
    await expect(row).to_have_count(0)
    assert await desks_of(node, alice) == []


async def test_ticket_of_a_move_offers_no_undo_if_the_wait_is_kept(node, open_page):
    alice = await node.user()
    taken = await wait_for_a1(node, alice, slots=1)
    await booked(node, alice, "A2", TUESDAY, 10, 2)
    await free(node, taken)
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}&hours=11:00-13:00")
    await bar(page).locator(".book-move button").click()
    await press_in_dialog(page, "Move and keep waiting")
    await expect(bar(page).locator("footer button")).to_have_text(["Done"])
    assert await desks_of(node, alice) == [("A1", 10), ("A2", 11)]


async def test_move_of_a_series_asks_about_the_wait_of_one_date(node, open_page):
    alice = await node.user()
    taken = await wait_for_a1(node, alice)
    series = await called(node, alice, SERIES, place("A2", TUESDAY, 10, 2) | {"rrule": "FREQ=DAILY;COUNT=2"})
    await free(node, taken)
    page = await own_screen(node, open_page, "mine")
    await choose_start(page, series["items"][0]["booking"], "14:00")
    await dialog(page).locator("[name=scope]").select_option("rest")
    await press_in_dialog(page, "Move")
    await accept_dates(page)
    await press_in_dialog(page, "Move and leave the waitlist")
    await expect_no_dialog(page)
    assert await desks_of(node, alice) == [("A2", 14)]


async def test_leaving_early_asks_about_a_later_wait(node, open_page):
    alice = await node.user()
    taken = await wait_for_a1(node, alice, hour=14)
    await booked(node, alice, "A2", TUESDAY, 10, 6)
    await free(node, taken)
    node.replica.set_clock(f"{TUESDAY}T10:20:00+03:00")
    page = await own_screen(node, open_page, "mine")
    await row_action(page.locator("[data-booking]").first, "leaveEarly")
    await dialog(page).locator("footer .main").click()
    await press_in_dialog(page, "Free the seat and leave the waitlist")
    await expect(page.locator(".toast.ok")).to_contain_text("11:00")
    assert await desks_of(node, (await node.tokens("alice"))["access_token"]) == [("A2", 10)]


async def test_deputy_is_asked_about_the_members_wait(node, open_page):
    alice, bob = await node.user(), await node.user("bob")
    assert (await node.put("/api/v1/me/deputies", {"logins": ["alice"]}, bob)).status == 204
    booking = await pause_wait(node, bob)
    page = await own_screen(node, open_page, f"booking?id={booking['id']}")
    await choose_start(page, booking, "14:00")
    await press_in_dialog(page, "Move")
    await press_in_dialog(page, "Move and leave the waitlist")
    await expect_no_dialog(page)
    assert (await desks_of(node, bob), await desks_of(node, alice)) == ([("A2", 14)], [])


async def test_wait_anyway_joins_again_with_its_answers_even_after_a_refusal(node, open_page):
    alice = await node.user()
    await expect_ok(await node.patch(HQ, {"questions": [{"name": "Project"}]}, await node.admin()))
    taken = await wait_for_a1(node, alice, slots=8, answers={"Project": "Atlas"})
    page = await book_on_page(node, open_page, "10:00-11:00")
    await page.route(
        f"**{WAITLIST}", lambda route: refuse(route) if route.request.method == "POST" else route.continue_()
    )
    await page.get_by_role("button", name="Wait anyway").click()
    await expect(dialog(page)).to_contain_text("The place in line is lost")
    await expect(dialog(page)).to_contain_text("both are paid for")
    assert [entry["paused"] for entry in await entries_of(node, alice)] == [True]
    await press_in_dialog(page, "Wait anyway")
    await expect(page.locator(".toast.bad")).to_contain_text("The wait has ended: Desk A1")
    await page.unroute(f"**{WAITLIST}")
    await page.get_by_role("button", name="Join again").click()
    await expect(page.locator(".toast.ok")).to_contain_text("On the waitlist again")
    assert [entry["answers"] for entry in await entries_of(node, alice)] == [{"Project": "Atlas"}]
    await free(node, taken)
    assert await desks_of(node, alice) == [("A1", 10), ("A2", 10)]


@pytest.mark.parametrize("added", [{}, {"Plate": "B 123"}])
async def test_joining_again_keeps_the_answers_that_fit_changed_questions(node, open_page, added):
    alice, admin = await node.user(), await node.admin()
    before = [{"name": "Project"}, {"name": "Team"}, {"name": "Lunch", "options": ["Soup", "Salad"]}]
    after = [{"name": "Project"}, {"name": "Lunch", "options": ["Pasta", "Salad"]}]
    after += [{"name": name, "required": True} for name in added]
    await expect_ok(await node.patch(HQ, {"questions": before}, admin))
    await wait_for_a1(node, alice, slots=8, answers={"Project": "Atlas", "Team": "Red", "Lunch": "Soup"})
    page = await book_on_page(node, open_page, "10:00-11:00")

    async def change_questions_first(route):
        await expect_ok(await node.patch(HQ, {"questions": after}, admin))
        await route.continue_()

    await page.route("**/leave", change_questions_first)
    await page.get_by_role("button", name="Wait anyway").click()
    await press_in_dialog(page, "Wait anyway")
    await page.get_by_role("button", name="Join again").click()
    for name, text in added.items():
        await dialog(page).get_by_label(name).fill(text)
        await press_in_dialog(page, "Join waitlist")
    await expect(page.locator(".toast.ok")).to_contain_text("On the waitlist again")
    assert [entry["answers"] for entry in await entries_of(node, alice)] == [{"Project": "Atlas"} | added]


@pytest.mark.parametrize(("hours", "has_day_passes"), [("10:00-12:00", False), ("10:00-11:00", True)])
async def test_wait_anyway_is_not_offered_for_a_covered_wait_or_with_one_desk_at_a_time(
    node, open_page, hours, has_day_passes
):
    alice = await (require_passes(node, 5) if has_day_passes else node.user())
    await wait_for_a1(node, alice)
    page = await book_on_page(node, open_page, hours)
    await expect(page.get_by_role("button", name="Wait anyway")).to_have_count(0)
