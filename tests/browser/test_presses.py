"""A press acts on what was shown: repeated taps and keys, the focus, late answers, and codes that are shown once."""

import pytest
from playwright.async_api import Locator, Page

from tests.api.conftest import PASSWORD, Node
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.booking import bar, close_ticket, repeat_until, tile
from tests.browser.conftest import OpenPage
from tests.browser.finger import Finger, at_rest
from tests.browser.owners import MONDAY, TUESDAY, booked, called, own_screen
from tests.browser.pages import BUSY, accept_dates, hold_requests, press_enter, row_action, until_released
from tests.browser.support.front_desk import open_busy_desk
from tests.browser.support.offices import require_passes, set_policy

BOOK = f"book?space=hq&date={MONDAY}&hours=14:00-16:00"
# Record the names of all controls that are held from now on.
RECORD_HELD = """() => {
    window.held = new Set();
    const record = () => document.querySelectorAll("[data-held]").forEach((node) => held.add(node.ariaLabel));
    new MutationObserver(record).observe(document.body, { subtree: true, attributes: true });
}"""
HOLD_ALL = """async () => {
    const guard = await import(new URL("lib/press_guard.js", document.getElementById("app").src).href);
    guard.holdControls(document.body, new Promise(() => {}));
}"""
# All taps count as quick ones, however slow the machine is.
STOP_EVENT_CLOCK = "() => { Object.defineProperty(PointerEvent.prototype, 'timeStamp', { value: 0 }); }"


def row(page: Page, booking: dict) -> Locator:
    return page.locator(f"[data-booking='{booking['id']}']")


async def live_hours(node: Node) -> list[int]:
    token = str((await node.tokens("alice"))["access_token"])
    bookings = await expect_ok(await node.get("/history?status=confirmed", token))
    return sorted(int(booking["starts_at"][11:13]) for booking in bookings["items"])


async def finger_on(page: Page) -> Finger:
    finger = await Finger.on(page)
    await page.reload()
    return finger


@pytest.mark.parametrize("by_key", [False, True])
async def test_second_press_on_cancel_keeps_the_next_booking(node: Node, open_page: OpenPage, by_key: bool):
    alice = await node.user("alice")
    first, second, _ = [await booked(node, alice, "A1", MONDAY, hour) for hour in (10, 12, 14)]
    page = await own_screen(node, open_page, "mine", device="phone")
    finger = await finger_on(page)
    await finger.choose(row(page, first).locator("[data-act=cancel]"), by_key=by_key)
    await finger.press()
    await finger.wait_for_change()
    await finger.press()
    await at_rest(page)
    await expect(row(page, first)).to_have_count(0)
    if by_key:
        await expect(row(page, second)).to_be_focused()
        await page.keyboard.press("Enter")  # No timer protects the user any more.
        await at_rest(page)
    assert await live_hours(node) == [12, 14]


async def test_held_enter_picks_a_desk_and_does_not_book_it(node: Node, open_page: OpenPage):
    await node.user("alice")
    page = await own_screen(node, open_page, BOOK, device="phone")
    await finger_on(page)
    await expect(bar(page)).to_be_visible()
    await at_rest(page)
    await tile(page, "A2").focus()
    await page.keyboard.down("Enter")
    await expect(bar(page).locator(".main")).to_be_focused()
    await at_rest(page)
    await page.keyboard.down("Enter")
    await page.keyboard.up("Enter")
    await at_rest(page)
    assert await live_hours(node) == []
    await page.keyboard.press("Enter")
    await expect(bar(page)).to_contain_text("Booked: Desk A2")


@pytest.mark.parametrize("is_required", [False, True])
async def test_cancel_is_visible_until_the_start_unless_a_check_in_is_due(
    node: Node, open_page: OpenPage, is_required: bool
):
    if is_required:
        await called(node, await node.admin(), "/api/v1/admin/spaces/hq/checkin", {"grace_minutes": 15})
    booking = await booked(node, await node.user("alice"), "A1", MONDAY, 10)
    node.replica.set_clock(f"{MONDAY}T09:50:00+03:00")
    page = await own_screen(node, open_page, "mine", device="phone")
    if is_required:
        finger = await finger_on(page)
        await finger.choose(row(page, booking).locator("[data-act=checkIn]"))
        await expect(row(page, booking).locator("[data-act=cancel]")).to_be_hidden()
        await finger.press()
        await finger.wait_for_change()
        await finger.press()
        await at_rest(page)
    await expect(row(page, booking).locator("[data-act=cancel]")).to_be_visible()


async def test_front_desk_holds_only_the_button_that_has_changed(node: Node, open_page: OpenPage):
    page = await open_busy_desk(node, open_page, "desk?as=list")
    await finger_on(page)
    check_in = page.get_by_role("button", name="Check in: alice")
    await check_in.hover()
    await at_rest(page)
    await page.evaluate(RECORD_HELD)
    await check_in.click()
    await expect(check_in).to_have_count(0)
    await at_rest(page)
    assert await page.evaluate("[...held]") == ["Extend: alice"]


# Scroll the second row's Cancel to the first one's place, in the same frame as another change, and count the held controls.
SCROLL_BY_A_ROW = """async (isPressed) => {
    const [first, second] = document.querySelectorAll("[data-booking] [data-act=cancel]");
    const { x, y } = first.getBoundingClientRect();
    scrollBy({ top: second.getBoundingClientRect().y - y, behavior: "instant" });
    if (isPressed) second.dispatchEvent(new PointerEvent("pointerdown", { clientX: x + 9, clientY: y + 9 }));
    document.body.dataset.changed = "";
    for (const _ of [1, 2]) await new Promise(requestAnimationFrame);
    return [scrollY > 0, document.querySelectorAll("[data-held]").length];
}"""


@pytest.mark.parametrize("is_pressed", [False, True])
async def test_her_own_scrolling_holds_nothing(node: Node, open_page: OpenPage, is_pressed: bool):
    alice = await node.user()
    for hour in range(12, 20):
        await booked(node, alice, "A1", TUESDAY, hour)
    page = await own_screen(node, open_page, "mine", device="phone")
    await finger_on(page)
    await expect(page.locator("[data-booking]")).to_have_count(8)
    await at_rest(page)
    assert await page.evaluate(SCROLL_BY_A_ROW, is_pressed) == [True, 0]


async def test_log_in_is_not_lost_when_its_buttons_move(unbundled: Node, open_page: OpenPage):
    await unbundled.register("alice")
    page = await open_page(str(unbundled.client.make_url("/")))
    await expect(page.locator("#login")).to_be_visible()
    await page.evaluate(HOLD_ALL)
    await page.locator("#login").click()
    await page.locator("dialog [name=username]").fill("alice")
    await page.locator("dialog [name=password]").fill(PASSWORD)
    await page.evaluate(HOLD_ALL)
    await expect(page.locator("dialog [type=submit][data-held]")).to_be_visible()
    async with page.expect_response(lambda response: "/auth/browser" in response.url and response.ok):
        await page.keyboard.press("Enter")


async def test_click_outlasts_a_redraw_between_down_and_up(node: Node, open_page: OpenPage):
    page = await open_busy_desk(node, open_page, "desk?as=list")
    check_in = page.get_by_role("button", name="Check in: alice")
    await check_in.hover()
    await until_released(check_in)
    await page.mouse.down()
    await booked(node, await node.user("dave"), "A1", MONDAY, 18)
    await expect(page.locator(".item", has_text="dave")).to_be_attached()
    await page.mouse.up()
    await expect(page.locator(".item", has_text="alice")).to_have_attribute("data-state", "here")


async def test_focus_goes_to_the_next_row_where_rows_have_the_same_name(node: Node, open_page: OpenPage):
    await node.user("alice")
    for _ in range(2):
        await node.post("/api/v1/auth/login", {"login": "alice", "password": PASSWORD})
    page = await own_screen(node, open_page, "account?part=security")
    others = page.locator("[data-session]:has(button)")
    second = await others.nth(1).get_attribute("data-session")
    await press_enter(others.first.locator("button"))
    await expect(page.locator(f"[data-session='{second}']")).to_be_focused()


async def test_late_answer_to_cancel_keeps_the_desk_that_she_has_picked_since(
    node: Node, open_page: OpenPage
):
    await node.user("alice")
    page = await own_screen(node, open_page, BOOK, device="phone")
    await bar(page).locator(".main").tap()
    may_answer = await hold_requests(page, "/cancel")
    async with page.expect_request("**/cancel"):
        await bar(page).get_by_role("button", name="Cancel booking").tap()
    await close_ticket(page)
    await tile(page, "A3").tap()
    await expect(bar(page).locator("h2")).to_contain_text("Desk A3")
    may_answer.set()
    await expect(page.locator(".toast")).to_contain_text("Cancelled")
    await expect(bar(page).locator("h2")).to_contain_text("Desk A3")


async def test_late_ticket_keeps_the_date_to_which_she_has_turned_since(node: Node, open_page: OpenPage):
    await node.user("alice")
    page = await own_screen(node, open_page, BOOK, device="phone")
    may_answer = await hold_requests(page, "/api/v1/bookings")
    await bar(page).locator(".main").tap()
    await turn_to_tuesday(page)
    may_answer.set()
    await expect(page.locator(".toast")).to_contain_text("Booked: Desk A1")
    await expect(bar(page)).to_contain_text("Tuesday 24 November")
    await expect(bar(page).locator(".main")).to_have_text("Book")


async def test_late_dialog_does_not_replace_the_one_that_she_has_opened_since(
    node: Node, open_page: OpenPage
):
    page = await open_busy_desk(node, open_page, "desk?as=list")
    carol = page.locator(".item", has_text="carol")
    may_answer = await hold_requests(page, await carol.get_attribute("data-booking"))
    await row_action(carol, "move")
    await row_action(page.locator(".item", has_text="bob"), "note")
    await expect(page.locator("dialog h2")).to_contain_text("bob")
    may_answer.set()
    await expect(carol.locator(BUSY)).to_have_count(0)
    await expect(page.locator("dialog[open] h2")).to_contain_text("bob")


async def turn_to_tuesday(page: Page) -> None:
    await page.locator(f".date-strip [value='{TUESDAY}']").tap()


async def test_late_refusal_names_its_booking_on_another_date(node: Node, open_page: OpenPage):
    await node.user("alice")
    page = await own_screen(node, open_page, BOOK, device="phone")
    may_answer = await hold_requests(page, "/api/v1/bookings")
    await bar(page).locator(".main").tap()
    await turn_to_tuesday(page)
    await booked(node, await node.user("bob"), "A1", MONDAY, 14)
    may_answer.set()
    await expect(page.locator(".toast")).to_contain_text("Not booked: Desk A1, Mon 23 Nov")
    await expect(bar(page)).to_contain_text("Tuesday 24 November")


async def test_late_series_keeps_the_date_to_which_she_has_turned_since(node: Node, open_page: OpenPage):
    await node.user("alice")
    page = await own_screen(node, open_page, BOOK, device="phone")
    await repeat_until(page, "2026-12-07")
    await bar(page).locator(".main").tap()
    await expect(page.locator(".series-dates")).to_be_visible()
    may_answer = await hold_requests(page, "/api/v1/series")
    await accept_dates(page)
    await expect(bar(page).locator(".spinner")).to_be_visible()
    await turn_to_tuesday(page)
    may_answer.set()
    await expect(page.locator(".toast")).to_contain_text("3 of 3")
    await expect(bar(page)).to_contain_text("Tuesday 24 November")


@pytest.mark.parametrize("choice", [f".date-strip [value='{TUESDAY}']", "#nav [data-view=mine]"])
async def test_late_preview_of_a_series_does_not_open(node: Node, open_page: OpenPage, choice: str):
    await node.user("alice")
    page = await own_screen(node, open_page, BOOK, device="phone")
    await finger_on(page)
    await repeat_until(page, "2026-12-07")
    may_answer = await hold_requests(page, "/preview")
    await bar(page).locator(".main").tap()
    await page.locator(choice).tap()
    may_answer.set()
    await at_rest(page)
    await expect(page.locator("dialog")).to_have_count(0)


@pytest.mark.parametrize("hours", [[10], [10, 15]], ids=["refund", "no refund"])
async def test_late_question_about_a_refund_does_not_cover_another_screen(
    node: Node, open_page: OpenPage, hours: list[int]
):
    alice = await require_passes(node, 1)
    for hour in hours:
        await booked(node, alice, "A1", MONDAY, hour)
    page = await own_screen(node, open_page, "mine", device="phone")
    may_answer = await hold_requests(page, "/refund")
    await page.locator("[data-act=cancel]").first.tap()
    await page.locator("#nav [data-view=history]").tap()
    await expect(page.locator(".view-history")).to_be_visible()
    may_answer.set()
    is_kept = len(hours) > 1
    await expect(page.locator(".toast")).to_contain_text("Not cancelled: " if is_kept else "Cancelled: ")
    await expect(page.locator("dialog")).to_have_count(0)
    assert await live_hours(node) == (hours if is_kept else [])


async def test_second_tap_does_not_dismiss_the_question_that_the_first_has_opened(
    node: Node, open_page: OpenPage
):
    await node.user("alice")
    await set_policy(node, cancel_cutoff_minutes=48 * 60)
    page = await own_screen(node, open_page, BOOK, device="phone")
    await page.set_viewport_size({"width": 360, "height": 560})  # Book is then below the question.
    finger = await finger_on(page)
    await finger.choose(bar(page).locator(".main"))
    await at_rest(page)  # Let the finger tap beside all buttons too.
    await page.evaluate(STOP_EVENT_CLOCK)
    for _ in range(2):
        await page.touchscreen.tap(*finger.position)
        await at_rest(page)
        await expect(page.locator("dialog")).to_be_visible()
    await page.touchscreen.tap(20, 20)
    await expect(page.locator("dialog")).to_have_count(0)


async def test_button_that_only_opens_a_dialog_is_not_held(unbundled: Node, open_page: OpenPage):
    page = await open_busy_desk(unbundled, open_page, "desk?as=list", is_tidy=True)
    await expect(page.locator(".item")).to_have_count(3)
    await page.evaluate(HOLD_ALL)
    await expect(page.get_by_role("button", name="Check in: alice")).to_be_disabled()
    await page.locator(".view-head .main").click()
    await expect(page.locator("dialog")).to_be_visible()


async def test_escape_and_back_keep_a_secret_that_is_shown_once(node: Node, open_page: OpenPage):
    await node.user("alice")
    page = await own_screen(node, open_page, "mine")
    await page.evaluate("location.hash = '#/account?part=security'")
    await page.get_by_role("button", name="New token").click()
    await page.locator("dialog [name=name]").fill("Script")
    await page.locator("dialog [name=scope]").first.check()
    await page.locator("dialog .main").click()
    secret = page.locator("dialog[open] .secret")
    await expect(secret).to_be_visible()
    for _ in range(3):
        await page.keyboard.press("Escape")
        await page.locator("dialog").evaluate("dialog => dialog.requestClose()")  # As Android's Back does.
        await page.go_back()
        await expect(secret).to_be_visible()
    assert "#/account" in page.url
    async with page.expect_event("dialog") as question:
        await page.evaluate("setTimeout(() => location.assign('/livez'))")
    await (await question.value).dismiss()
    await page.locator("dialog .main").click()
    await expect(page.locator("dialog")).to_have_count(0)
    assert await page.evaluate("dispatchEvent(new Event('beforeunload', { cancelable: true }))")
