"""Browser test of how often an open week is read again while other people book."""

import time

from tests.api.conftest import Node
from tests.api.support.accounts import show_to
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, TUESDAY, booked, own_screen


async def test_later_bookings_do_not_shorten_the_wait_for_the_teams_days(
    node: Node, open_page: OpenPage
) -> None:
    """If each event drew its own wait and the shortest won, all pages of a busy office would read every few seconds."""
    alice, bob = await node.user("alice"), await node.user("bob")
    await booked(node, alice, "A1", MONDAY, 9)
    await show_to(node, bob, "everybody")
    assert (await node.put("/api/v1/me/colleagues", {"logins": ["bob"]}, alice)).ok
    seats = len((await (await node.get("/api/v1/spaces/hq")).json())["seats"])
    page = await own_screen(node, open_page, "book", device="phone")
    await expect(page.locator(f".week-day[data-date='{TUESDAY}']")).to_contain_text("A1")
    # The first draw adds a second to the least wait of two seconds. Later draws add nothing.
    await page.evaluate(
        "(draw) => { Math.random = () => { Math.random = () => 0; return draw; }; }", 1000 / (6 * 10 * seats)
    )
    began = time.monotonic()
    async with page.expect_request(lambda request: "/me/week" in request.url):
        await booked(node, bob, "A2", TUESDAY, 8)
        await booked(node, bob, "A2", TUESDAY, 10)
    assert time.monotonic() - began > 3
