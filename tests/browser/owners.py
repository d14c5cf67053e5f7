"""Helpers for tests of a user's personal screens. Alice is logged in to an in-memory node with a frozen clock."""

from typing import Any

from playwright.async_api import Page

from tests.api.conftest import PASSWORD, Node
from tests.browser.assertions import expect
from tests.browser.pages import goto_as, log_in
lazy from tests.browser.conftest import OpenPage

# The node's clock is frozen at 15:00 Moscow time on SUNDAY.
SUNDAY, MONDAY, TUESDAY = (
    "2026-11-22",
    "2026-11-23",
    "2026-11-24",
)
FREEZE_DATE = """(now) => {
    window.Date = new Proxy(Date, {
        construct: (real, values) => new real(...(values.length ? values : [now])),
        get: (real, name) => (name === "now" ? () => now : real[name]),
    });
}"""
# This script records the offset that the page adds to `Date.now()`, which comes from the latest response.
WATCH_CLUSTER_TIME = """() => {
    const get = Headers.prototype.get;
    Headers.prototype.get = function (name) {
        const value = get.call(this, name);
        if (name === "Deskraft-Time" && value) window.clusterAheadMs = value - Date.now();
        return value;
    };
}"""


async def called(node: Node, token: str, path: str, body: Any = None) -> Any:
    """Send a POST request, assert that it succeeds, and return the JSON body (None for 204)."""
    answer = await node.post(path, body, token)
    assert answer.ok, f"{path}: {answer.status} {await answer.text()}"
    return None if answer.status == 204 else await answer.json()


def place(seat: str, day: str, hour: int, slots: int = 1) -> dict[str, Any]:
    """Build the body of a booking request for the space `hq`."""
    return {"space_id": "hq", "seat_id": seat, "starts_at": f"{day}T{hour:02}:00:00+03:00", "slots": slots}


async def booked(node: Node, token: str, seat: str, day: str, hour: int, slots: int = 1) -> dict[str, Any]:
    """Book a seat in the space `hq` and return the booking's JSON."""
    booking: dict[str, Any] = await called(node, token, "/api/v1/bookings", place(seat, day, hour, slots))
    return booking


async def set_clock(page: Page, node: Node) -> None:
    """Freeze the page's clock at the node's current time. Unlike `page.clock`, this leaves the context reusable.

    The page's own offset is subtracted, because a response may already have reported the new time.
    """
    now = f"{node.replica.now_ms()} - (window.clusterAheadMs ?? 0)"
    script = f"({FREEZE_DATE})({now}); ({WATCH_CLUSTER_TIME})()"
    await page.add_init_script(script)
    if page.url != "about:blank":
        await page.evaluate(script)


async def own_screen(
    node: Node, open_page: OpenPage, route: str, host: str | None = None, **options: Any
) -> Page:
    """Open `route` with Alice logged in, and wait until the screen has loaded its data."""
    page = await open_page("about:blank", **options)
    await set_clock(page, node)
    url = node.client.make_url(f"/#/{route}")
    if host is None:
        await goto_as(page, str(url), "alice", PASSWORD)
    else:  # Only the browser may be able to resolve this host name, so log in through the dialog.
        await page.goto(str(url.with_host(host)))
        await log_in(page, "alice", PASSWORD)
    await expect(page.get_by_role("heading", level=1)).to_be_visible()
    await expect(page.locator(".skeleton")).to_have_count(0)
    return page
