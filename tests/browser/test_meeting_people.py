"""Browser tests of meeting attendees: colleague search, attendee notifications, and visitors at the front desk."""

from tests.api.conftest import PASSWORD
from tests.api.support.paths import DIRECTORY_LISTING, SETTINGS
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, called, own_screen, place, set_clock
from tests.browser.pages import goto_as
from tests.browser.support.navigation import assert_usable
from tests.browser.support.rooms import room_cell


async def test_attendee_search_explains_empty_result(node, open_page):
    office = await RoomOffice().open(node)
    await expect_ok(await node.patch(SETTINGS, {"registration": "closed"}, office.admin))
    page = await own_screen(node, open_page, f"rooms?date={MONDAY}", language="en")
    await room_cell(page, "B1", "10:00").click()
    await page.locator("dialog [name=attendee]").fill("bob")
    await expect(page.locator(".rooms-offers")).to_contain_text("an administrator can open the directory")

    await node.post(f"/api/v1/admin/users/{office.bob_id}/promote", None, office.admin)
    bob = await open_page("about:blank", language="ru", device="phone")
    await set_clock(bob, node)
    await goto_as(bob, str(node.client.make_url("/#/admin/registration")), "bob", PASSWORD)
    await bob.locator("[name=directory]").select_option("everyone")
    async with bob.expect_response(lambda response: response.request.method == "PATCH"):
        await bob.locator("main form button.main").click()
    await page.locator("dialog [name=attendee]").fill("bo")
    await expect(page.locator("[data-offer=member]")).to_have_text("bob")

    await expect(bob.locator(".admin-unsaved")).to_be_empty()
    await bob.evaluate("location.hash = '#/account'")
    async with bob.expect_response(lambda response: response.request.method == "PUT"):
        await bob.locator("[name=listed]").uncheck()
    assert (await office.get(DIRECTORY_LISTING, office.bob))["listed"] is False
    await page.locator("dialog [name=attendee]").fill("bob")
    await expect(page.locator(".rooms-offers")).to_contain_text("No colleague with that name")


async def test_meeting_notifications_and_read_state_sync_across_browsers(node, open_page):
    office = await RoomOffice().open(node)
    meeting = {
        "subject": "Budget",
        "attendees": [{"user_id": office.alice_id}],
        "rrule": "FREQ=WEEKLY;COUNT=10",
    }
    series = await called(node, office.bob, "/api/v1/series", place("B1", MONDAY, 10) | meeting)
    first = await own_screen(node, open_page, "mine", language="en")
    second = await own_screen(node, open_page, "mine", language="en")
    for page in (first, second):
        await expect(page.locator("#bell-count")).to_have_text("1")
    await first.locator("#bell").click()
    item = first.locator("#bell-list li")
    await expect(item).to_contain_text("invited to a meeting: Budget, Desk B1, 23 Nov")
    await expect(item).to_contain_text("And 9 more.")
    await expect(second.locator("#bell-count")).to_be_empty()

    await called(node, office.bob, f"/api/v1/series/{series['id']}/cancel", {})
    node.replica.advance(60)
    await node.register("carol")  # Commit any log entry, so that the due timers fire.
    await second.reload()
    await expect(second.locator("#bell-list li")).to_contain_text(["removed from your bookings", "invited"])


async def test_front_desk_lists_and_searches_visitors(node, open_page):
    office = await RoomOffice().open(node)
    await called(node, office.admin, f"/api/v1/admin/users/{office.alice_id}/staff", {"staff_of": ["hq"]})
    guests = [
        {"name": "José <b>"},
        {"name": "Vera", "email": "vera@example.org"},
        {"user_id": office.alice_id},
    ]
    meeting = await office.book(token=office.bob, attendees=guests, **place("B1", MONDAY, 10))
    day = f"/api/v1/spaces/hq/day?date={MONDAY}"
    assert (await office.get(day))["items"][0]["visitors"] == [{"name": "José <b>"}, {"name": "Vera"}]
    assert "José <b>; Vera" in await (await node.get(f"{day}&format=csv", office.alice)).text()

    page = await own_screen(node, open_page, f"desk?date={MONDAY}", language="ru", device="phone")
    visitors = page.locator("[data-visitor]")
    await expect(visitors).to_contain_text(["José <b> · 10:00–11:00 · Desk B1", "Vera"])
    await assert_usable(page)
    await expect_ok(
        await node.put(f"{meeting}/attendees", {"attendees": [{"name": "Josef"}, *guests]}, office.bob)
    )
    await page.locator("main [type=search]").fill("jose")
    await expect(visitors).to_contain_text(["José", "Josef"])
    await expect(visitors).to_have_count(2)
    await expect(page.locator("[data-booking]")).to_have_count(1)
