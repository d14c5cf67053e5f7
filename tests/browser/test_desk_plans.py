"""Browser tests in which staff and deputies manage a user's series and waitlist entries, and staff approve a whole series."""

from tests.api.conftest import Node
from tests.api.support.spaces import require_approval
from tests.browser.assertions import expect
from tests.browser.booking import start_chip
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, booked, called, own_screen, place
from tests.browser.pages import accept_dates, assert_accessible, hold_requests, row_action
from tests.browser.support.dialogs import submit_dialog
from tests.browser.support.front_desk import booked_seats, open_desk


async def test_staff_manages_series_and_waitlist_of_user(node: Node, open_page: OpenPage) -> None:
    alice = await node.user()
    await booked(node, await node.user("bob"), "B1", MONDAY, 8, 2)
    page = await open_desk(node, open_page, language="en")
    await page.get_by_role("button", name="Series and waitlist").click()
    await page.locator("dialog [name=who]").fill("alice")
    await submit_dialog(page)
    series, entry = page.locator("[data-series]"), page.locator("[data-waiting]")

    await page.locator("[data-act=newSeries]").click()
    await submit_dialog(page)
    await accept_dates(page)
    await expect(series).to_contain_text("4 bookings")
    await series.locator("[data-act=change]").click()
    await page.locator("dialog [name=seat]").select_option("A2")
    await submit_dialog(page)
    await accept_dates(page)
    await expect(series).to_contain_text("A2")
    assert await booked_seats(node, alice) == [("A2", "confirmed")] * 4

    await page.locator("[data-act=join]").click()
    await page.locator("dialog [name=seat]").select_option("B1")
    await start_chip(page, "08:00").check()
    await submit_dialog(page)
    await entry.locator("[data-act=change]").click()
    await start_chip(page, "09:00").check()
    await submit_dialog(page)
    await expect(entry).to_contain_text("09:00–10:00")
    await assert_accessible(page)

    for line, action in ((entry, "remove"), (series, "cancelSeries")):
        await line.locator(f"[data-act={action}]").click()
        await page.locator("dialog[open]").last.locator("button.danger").click()
        await expect(line).to_have_count(0)
    assert await booked_seats(node, alice) == [("A2", "cancelled")] * 4


async def test_staff_approves_the_listed_dates_of_a_series(node: Node, open_page: OpenPage) -> None:
    await require_approval(node)
    alice = await node.user()
    body = place("A1", MONDAY, 10) | {"rrule": "FREQ=WEEKLY;COUNT=3"}
    last = (await called(node, alice, "/api/v1/series", body))["items"][-1]["booking"]
    page = await open_desk(node, open_page, language="en")
    await expect(page.locator("[data-request]")).to_have_count(3)
    await row_action(page.locator("[data-request]").first, "approveSeries")
    await expect(page.locator("dialog li")).to_contain_text(["10:00–11:00"] * 3)
    await assert_accessible(page)
    await called(node, alice, f"/api/v1/bookings/{last['id']}/move", {"slots": 9})
    await expect(page.locator("[data-request]").last).to_contain_text("10:00–19:00")
    await submit_dialog(page)
    await expect(page.locator("#toasts .toast.bad")).to_be_visible()
    assert await booked_seats(node, alice) == [("A1", "requested")] * 3
    await row_action(page.locator("[data-request]").first, "approveSeries")
    await expect(page.locator("dialog li").last).to_contain_text("10:00–19:00")
    await submit_dialog(page)
    await expect(page.locator("[data-request]")).to_have_count(0)
    assert await booked_seats(node, alice) == [("A1", "confirmed")] * 3


async def test_user_with_delegated_access_sees_recurring_bookings_and_removes_waitlist_entry(
    node: Node, open_page: OpenPage
) -> None:
    alice, bob = await node.user(), await node.user("bob")
    assert (await node.put("/api/v1/me/deputies", {"logins": ["alice"]}, bob)).status == 204
    await booked(node, alice, "B1", MONDAY, 8)
    await called(node, bob, "/api/v1/waitlist", place("B1", MONDAY, 8))
    await called(node, bob, "/api/v1/series", place("A1", MONDAY, 10) | {"rrule": "FREQ=WEEKLY;COUNT=3"})
    page = await own_screen(node, open_page, "mine", language="en")
    await page.locator(".view-head select").select_option(index=1)
    await expect(page.locator(".later summary")).to_contain_text("2 more dates")
    await page.locator("[data-act=leave]").click()
    await page.locator("dialog[open] button.danger").click()
    await expect(page.locator("[data-act=leave]")).to_have_count(0)
    assert (await (await node.get("/api/v1/waitlist", bob)).json())["items"] == []


async def test_buttons_that_need_the_day_are_disabled_while_it_loads(node: Node, open_page: OpenPage) -> None:
    page = await open_desk(node, open_page, language="en")
    may_answer = await hold_requests(page, "/day?")
    await page.get_by_role("button", name="Next day").click()
    for name in ("New booking", "Series and waitlist", "Fixed desks"):
        await expect(page.get_by_role("button", name=name)).to_be_disabled()
    may_answer.set()
    await page.get_by_role("button", name="New booking").click()
    await expect(page.locator("dialog [name=who]")).to_be_visible()
