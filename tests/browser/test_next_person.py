"""Browser tests of a shared tab: nothing of one person acts for the next one, or is shown to the next one."""

import asyncio

import pytest

from tests.api.conftest import PASSWORD
from tests.api.identity_provider import identity_provider
from tests.browser.assertions import expect
from tests.browser.booking import bar, open_day
from tests.browser.owners import MONDAY, booked, own_screen
from tests.browser.pages import NEXT_PAINT, hold_requests, log_in, log_out, row_action
from tests.browser.support.front_desk import booked_seats
from tests.browser.support.navigation import open_book_as_visitor

NOT_BOOKED = "Not booked: Desk A1 · Monday 23 November · 09:00–10:00"


async def press_book_as_visitor(node, open_page):
    page = await open_book_as_visitor(node, open_page, "hq", MONDAY, device="phone")
    await page.evaluate("localStorage['has-logged-in'] = 'yes'")
    await bar(page).locator(".main").click()
    await page.locator("dialog [name=username]").fill("alice")
    await page.locator("dialog [name=password]").fill(PASSWORD)
    return page


async def other_tab(page):
    tab = await page.context.new_page()
    await tab.goto(page.url)
    return tab


async def assert_book_only_offers(page, node, *tokens):
    await open_day(page, "hq", MONDAY)
    await expect(bar(page)).to_be_visible()
    await expect(bar(page)).to_have_attribute("data-mode", "choice")
    for token in tokens:
        assert await booked_seats(node, token) == []


@pytest.mark.parametrize("slow_read", ["/me/week", "/availability"])
async def test_visitor_who_leaves_book_after_the_log_in_reads_not_booked(node, open_page, slow_read):
    alice = await node.user()
    page = await press_book_as_visitor(node, open_page)
    may_answer = await hold_requests(page, slow_read)
    async with page.expect_request(lambda request: slow_read in request.url):
        await page.keyboard.press("Enter")
    await page.locator("#nav [data-view=mine]").click()
    await expect(page.locator(".toast")).to_contain_text(NOT_BOOKED)
    may_answer.set()
    await assert_book_only_offers(page, node, alice)


async def test_visitor_who_returns_from_single_sign_on_reads_the_next_step(node, open_page):
    async with identity_provider(node):
        page = await press_book_as_visitor(node, open_page)
        await page.evaluate("localStorage.removeItem('has-logged-in')")
        async with page.expect_response("**/me/week*"):
            await page.get_by_role("link", name="Continue with Corp").click()
    await expect(page.locator(".toast:not(.bad)")).to_contain_text("press Book. You chose Desk A1")
    await bar(page).locator(".main").click()
    await expect(bar(page)).to_have_attribute("data-mode", "done")
    assert await page.get_by_text("One step is left").count() == 0


async def test_visitor_who_reloads_after_the_log_in_reads_not_booked_once(node, open_page):
    alice = await node.user()
    page = await press_book_as_visitor(node, open_page)
    may_answer = await hold_requests(page, "/me/week")
    async with page.expect_request("**/me/week*"):
        await page.keyboard.press("Enter")
    await page.reload(wait_until="commit")
    may_answer.set()
    await expect(page.locator(".toast")).to_contain_text(NOT_BOOKED)
    await page.reload()
    await assert_book_only_offers(page, node, alice)
    assert await page.locator(".toast").count() == 0


async def test_visitors_press_ends_with_the_log_out(node, open_page):
    alice, bob = await node.user(), await node.user("bob")
    page = await press_book_as_visitor(node, open_page)
    may_answer = await hold_requests(page, "/me/week")
    await page.keyboard.press("Enter")
    await log_out(page)
    may_answer.set()
    await log_in(page, "bob", PASSWORD)
    await expect(bar(page)).to_be_visible()
    await assert_book_only_offers(page, node, alice, bob)


async def test_visitors_press_does_not_book_for_a_log_in_in_another_tab(node, open_page):
    bob = await node.user("bob")
    page = await press_book_as_visitor(node, open_page)
    await log_in(await other_tab(page), "bob", PASSWORD)
    await expect(page.locator(".toast")).to_contain_text(NOT_BOOKED)
    await assert_book_only_offers(page, node, bob)


async def test_log_out_in_another_tab_removes_dialogs_and_undo(node, open_page):
    token = await node.user()
    for hour in (10, 12):
        await booked(node, token, "A1", MONDAY, hour)
    page = await own_screen(node, open_page, "mine")
    tab = await other_tab(page)
    rows = page.locator("[data-booking]")
    await row_action(rows.first, "cancel")
    await expect(rows).to_have_count(1)
    await row_action(rows, "note")
    await expect(page.locator("dialog")).to_be_visible()
    await log_out(tab)
    await expect(page.locator("#login")).to_be_visible()
    assert await page.locator(".toast").all_text_contents() == ["Your session has ended. Log in again."]
    await expect(page.locator("dialog")).to_have_count(0)


async def test_answer_that_arrives_after_the_log_out_is_not_shown(node, open_page):
    await booked(node, await node.user(), "A1", MONDAY, 10)
    page = await own_screen(node, open_page, "mine")
    routes = asyncio.Queue()
    await page.route("**/cancel", routes.put)
    button = await page.locator("[data-act=cancel]").element_handle()
    await button.click()
    route = await routes.get()
    response = await route.fetch()
    await log_out(page)
    await route.fulfill(response=response)
    while await button.get_attribute("aria-busy"):
        await page.evaluate(NEXT_PAINT)
    assert "A1" not in await page.locator("#toasts").text_content()
