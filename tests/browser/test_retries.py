"""Browser tests of how the page's API client reports a write that took several attempts."""

from __future__ import annotations

from playwright.async_api import Route

from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage


async def test_unstored_refusal_after_unknown_outcome_is_not_final(
    unbundled: Node, open_page: OpenPage
) -> None:
    page = await open_page(str(unbundled.client.make_url("/")))
    await expect(page.get_by_role("heading", level=1)).to_be_attached()
    responses: list[tuple[int, str]] = []

    async def respond(route: Route) -> None:
        status, code = responses.pop(0)
        await route.fulfill(status=status, json={"type": f"urn:deskraft:problem:{code}", "status": status})

    await page.route("**/api/v1/bookings", respond)
    send = """async (unknown) => {
        const api = await import(new URL("lib/api.js", document.getElementById("app").src).href);
        return api.apiRequest("POST", "/api/v1/bookings", { body: {}, unknown }).catch((error) => error.code);
    }"""
    unknown, forbidden, taken = (503, "outcome-unknown"), (403, "forbidden"), (409, "seat-taken")
    outcome = ""
    for attempts, expected in [
        ([forbidden], "forbidden"),
        ([unknown, forbidden], "outcome-unknown"),
        ([(429, "too-many-attempts")], "outcome-unknown"),  # The same write is still in doubt.
        ([taken], "seat-taken"),
        ([(504, ""), (409, "not-yet")], "outcome-unknown"),
    ]:
        responses += attempts
        outcome = await page.evaluate(send, outcome == "outcome-unknown")
        assert outcome == expected
        assert not responses
