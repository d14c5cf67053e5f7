"""Browser tests of a day at the front desk: it reads at a glance, and stays true while time passes."""

from datetime import datetime

import pytest
from playwright.async_api import Locator, Page

from tests.api.conftest import PASSWORD, Node
from tests.api.support.accounts import create_clerk
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import RoomOffice
from tests.api.support.spaces import require_approval
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, TUESDAY, booked, called, place
from tests.browser.pages import assert_accessible, goto_as
from tests.browser.support.front_desk import act_on_booking, booking_row, open_busy_desk

LAPTOP = {"width": 1366, "height": 657}
IS_ON_TOP = """(node) => {
    const { x, y, width, height } = node.getBoundingClientRect();
    return [y + 2, y + height - 2].every((at) => node.contains(document.elementFromPoint(x + width / 2, at)));
}"""
LOOK = """(bar) => [getComputedStyle(bar).backgroundColor, bar.querySelector("path").getAttribute("d")]"""


def bar_of(page: Page, name: str) -> Locator:
    return page.locator(".desk-seats [data-state=taken]", has_text=name)


async def add_desks(node: Node) -> None:
    desks = [{"id": f"C{number}"} for number in range(1, 37)]
    await called(node, await node.admin(), f"{HQ}/seat-changes", {"add": desks})


async def take_out_of_service(node: Node, seat: str, starts: str, ends: str) -> None:
    outage = {"starts_at": f"{MONDAY}T{starts}:00+03:00", "ends_at": f"{MONDAY}T{ends}:00+03:00"}
    await expect_ok(await node.patch(f"{HQ}/seats/{seat}", {"outages": [outage]}, await node.admin()))


async def test_states_and_counts_follow_the_clock_without_events(node: Node, open_page: OpenPage) -> None:
    await create_clerk(node)
    await called(node, await node.admin(), f"{HQ}/checkin", {"grace_minutes": 60})
    booking = await booked(node, await node.user("alice"), "A1", MONDAY, 10)
    await booked(node, await node.user("bob"), "A2", MONDAY, 11)
    node.replica.set_clock(f"{MONDAY}T10:58:30+03:00")
    await called(node, await node.admin(), f"{BOOKINGS}/{booking['id']}/checkin", {})
    page = await open_page("about:blank")
    await page.clock.install(time=datetime.fromtimestamp(node.replica.now_ms() / 1000))
    # Every read returns the same bookings, so only the page's clock can change their states.
    day = await expect_ok(await node.get(f"/api/v1/spaces/hq/day?date={MONDAY}", await node.admin()))
    await page.route("**/day?*", lambda route: route.fulfill(json=day))
    await goto_as(page, str(node.client.make_url("/#/desk")), "clerk", PASSWORD)
    await expect(page.locator(".desk-sum")).to_have_text("Bookings: 2 · checked in: 1 · not checked in: 0")
    await expect(page.locator(".desk-now")).to_have_text("10:00")
    await expect(bar_of(page, "bob")).to_contain_text("expected")

    node.replica.advance(120)
    await page.clock.run_for(120_000)
    await expect(page.locator(".desk-sum")).to_have_text("Bookings: 2 · checked in: 0 · not checked in: 1")
    await expect(page.locator(".desk-now")).to_have_text("11:00")
    await expect(bar_of(page, "bob")).to_contain_text("not checked in")
    await expect(booking_row(page, "alice")).to_contain_text("completed")


async def test_four_states_differ_by_colour_glyph_and_word(node: Node, open_page: OpenPage) -> None:
    await called(node, await node.admin(), f"{HQ}/checkin", {"grace_minutes": 60})
    page = await open_busy_desk(node, open_page, "desk?as=list")
    await act_on_booking(page, "alice", "here")
    await require_approval(node)
    await booked(node, await node.user("dave"), "B1", MONDAY, 15)
    await page.locator(".segmented [value=seats]").click()
    words = {"alice": "checked in", "bob": "not checked in", "carol": "expected", "dave": "needs approval"}
    for name, word in words.items():
        await expect(bar_of(page, name).locator(".desk-state")).to_have_text(word)
        await expect(page.get_by_role("button", name=f"{name}, {word},")).to_be_visible()
    colours, glyphs = zip(*[await bar_of(page, name).evaluate(LOOK) for name in words], strict=True)
    assert len(set(colours)) == len(set(glyphs)) == len(words)
    await assert_accessible(page)


@pytest.mark.parametrize("size", [(1366, 657), (1024, 700), (360, 740), (667, 375)], ids=str)
async def test_hours_stay_above_their_cells_while_the_page_scrolls(
    node: Node, open_page: OpenPage, size: tuple[int, int]
) -> None:
    await add_desks(node)
    page = await open_busy_desk(node, open_page, "desk?as=seats")
    await page.set_viewport_size({"width": size[0], "height": size[1]})
    await page.locator("[data-name='C30 21:00']").focus()
    for _ in range(20):
        await page.keyboard.press("ArrowUp")
    cell, hour = page.locator("[data-name='C10 21:00']"), page.locator(".desk-heading").get_by_text("21:00")
    await expect(cell).to_be_focused()
    await page.wait_for_function(IS_ON_TOP, arg=await hour.element_handle())
    assert await cell.evaluate(IS_ON_TOP)
    left = "(node) => node.getBoundingClientRect().left"
    assert await hour.evaluate(left) == pytest.approx(await cell.evaluate(left), abs=1)


async def test_scrolling_the_hours_sideways_moves_the_seats(node: Node, open_page: OpenPage) -> None:
    page = await open_busy_desk(node, open_page, "desk?as=seats", device="phone")
    await page.locator(".desk-heading").evaluate("(heading) => { heading.scrollLeft = 200; }")
    await expect(page.locator(".desk-seats")).to_have_js_property("scrollLeft", 200)


async def test_laptop_shows_seven_seats_below_many_visitors(node: Node, open_page: OpenPage) -> None:
    await add_desks(node)
    office = await RoomOffice().open(node)
    guests = [{"name": f"Visitor {number}", "email": f"v{number}@example.org"} for number in range(7)]
    await office.book(**place("B1", TUESDAY, 10), attendees=guests)
    await create_clerk(node)
    page = await open_page("about:blank", language="ru", viewport=LAPTOP)
    await page.clock.install(time=datetime.fromtimestamp(node.replica.now_ms() / 1000))
    await goto_as(page, str(node.client.make_url(f"/#/desk?date={TUESDAY}")), "clerk", PASSWORD)
    await expect(page.locator("[data-visitor]")).to_have_count(7)
    await expect(page.locator(".desk-seats .desk-row").nth(6)).to_be_in_viewport(ratio=1)


async def test_touch_screen_keeps_large_cells_with_outlines(node: Node, open_page: OpenPage) -> None:
    page = await open_busy_desk(node, open_page, viewport=LAPTOP, has_touch=True)
    cell = page.locator("[data-name='B1 11:00']")
    await expect(cell).to_have_css("height", "44px")
    await expect(cell).not_to_have_css("border-top-color", "rgba(0, 0, 0, 0)")


@pytest.mark.parametrize("ends", ["10:30", "11:00", "13:00"])
async def test_desk_out_of_service_is_not_offered_for_the_running_hour(
    node: Node, open_page: OpenPage, ends: str
) -> None:
    await take_out_of_service(node, "A3", "09:00", ends)
    page = await open_busy_desk(node, open_page)
    await expect(page.locator(".desk-row[aria-label='Desk A3']")).to_contain_text("Out of service")
    await expect(page.locator("[data-name='A3 10:00']")).to_have_count(0)
    await page.get_by_role("button", name="New booking").click()
    await expect(page.locator("dialog [name=seat] option")).to_have_text(
        ["Desk B1", "Desk E1 · group only", "Desk L1", "Oak", "Pine", "Booth"]
    )


async def test_open_form_drops_a_desk_that_breaks_in_the_running_hour(
    node: Node, open_page: OpenPage
) -> None:
    page = await open_busy_desk(node, open_page)
    await page.locator("[data-name='B1 10:00']").click()
    await expect(page.locator("dialog [name=seat]")).to_have_value("B1")
    await take_out_of_service(node, "B1", "10:20", "11:00")
    await expect(page.locator("dialog p.warn")).to_contain_text("B1 isn’t free")
    await expect(page.locator("[data-name='B1 10:00']")).to_have_count(0)
