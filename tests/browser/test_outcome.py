"""Browser tests of booking requests whose answer is late or lost while the user leaves, reloads or logs out."""

import asyncio
import re

import pytest

from tests.api.conftest import PASSWORD
from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.booking import bar, repeat_until, stage
from tests.browser.owners import FREEZE_DATE, MONDAY, TUESDAY, booked, called, own_screen
from tests.browser.pages import accept_dates, assert_accessible, log_in, log_out, row_action
from tests.browser.support.dialogs import submit_dialog
from tests.browser.support.front_desk import open_desk
from tests.browser.support.rooms import room_cell

BOOK = f"book?space=hq&date={MONDAY}&hours=14:00-16:00&desk=hq/A1"
WHAT = "Desk A1, Mon 23 Nov, 14:00–16:00"
TOO_LONG_MS = 121_000


class Line:
    """Holds a page's POST requests to the paths that end with `suffix`, until it is repaired."""

    def __init__(self):
        self.held = asyncio.Queue()
        self.is_broken = True
        self.passed = 0

    @classmethod
    async def cut(cls, page, suffix="/api/v1/bookings"):
        line = cls()
        await page.route(f"**{suffix}", line.carry)
        return line

    async def carry(self, route):
        if route.request.method != "POST":
            await route.continue_()
        elif self.is_broken:
            self.held.put_nowait(route)
        else:
            self.passed += 1
            await route.continue_()

    async def lose(self, what):
        """Wait for a request, and lose the "request" itself or only its "answer", which is then returned."""
        route = await self.held.get()
        return await (await route.fetch()).json() if what == "answer" else None

    async def repair(self):
        self.is_broken = False
        while not self.held.empty():
            await self.held.get_nowait().continue_()


def toast(page, text):
    return page.locator(".toast", has_text=text)


async def go(page, view):
    await page.locator(f"#nav [data-view={view}]").click()
    await expect(page.locator(f".view-{view}")).to_be_visible()


async def press_book(node, open_page):
    """Let Alice press Book on a broken line. Return her token, the page and the line."""
    token = await node.user()
    page = await own_screen(node, open_page, BOOK, device="phone")
    line = await Line.cut(page)
    await bar(page).get_by_role("button", name="Book", exact=True).click()
    return token, page, line


async def let_two_minutes_pass(page, node):
    script = f"({FREEZE_DATE})({node.replica.now_ms() + TOO_LONG_MS})"
    await page.add_init_script(script)
    await page.evaluate(script)


async def live_bookings(node, token):
    return (await (await node.get("/api/v1/bookings?status=confirmed", token)).json())["items"]


async def test_refusal_reaches_the_screen_that_is_open_and_stays(node, open_page):
    _, page, line = await press_book(node, open_page)
    await go(page, "mine")
    await expect(toast(page, WHAT)).to_have_class(re.compile("wait"))
    await assert_accessible(page)
    await booked(node, await node.user("bob"), "A1", MONDAY, 14)
    await line.repair()
    refusal = f"Not booked: {WHAT}. Someone else has just booked it."
    await expect(page.locator(".toast")).to_have_text([refusal])
    await go(page, "history")
    await expect(page.locator(".toast")).to_have_text([refusal])
    await log_out(page)
    await expect(toast(page, "A1")).to_have_count(0)


async def test_reloaded_screen_sends_the_request_and_reports_the_booking(node, open_page):
    token, page, line = await press_book(node, open_page)
    await line.lose("request")
    await go(page, "mine")
    await page.reload()
    await expect(toast(page, WHAT)).to_contain_text("You won’t be booked twice.")
    await line.repair()
    await expect(page.locator(".toast")).to_have_text([f"Booked: {WHAT}"])
    await expect(page.locator("[data-booking]")).to_have_count(1)
    assert len(await live_bookings(node, token)) == 1


async def test_book_shows_its_request_again_when_she_returns(node, open_page):
    _, page, line = await press_book(node, open_page)
    await go(page, "mine")
    await go(page, "book")
    await expect(bar(page)).to_have_attribute("data-mode", "pending")
    await expect(page.locator(".toast")).to_have_count(0)
    await line.repair()
    await expect(bar(page)).to_contain_text("Booked: Desk A1")


async def test_stored_answer_is_not_shown_for_a_booking_that_she_has_cancelled(node, open_page):
    token, page, line = await press_book(node, open_page)
    booking = await line.lose("answer")
    await called(node, token, f"/api/v1/bookings/{booking['id']}/cancel")
    line.is_broken = False
    await page.reload()
    await expect(page.locator(".toast")).to_have_text([f"{WHAT}. This booking is now cancelled."])
    await expect(bar(page)).to_have_attribute("data-mode", "choice")


@pytest.mark.parametrize("reloads", [False, True])
@pytest.mark.parametrize(
    ("lost", "report"), [("request", "Not booked: Desk A1"), ("answer", "Booked: Desk A1")]
)
async def test_after_two_minutes_the_page_reads_instead_of_sending(node, open_page, lost, report, reloads):
    token, page, line = await press_book(node, open_page)
    await line.lose(lost)
    await go(page, "mine")
    await let_two_minutes_pass(page, node)
    line.is_broken = False
    if reloads:
        await page.reload()
    await expect(page.locator(".toast")).to_have_text([re.compile(f"^{report}")])
    await go(page, "book")
    await expect(stage(page)).to_be_visible()
    assert line.passed == 0
    assert len(await live_bookings(node, token)) == (lost == "answer")


async def test_earlier_cancelled_booking_is_not_taken_for_the_lost_one(node, open_page):
    token = await node.user()
    earlier = await booked(node, token, "A1", MONDAY, 14, 2)
    await called(node, token, f"/api/v1/bookings/{earlier['id']}/cancel")
    page = await own_screen(node, open_page, BOOK)
    line = await Line.cut(page)
    await bar(page).get_by_role("button", name="Book", exact=True).click()
    await line.lose("request")
    await let_two_minutes_pass(page, node)
    await page.reload()
    await expect(toast(page, f"Not booked: {WHAT}. Your request didn’t get through.")).to_be_visible()
    await expect(bar(page)).to_have_attribute("data-mode", "choice")


async def test_next_user_neither_sees_nor_sends_the_request(node, open_page):
    token, page, line = await press_book(node, open_page)
    bob = await node.user("bob")
    await go(page, "mine")
    await expect(toast(page, WHAT)).to_be_visible()
    await log_out(page)
    await log_in(page, "bob", PASSWORD)
    await expect(toast(page, "A1")).to_have_count(0)
    line.is_broken = False
    await page.reload()
    await expect(page.get_by_text("No upcoming bookings")).to_be_visible()
    await expect(page.locator(".toast")).to_have_count(0)
    assert (line.passed, await live_bookings(node, token), await live_bookings(node, bob)) == (0, [], [])


@pytest.mark.parametrize(
    ("lost", "is_overdue", "report"),
    [
        ("answer", False, f"{WHAT}. Dates booked: 3 of 3."),
        ("answer", True, f"Booked: {WHAT} and 2 more"),
        ("request", True, f"Not booked: {WHAT}."),
    ],
)
async def test_series_is_reported_after_a_reload(node, open_page, lost, is_overdue, report):
    await node.user()
    page = await own_screen(node, open_page, BOOK)
    line = await Line.cut(page, "/api/v1/series")
    await repeat_until(page, "2026-12-07")
    await bar(page).get_by_role("button", name="Book", exact=True).click()
    await accept_dates(page)
    await line.lose(lost)
    await go(page, "mine")
    if is_overdue:
        await let_two_minutes_pass(page, node)
    line.is_broken = False
    await page.reload()
    await expect(toast(page, report)).to_be_visible()


@pytest.mark.parametrize(("lost", "report"), [("request", "Not moved to"), ("answer", "Moved:")])
async def test_move_is_reported_after_a_reload(node, open_page, lost, report):
    await booked(node, await node.user(), "A2", MONDAY, 14, 2)
    page = await own_screen(node, open_page, "mine")
    line = await Line.cut(page, "/move")
    await row_action(page.locator("[data-booking]"), "move")
    await page.locator("[name=move-seat]").select_option("A1")
    await page.locator("dialog footer .main").click()
    await line.lose(lost)
    await let_two_minutes_pass(page, node)
    await page.reload()
    await expect(toast(page, f"{report} {WHAT}")).to_be_visible()


async def test_refusal_at_a_door_names_the_seat_after_she_has_left(node, open_page):
    await node.user()
    page = await own_screen(node, open_page, "door?space=hq&seat=A1", device="phone")
    line = await Line.cut(page)
    await page.locator("[data-act=take]").click()
    route = await line.held.get()
    await go(page, "mine")
    await called(node, await node.user("bob"), "/api/v1/bookings", route.request.post_data_json)
    line.is_broken = False
    await route.continue_()
    await expect(toast(page, "Not booked: Desk A1, Sun 22 Nov")).to_contain_text("Someone else")


async def test_week_reports_two_lost_answers_after_a_reload(node, open_page):
    token = await node.user()
    for day in (MONDAY, TUESDAY, "2026-11-25"):
        await booked(node, token, "A1", day, 10, 8)
    page = await own_screen(node, open_page, "book", device="phone")
    line = await Line.cut(page)
    for day in ("2026-11-26", "2026-11-27"):
        await page.locator(f".week-day[data-date='{day}'] .week-book").click()
    await page.reload()
    await expect(page.locator(".toast.wait")).to_have_count(2)
    await booked(node, await node.user("bob"), "A1", "2026-11-26", 10)
    line.is_broken = False
    await expect(toast(page, "Not booked: Desk A1, Thu 26 Nov")).to_be_visible()
    await expect(page.locator(".week-day[data-date='2026-11-27']")).to_have_attribute(
        "data-status", "confirmed"
    )


async def test_room_dialog_stays_open_when_its_request_was_lost(node, open_page):
    await RoomOffice().open(node)
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}")
    line = await Line.cut(page)
    await room_cell(page, "B1", "10:00").click()
    await submit_dialog(page)
    await line.lose("request")
    await let_two_minutes_pass(page, node)
    await expect(page.locator("dialog .toast")).to_contain_text(["Not booked: "])
    line.is_broken = False
    await submit_dialog(page)
    await expect(page.locator(".toast")).to_have_text([re.compile("^Booked: ")])


@pytest.mark.parametrize(("lost", "report"), [("request", "Not booked: Vera"), ("answer", "Booked: Vera")])
async def test_front_desk_learns_how_a_guests_booking_ended(node, open_page, lost, report):
    page = await open_desk(node, open_page)
    line = await Line.cut(page)
    await page.get_by_role("button", name="New booking").click()
    await page.locator("dialog [name=who]").fill("Vera Orlova")
    await submit_dialog(page)
    await line.lose(lost)
    await let_two_minutes_pass(page, node)
    await page.reload()
    await expect(page.locator(".toast")).to_have_text([re.compile(f"^{report}")])


async def test_unanswered_cancel_names_its_booking_on_another_screen(node, open_page):
    booking = await booked(node, await node.user(), "A1", MONDAY, 14, 2)
    page = await own_screen(node, open_page, "mine", device="phone")
    line = await Line.cut(page, "/cancel")
    await row_action(page.locator(f'[data-booking="{booking["id"]}"]'), "cancel")
    route = await line.held.get()
    await go(page, "history")
    await page.route("**/cancel", lambda route: route.abort())
    await route.abort()
    await expect(page.locator(".toast.bad")).to_contain_text("Cancelling Desk A1", timeout=30_000)


async def reload_in_outage(page):
    """Reload while the node has no quorum. Return the event that ends the outage."""
    is_over = asyncio.Event()

    async def answer(route):
        if is_over.is_set() or "consistency=stale" in route.request.url:
            await route.fallback()
        else:
            await route.fulfill(status=503, json={"type": "urn:deskraft:problem:unavailable"})

    await page.route(re.compile("/api/v1/|/readyz"), answer)
    await page.reload()
    await expect(page.locator("main")).to_contain_text("The service is unavailable right now.")
    # Let the request for a token run out of time. Of the next two attempts, the second belongs to a new request.
    await page.evaluate(
        "() => { const now = performance.now.bind(performance); performance.now = () => now() + 60_000; }"
    )
    for _ in range(2):
        await page.wait_for_event("request", lambda request: request.url.endswith("/token"))
    assert await page.get_by_role("button", name="Log in").count() == 0
    assert await page.locator(".toast").count() == 0
    return is_over


@pytest.mark.parametrize("view", ["book", "mine"])
async def test_reload_in_an_outage_keeps_the_session_and_settles_the_booking(node, open_page, view):
    token, page, line = await press_book(node, open_page)
    await line.lose("request")
    await go(page, view)
    is_over = await reload_in_outage(page)
    line.is_broken = False
    is_over.set()
    await expect(page.locator("#account")).to_be_visible()
    await expect(page.locator(".toast.ok, .book-bar[data-mode=done]")).to_contain_text("A1")
    assert len(await live_bookings(node, token)) == 1


async def test_session_that_ended_during_an_outage_asks_for_a_log_in(node, open_page):
    await node.user()
    page = await own_screen(node, open_page, "mine")
    is_over = await reload_in_outage(page)
    await page.context.clear_cookies()
    is_over.set()
    await expect(page.get_by_role("button", name="Log in")).to_have_count(2)
