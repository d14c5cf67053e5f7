"""Browser tests of a booking that holds two places, and of one that ends a wait in another space."""

from tests.browser.assertions import expect
from tests.browser.booking import bar
from tests.browser.owners import MONDAY, booked, own_screen
from tests.browser.support.front_desk import open_desk


async def test_booking_says_that_it_has_ended_a_wait_in_another_space(node, open_page):
    alice, admin = await node.user(), await node.admin()
    time = {"space_id": "berlin", "starts_at": f"{MONDAY}T09:00:00+03:00"}
    for seat_id in "D1", "D2":
        assert (await node.post("/api/v1/bookings", time | {"seat_id": seat_id}, admin)).ok
    assert (await node.post("/api/v1/waitlist", time, alice)).ok
    page = await own_screen(node, open_page, "mine", device="phone")
    await page.goto(str(node.client.make_url(f"/#/book?space=hq&date={MONDAY}")))
    await bar(page).locator(".main").click()
    await expect(bar(page)).to_have_attribute("data-mode", "done")
    await expect(page.locator(".toast")).to_contain_text("This desk ends the wait for any desk in Berlin")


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
