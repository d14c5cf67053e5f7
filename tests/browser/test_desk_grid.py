"""Browser tests of the front desk's grid: which events it reads the day again for, and how its bars look."""

import asyncio
import io

import pytest
from PIL import Image
from playwright.async_api import Page, Route

from tests.api.conftest import Node
from tests.api.support.paths import BOOKINGS
from tests.api.support.spaces import require_approval
from tests.browser.assertions import WAIT_MS, expect
from tests.browser.conftest import OpenPage
from tests.browser.finger import Finger, at_rest
from tests.browser.owners import MONDAY, TUESDAY, booked, called, own_screen, place
from tests.browser.support.offices import office_with_admin_alice

# Count the page's reads of the day, and keep the text of its event stream.
SPY = """{
    window.dayReads = 0;
    window.streamed = "";
    const send = fetch;
    window.fetch = (url, ...rest) => {
        if (String(url).includes("/day?")) dayReads += 1;
        return send(url, ...rest);
    };
    const decode = TextDecoder.prototype.decode;
    TextDecoder.prototype.decode = function (...bytes) {
        const text = decode.apply(this, bytes);
        streamed += text;
        return text;
    };
}"""
# Return whether the beginning of a text is drawn on top, inside its bar.
BEGINNING_IS_SEEN = """(text) => {
    const { left, top, height } = text.getBoundingClientRect();
    return document.elementFromPoint(left + 2, top + height / 2) === text;
}"""


async def open_spied_desk(node: Node, open_page: OpenPage) -> Page:
    """Open Monday's front desk as Alice, and count its reads from now on."""
    page = await own_screen(node, open_page, f"desk?space=hq&date={MONDAY}")
    await page.add_init_script(SPY)
    await Finger.on(page)
    await page.reload()
    await expect(page.locator(".desk-seats")).to_be_visible()
    await at_rest(page)
    await page.evaluate("dayReads = 0")
    return page


async def until_streamed(page: Page, text: str) -> None:
    """Wait until the page has received an event with this text."""
    await page.wait_for_function("(text) => streamed.includes(text)", arg=text)


async def test_bookings_of_other_days_and_spaces_cause_no_read(node: Node, open_page: OpenPage) -> None:
    office = await office_with_admin_alice(node)
    page = await open_spied_desk(node, open_page)
    later = await booked(node, office.bob, "A1", TUESDAY, 10)
    await called(node, office.bob, f"{BOOKINGS}/{later['id']}/cancel", {})
    abroad = {"space_id": "berlin", "seat_id": "D1", "starts_at": f"{MONDAY}T10:00:00+01:00"}
    await until_streamed(page, (await called(node, office.bob, BOOKINGS, abroad))["id"])
    await at_rest(page)
    assert await page.evaluate("dayReads") == 0
    await booked(node, office.bob, "A1", MONDAY, 10)
    await expect(page.locator(".desk-seats [data-state=taken]")).to_have_count(1)
    assert await page.evaluate("dayReads") == 1


async def test_booking_that_moves_to_another_day_and_back_leaves_and_returns(
    node: Node, open_page: OpenPage
) -> None:
    office = await office_with_admin_alice(node)
    booking = await booked(node, office.bob, "A1", MONDAY, 10)
    page = await open_spied_desk(node, open_page)
    for day, count in ((TUESDAY, 0), (MONDAY, 1)):
        move = {"starts_at": place("A1", day, 10)["starts_at"]}
        await called(node, office.bob, f"{BOOKINGS}/{booking['id']}/move", move)
        await expect(page.locator(".desk-seats [data-state=taken]")).to_have_count(count)


@pytest.mark.parametrize("is_during_read", [False, True])
async def test_request_for_another_day_is_listed_until_it_is_approved(
    node: Node, open_page: OpenPage, is_during_read: bool
) -> None:
    office = await office_with_admin_alice(node)
    await require_approval(node)
    page = await open_spied_desk(node, open_page)
    was_read, may_answer = asyncio.Event(), asyncio.Event()

    async def answer_late(route: Route) -> None:
        response = await route.fetch()
        was_read.set()
        await may_answer.wait()
        await route.fulfill(response=response)

    await page.route("**/requests*", answer_late)
    request = await booked(node, office.bob, "A2", TUESDAY, 10)
    await asyncio.wait_for(was_read.wait(), WAIT_MS / 1000)
    if not is_during_read:
        may_answer.set()
        await expect(page.locator("[data-request]")).to_have_count(1)
    await called(node, office.admin, f"{BOOKINGS}/{request['id']}/approve", {})
    await until_streamed(page, "deskraft.booking.approved")
    may_answer.set()
    await at_rest(page)
    await expect(page.locator("[data-request]")).to_have_count(0)


async def test_bar_shows_its_state_and_adds_its_hours_only_where_they_fit(
    node: Node, open_page: OpenPage
) -> None:
    office = await office_with_admin_alice(node)
    await booked(node, office.bob, "A1", MONDAY, 8, 1)
    await booked(node, office.bob, "A1", MONDAY, 9, 4)
    page = await own_screen(node, open_page, f"desk?space=hq&date={MONDAY}&as=seats", device="phone")
    assert await page.locator(".desk-seats").get_by_text("09:00–13:00").evaluate(BEGINNING_IS_SEEN)
    assert not await page.locator(".desk-seats").get_by_text("08:00–09:00").evaluate(BEGINNING_IS_SEEN)
    assert await page.locator(".desk-seats").get_by_text("expected").first.evaluate(BEGINNING_IS_SEEN)


async def test_scrolled_grid_keeps_names_beside_clean_labels(node: Node, open_page: OpenPage) -> None:
    office = await office_with_admin_alice(node)
    await booked(node, office.bob, "A2", MONDAY, 8, 9)
    page = await own_screen(node, open_page, f"desk?space=hq&date={MONDAY}&as=seats", device="phone")
    grid = page.locator(".desk-seats")
    await grid.evaluate("(grid) => { grid.scrollLeft = 300; }")
    await booked(node, office.bob, "A1", MONDAY, 21)
    await expect(grid.locator("[data-state=taken]")).to_have_count(2)
    assert await grid.evaluate("(grid) => grid.scrollLeft") == 300

    row = grid.locator(".desk-row", has_text="08:00–17:00")
    await row.locator("b").scroll_into_view_if_needed()
    for text in ("bob", "08:00–17:00"):
        assert await row.get_by_text(text).evaluate(BEGINNING_IS_SEEN)
    bar, label = await row.locator("[data-state=taken]").bounding_box(), await row.locator("b").bounding_box()
    assert bar
    assert label
    # The label's last pixels have no text, and the bar passes under them.
    edge = await page.screenshot(clip={**bar, "x": label["x"] + label["width"] - 4, "width": 2})
    assert Image.open(io.BytesIO(edge)).convert("L").getextrema() == (255, 255)
