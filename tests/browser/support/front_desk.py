"""Opens the front desk as a clerk, and acts on the rows of its bookings."""

from typing import Any

from playwright.async_api import Locator, Page

from tests.api.conftest import PASSWORD, Node
from tests.api.support.accounts import create_clerk
from tests.api.support.paths import BOOKINGS
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, booked, set_clock
from tests.browser.pages import goto_as, row_action
from tests.browser.support.coworking import furnish

NOW = f"{MONDAY}T10:20:00+03:00"


async def open_busy_desk(
    node: Node, open_page: OpenPage, route: str = "desk", *, is_tidy: bool = False, **options: Any
) -> Page:
    """Open `route` as a clerk on Monday at 10:20. Alice and Bob have bookings from 10:00, and Carol from 14:00.

    The space is the realistic one, unless a test that counts the rows asks for `is_tidy`.
    """
    if not is_tidy:
        await furnish(node)
    await create_clerk(node)
    for login, seat, hour, slots in (("alice", "A1", 10, 2), ("bob", "A2", 10, 1), ("carol", "A3", 14, 1)):
        await booked(node, await node.user(login), seat, MONDAY, hour, slots)
    node.replica.set_clock(NOW)
    page = await open_page("about:blank", **options)
    await set_clock(page, node)
    await goto_as(page, str(node.client.make_url(f"/#/{route}")), "clerk", PASSWORD)
    return page


async def open_desk(node: Node, open_page: OpenPage, **options: Any) -> Page:
    await create_clerk(node)
    page = await open_page("about:blank", **options)
    await set_clock(page, node)
    await goto_as(
        page,
        str(node.client.make_url(f"/#/desk?space=hq&date={MONDAY}").with_host("127.0.0.1")),
        "clerk",
        PASSWORD,
    )
    await expect(page.locator(".desk-sum")).to_be_visible()
    return page


def booking_row(page: Page, name: str) -> Locator:
    """Locate the front desk's booking rows for the named person."""
    return page.locator("[data-booking]").filter(has=page.locator("strong", has_text=name))


async def act_on_booking(page: Page, name: str, what: str) -> None:
    """Click the action `what` in the named person's booking row."""
    await row_action(booking_row(page, name), what)


async def booked_seats(node: Node, token: str) -> list[tuple[str, str]]:
    items = (await (await node.get(BOOKINGS, token)).json())["items"]
    return [(each["seat_id"], each["status"]) for each in items]
