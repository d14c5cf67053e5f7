"""Browser tests of a slow or broken line: old data never looks current, and a wait is always shown."""

import pytest

from tests.browser.assertions import expect
from tests.browser.booking import bar, stage
from tests.browser.owners import MONDAY, TUESDAY, booked, own_screen
from tests.browser.pages import assert_accessible, hold_requests, row_action
from tests.browser.support.front_desk import open_desk

WAITING = "Waiting for a reply…"
OUT_OF_DATE = "May be out of date. Last updated 15:00."


def note(page):
    return page.locator("#waiting")


async def refuse(route):
    await route.fulfill(status=500, json={"type": "urn:deskraft:problem:internal", "status": 500})


async def test_my_bookings_does_not_show_the_list_of_her_last_visit(node, open_page):
    await node.user()
    page = await own_screen(node, open_page, "mine", device="phone")
    await page.get_by_role("link", name="Book a desk").click()
    await bar(page).locator(".main").click()
    await expect(bar(page)).to_have_attribute("data-mode", "done")
    may_answer = await hold_requests(page, "/bookings?when=")
    await page.locator("#nav [data-view=mine]").click()
    await expect(page.locator(".mine .skeleton")).to_be_visible()
    await expect(page.get_by_text("No upcoming bookings")).to_have_count(0)
    may_answer.set()
    await expect(page.locator("[data-booking]")).to_have_count(1)


@pytest.mark.parametrize(
    ("view", "read"), [("book", "/me/week"), ("mine", "/bookings?"), ("history", "/history?")]
)
async def test_screen_that_opens_slowly_shows_the_wait(node, open_page, view, read):
    await node.user()
    page = await own_screen(node, open_page, "account", device="phone")
    may_answer = await hold_requests(page, read)
    await page.locator(f"#nav [data-view={view}]").click()
    await expect(note(page)).to_have_text(WAITING)
    may_answer.set()
    await expect(note(page)).to_have_count(0)


async def test_another_date_leaves_a_placeholder_and_shows_the_wait(node, open_page):
    page = await open_page(str(node.client.make_url(f"/#/book?space=hq&date={MONDAY}")), device="phone")
    await expect(bar(page)).to_be_visible()
    may_answer = await hold_requests(page, "/availability")
    await page.locator(".date-day", has_text="24").click()
    await expect(note(page)).to_have_text(WAITING)
    await expect(page.locator("[data-state=free]:visible")).to_have_count(0)
    placeholder = "(node) => getComputedStyle(node, '::after').visibility"
    assert await stage(page).evaluate(placeholder) == "visible"
    may_answer.set()
    await expect(stage(page)).to_have_attribute("data-day", f"hq {TUESDAY}")
    await expect(note(page)).to_have_count(0)


# With `isLate`, a `hashchange` event waits for `deliver()`, as it does while the browser runs earlier tasks.
HOLD_HASH_CHANGE = """addEventListener("hashchange", (event) => {
    if (!window.isLate || !event.isTrusted) return;
    event.stopImmediatePropagation();
    window.deliver = () => dispatchEvent(new HashChangeEvent("hashchange", event));
}, true)"""


@pytest.mark.parametrize("is_event_late", [False, True])
async def test_book_follows_a_link_to_another_day_while_it_loads(node, open_page, is_event_late):
    await node.user()
    page = await own_screen(node, open_page, "mine")
    await page.add_init_script(HOLD_HASH_CHANGE)  # This listener must precede the page's own.
    await page.reload()
    await expect(page.get_by_role("heading", level=1)).to_have_text("My bookings")
    follow = "date => { location.hash = `#/book?space=hq&date=${date}`; }"
    may_answer = await hold_requests(page, "/me/week")
    async with page.expect_request("**/me/week*"):
        await page.evaluate(follow, MONDAY)
    await page.evaluate("isLate => { window.isLate = isLate; }", is_event_late)
    await page.evaluate(follow, TUESDAY)
    may_answer.set()
    if is_event_late:
        await expect(stage(page)).to_have_attribute("data-day", f"hq {MONDAY}")
        await page.evaluate("deliver()")
    await expect(stage(page)).to_have_attribute("data-day", f"hq {TUESDAY}")
    assert f"date={TUESDAY}" in page.url


async def test_cancelled_row_is_dimmed_until_it_leaves_and_undo_shows_its_wait(node, open_page):
    await booked(node, await node.user(), "A1", MONDAY, 10)
    page = await own_screen(node, open_page, "mine", device="phone")
    may_list = await hold_requests(page, "/bookings?when=")
    await row_action(page.locator("[data-booking]"), "cancel")
    await expect(page.locator(".mine")).to_have_css("opacity", "0.5")
    may_list.set()
    await expect(page.locator("[data-booking]")).to_have_count(0)
    await expect(page.locator(".mine")).to_have_css("opacity", "1")

    may_restore = await hold_requests(page, "/restore")
    await page.get_by_role("button", name="Undo").click()
    await expect(page.locator(".toast [aria-busy=true], .toast.wait")).to_be_visible()
    may_restore.set()
    await expect(page.locator(".toast")).to_contain_text(["Restored: Desk A1"])
    await expect(page.locator(".toast")).to_have_count(1)


async def test_front_desk_dates_its_day_until_a_read_succeeds(node, open_page):
    page = await open_desk(node, open_page)
    token = await node.user()
    await page.route("**/day?*", refuse)
    await booked(node, token, "A1", MONDAY, 10)
    await expect(note(page)).to_have_text(OUT_OF_DATE)
    await assert_accessible(page)
    await page.unroute("**/day?*")
    await booked(node, token, "A1", MONDAY, 12)
    await expect(page.locator(".desk li[data-booking]")).to_have_count(2)
    await expect(note(page)).to_have_count(0)


async def test_book_dates_its_day_while_offline(node, open_page):
    await node.user()
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}")
    await expect(bar(page)).to_be_visible()
    await page.context.set_offline(True)
    await expect(note(page)).to_have_text("Last updated 15:00.")
    await page.context.set_offline(False)
    await expect(note(page)).to_have_count(0)


async def test_page_that_returns_to_view_reads_again_without_its_stream(node, open_page):
    token = await node.user()
    page = await own_screen(node, open_page, "mine")
    await page.route("**/api/v1/events?*", lambda _: None)
    turn = """(hidden) => {
        Object.defineProperty(document, "hidden", { value: hidden, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"));
    }"""
    await page.evaluate(turn, True)
    await booked(node, token, "A1", MONDAY, 10)
    await page.evaluate(turn, False)
    await expect(page.locator("[data-booking]")).to_have_count(1)


async def test_note_does_not_cover_a_toast(node, open_page):
    await node.user()
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}", device="phone")
    await bar(page).locator(".main").click()
    await bar(page).locator("footer .danger").click()
    await page.get_by_role("button", name="Undo").focus()  # A focused toast stays.
    await page.context.set_offline(True)
    await expect(note(page)).to_contain_text("Last updated")
    toast = await page.locator(".toast").bounding_box()
    assert (await note(page).bounding_box())["y"] >= toast["y"] + toast["height"]
    await page.context.set_offline(False)


async def test_note_does_not_cover_a_wrapped_connection_warning(node, open_page):
    await node.user()
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}", device="phone")
    await expect(bar(page)).to_be_visible()
    await page.context.set_offline(True)
    await expect(note(page)).to_contain_text("Last updated")
    await page.locator("#connection span + span").evaluate("text => { text.innerText = 'View\\nonly' }")
    warning = await page.locator("#connection").bounding_box()
    assert (await note(page).bounding_box())["y"] >= warning["y"] + warning["height"]
    await page.context.set_offline(False)
