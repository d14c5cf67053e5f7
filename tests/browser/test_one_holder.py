"""Browser tests of a booking that holds two places."""

from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, booked
from tests.browser.support.front_desk import open_desk


async def test_front_desk_shows_a_pending_extension_beside_the_confirmed_time(node, open_page):
    alice, admin = await node.user(), await node.admin()
    booking = await booked(node, alice, "A1", MONDAY, 10, 2)
    assert (await node.patch("/api/v1/admin/spaces/hq", {"policy": {"approval_minutes": 600}}, admin)).ok
    assert (await node.post(f"/api/v1/bookings/{booking['id']}/move", {"slots": 4}, alice)).ok
    page = await open_desk(node, open_page, language="ru")
    await expect(page.locator(".desk-grid [data-desk-state=confirmed]")).to_have_count(1)
    await expect(page.locator(".desk-grid [data-desk-state=requested]")).to_have_count(1)
    await page.locator("[data-request] .main").click()
    await expect(page.locator(".desk-grid [data-desk-state=requested]")).to_have_count(0)
    await expect(page.locator(".desk-grid [data-desk-state=confirmed]")).to_have_count(1)
