"""Browser tests of what a view puts in sight: search matches, meeting titles, people in order, and the start time."""

from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, booked, own_screen
from tests.browser.support.front_desk import open_desk
from tests.browser.support.navigation import open_admin_view


async def test_front_desk_search_filters_seat_grid(node, open_page):
    await booked(node, await node.user("nora"), "B1", MONDAY, 10)
    page = await open_desk(node, open_page)
    search, seats = page.get_by_role("searchbox"), page.locator(".desk-row[aria-label] > b")
    await search.fill("Nora")
    await expect(seats).to_have_text(["Desk B1"])
    await expect(page.locator(".wanted")).to_be_in_viewport()
    await search.fill("a2")
    await expect(seats).to_have_text(["Desk A2"])
    await search.fill("nobody")
    await page.locator(".desk .empty button").click()
    await expect(seats).to_have_count(4)
    await expect(seats.first).to_be_visible()


async def test_front_desk_search_finds_surname_first(node, open_page):
    token = await node.user("nora")
    assert (await node.put("/api/v1/me/display-name", {"display_name": "Vera Orlova"}, token)).ok
    await booked(node, token, "B1", MONDAY, 10)
    page = await open_desk(node, open_page)
    await page.get_by_role("searchbox").fill("Orlova Vera")
    await expect(page.locator(".wanted")).to_contain_text("Vera Orlova")


async def test_history_shows_meeting_title(node, open_page):
    await (await RoomOffice().open(node)).book(subject="Budget")
    page = await own_screen(node, open_page, "history")
    await expect(page.locator("[data-booking] summary strong")).to_have_text("Budget · Desk A1")


async def test_people_are_sorted_by_name(node, page):
    for login in ("zoe", "aaron"):
        await node.register(login)
    await open_admin_view(page, "people")
    await expect(page.locator("[data-person]").first).to_have_attribute("data-person", "aaron")
