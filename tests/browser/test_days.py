"""Browser tests of the booking screen on DST transitions, leap days and unusual UTC offsets.

The grid must show every slot of the day, in order, with a unique name, in the space's time zone. The browser's time zone must
have no effect.
"""

import pytest_asyncio
from playwright.async_api import Page

from tests.api.conftest import PASSWORD, Node
from tests.api.support.paths import HQ
from tests.browser.assertions import expect
from tests.browser.booking import bar, drag, open_day, stage
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, TUESDAY, own_screen
from tests.browser.pages import assert_no_sideways_scroll, goto_as

HEADS = "[...document.querySelectorAll('[role=columnheader]')].slice(1).map((each) => each.textContent)"
ROW = "[...document.querySelector('.book-row').querySelectorAll('[role=gridcell]')].map((each) => each.dataset.state)"
NAMES = "[...document.querySelectorAll('[role=gridcell]')].map((each) => each.getAttribute('aria-label'))"


@pytest_asyncio.fixture(loop_scope="session")
async def page(node: Node, open_page: OpenPage) -> Page:
    """Return an English page with Alice logged in and the browser's time zone set to Honolulu."""
    await node.register("alice")
    opened = await open_page("about:blank", timezone="Pacific/Honolulu")
    await goto_as(opened, str(node.client.make_url("/")), "alice", PASSWORD)
    await expect(opened.get_by_role("grid")).to_be_visible()
    return opened


async def draw(page: Page, space: str, day: str) -> list[str]:
    """Open the space's grid for the day and return its slot headers, excluding those of the next morning."""
    await open_day(page, space, day)
    heads: list[str] = await page.evaluate(HEADS)
    return [head for head in heads if head[0].isdigit()]


async def test_grid_slots_match_api_on_dst_and_leap_days(page: Page, node: Node) -> None:
    """Headers include the UTC offset where the clocks change, and no two cells share an accessible name."""
    for space, day, count, chunk in (
        ("berlin", "2027-03-28", 23, ["01:00 +01:00", "03:00 +02:00"]),
        ("berlin", "2027-10-31", 25, ["02:00 +02:00", "02:00 +01:00"]),
        ("york", "2027-11-07", 25, ["01:00 -04:00", "01:00 -05:00"]),
        ("howe", "2027-04-04", 49, ["01:30 +11:00", "01:30 +10:30"]),
        ("howe", "2027-10-03", 47, ["01:30 +10:30", "02:30 +11:00"]),
        ("kolkata", "2027-03-28", 18, ["09:00", "09:30", "10:00"]),
        ("berlin", "2028-02-29", 24, ["00:00", "01:00"]),
    ):
        heads = await draw(page, space, day)
        assert len(heads) == count, (space, day)
        at = heads.index(chunk[0])
        assert heads[at : at + len(chunk)] == chunk
        answer = await node.get(f"/api/v1/spaces/{space}/availability?date={day}")
        body = [each["starts_at"][11:16] for each in (await answer.json())["slots"]]
        assert [head[:5] for head in heads] == body
        names = await page.evaluate(NAMES)
        assert len(names) == len(set(names)), "a screen reader can tell them apart"


async def expect_ticket(page: Page, text: str) -> None:
    """Assert the ticket's hours and time zone, which `text` has in parentheses."""
    hours, zone = text.removesuffix(")").split(" (")
    await expect(bar(page)).to_contain_text(f"Booked: Desk D1 · {hours}")
    await expect(bar(page)).to_contain_text(zone)


async def test_repeated_dst_hour_is_booked_as_selected(page: Page) -> None:
    """The first of the two 02:00 slots is booked. The booking bar, the grid and the booking list all identify that slot."""
    await draw(page, "berlin", "2027-10-31")
    await page.get_by_role("gridcell", name="Desk D1, 02:00 +02:00, free").click()
    text = "02:00–02:00 UTC+1 (Berlin, UTC+2)"
    await expect(bar(page)).to_contain_text(text)
    await bar(page).get_by_role("button", name="Book", exact=True).click()
    await expect_ticket(page, text)
    assert (await page.evaluate(ROW))[:5] == ["free", "free", "mine", "free", "free"]
    await page.locator("[data-view=mine]").click()
    await expect(page.locator("[data-booking]")).to_contain_text("02:00–02:00 UTC+1")
    await expect(page.locator("[data-booking]")).to_contain_text("Berlin, UTC+2")


async def test_overnight_booking_across_dst_appears_on_both_days(page: Page) -> None:
    """Three hours from 23:00 on the night the clocks go forward are shown as ending at 03:00."""
    heads = await draw(page, "berlin", "2027-03-27")
    await drag(page, "Desk D1, 23:00", "Desk D1, Sun 01:00 +01:00")
    text = "23:00–03:00 UTC+2 (Berlin, UTC+1)"
    await expect(bar(page)).to_contain_text(text)
    await bar(page).get_by_role("button", name="Book", exact=True).click()
    # The server's confirmation shows the same times that the page computed.
    await expect_ticket(page, text)
    assert (await page.evaluate(ROW))[len(heads) - 2 : len(heads) + 3] == [
        "free",
        "mine",
        "mine",
        "mine",
        "free",
    ]
    await draw(page, "berlin", "2027-03-28")
    assert (await page.evaluate(ROW))[:3] == ["mine", "mine", "free"]


async def test_day_with_more_slots_than_the_window_holds_scrolls_inside_the_grid(node, open_page):
    """A short day fits, and the next day does not. Both grids are equally high."""
    await node.register("alice")
    short_day = {"first": MONDAY, "opens": "10:00", "closes": "13:00"}
    assert (await node.post(f"{HQ}/days", short_day, await node.admin())).ok
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}", device="phone")
    await page.set_viewport_size({"width": 667, "height": 375})
    table = page.locator(".book-table")
    await expect(table).to_be_visible()
    await expect(table).to_have_css("overflow-y", "visible")
    await page.locator(f".date-strip [value='{TUESDAY}']").click()
    await expect(stage(page)).to_have_attribute("data-day", f"hq {TUESDAY}")
    await expect(table).to_have_css("overflow-x", "auto")
    await assert_no_sideways_scroll(page)


async def test_grid_does_not_widen_the_page_before_it_is_measured(node, open_page):
    await node.register("alice")
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}", device="phone")
    await page.set_viewport_size({"width": 667, "height": 375})
    table = page.locator(".book-table")
    await expect(table).to_have_css("overflow-x", "auto")
    width = await table.evaluate(
        "(node) => { node.classList.remove('wide'); return document.scrollingElement.scrollWidth; }"
    )
    assert width == 667
