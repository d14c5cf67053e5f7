"""A page that says "Live" catches up after a refused stream or a failed read."""

import pytest

from tests.api.support.paths import BOOKINGS, FACTOR_POLICY
from tests.api.support.second_factors import enrol_app
from tests.browser.assertions import expect
from tests.browser.owners import called

INBOX = "**/api/v1/me/inbox?*"
FAILURE = {"type": "urn:deskraft:problem:internal", "status": 500}


async def test_open_front_desk_leads_to_enrolment_when_a_second_factor_is_required(coworking):
    node = coworking.node
    await called(node, coworking.admin, f"/api/v1/admin/users/{coworking.bella_id}/promote")
    owner = await coworking.token("bella")
    await enrol_app(node, owner)
    page = await coworking.screen("clerk", "desk?date=2026-11-23")
    booking = await coworking.book("carl", "A1", 10)
    await expect(page.locator(f"main button[data-name='{booking['id']}']").first).to_be_visible()
    assert (await node.put(FACTOR_POLICY, {"required_of": "staff"}, owner)).status == 204
    await page.wait_for_url("**/#/factor")


async def open_bell(page):
    await page.locator("#bell").click()


async def reconnect(page):
    """Fail the nodes' health probe for a while. The event stream stays open."""
    await page.route("**/readyz", lambda route: route.abort())
    await page.evaluate("dispatchEvent(new Event('offline'))")
    await expect(page.locator("#connection")).to_have_attribute("data-state", "reconnecting")
    await page.unroute("**/readyz")


@pytest.mark.parametrize("occasion", [open_bell, reconnect])
async def test_bell_repeats_a_failed_read(coworking, occasion):
    booking = await coworking.book("carl", "A1", 10)
    page = await coworking.screen("carl", "history")
    notices = page.locator("#bell-list li")
    await expect(notices).to_have_count(1)
    await page.route(INBOX, lambda route: route.fulfill(status=500, json=FAILURE))
    async with page.expect_response(lambda response: response.status == 500):
        await called(coworking.node, coworking.admin, f"{BOOKINGS}/{booking['id']}/cancel", {})
    await page.unroute(INBOX)
    await occasion(page)
    await expect(notices).to_have_count(2)
