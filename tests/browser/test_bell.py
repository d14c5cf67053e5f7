"""Browser tests of the notification bell: each of the user's events appears live and once, even across a node failover."""

from datetime import UTC, datetime, timedelta

from deskraft.statemachine.limits import BURST_MS
from scripts.tools.cluster.cluster import ProcessCluster
from tests.api.conftest import Node
from tests.api.support.accounts import id_of, show_to
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, booked, called, own_screen
from tests.browser.pages import assert_accessible, goto_as, log_out
from tests.browser.people import PASSWORD, Person

TOMORROW = (datetime.now(UTC) + timedelta(days=1)).replace(hour=9, minute=0, second=0, microsecond=0)


async def test_notification_list_shows_each_event_once_across_node_failover(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    leader = await cluster.wait_for_leader()
    serving, other = [node for node in cluster if node is not leader]
    alice = await Person.registered(cluster, "alice", other)
    bob = await Person.registered(cluster, "bob", other)
    admin = await Person.administrator(cluster, other)
    page = await open_page("about:blank", timezone="Pacific/Honolulu")
    await goto_as(page, serving.url, "alice", PASSWORD)
    await expect(page.locator("#bell")).to_be_visible()
    count, items = page.locator("#bell-count"), page.locator("#bell-list li")
    await bob.book("A1", TOMORROW + timedelta(hours=5))
    first, second = [await alice.book("A1", TOMORROW + timedelta(hours=hours)) for hours in (0, 1)]
    await expect(items).to_have_count(2)
    await expect(count).to_be_empty()  # The user's own actions do not count as unread.
    await admin.call("POST", f"/api/v1/bookings/{first['id']}/cancel", {})
    await expect(count).to_have_text("1")
    await page.locator("#bell").click()
    await expect(items.first).to_contain_text("12:00–13:00")
    await page.locator("#bell").click()
    assert await serving.terminate() == 0
    await admin.call("POST", f"/api/v1/bookings/{second['id']}/cancel", {})
    await expect(count).to_have_text("1")
    serving.start()
    await cluster.wait_until_ready()
    await page.locator("#bell").click()
    await expect(count).to_be_empty()
    await page.locator("#language").select_option("ru")
    await expect(items).to_contain_text(["Отменено", "Отменено", "Забронировано", "Забронировано"])
    await log_out(page)
    await expect(page.locator("#bell")).to_be_hidden()
    assert await page.evaluate("sessionStorage.getItem('bell')") is None


async def test_notification_list_shows_colleague_bookings_and_approval_requests(
    node: Node, open_page: OpenPage
) -> None:
    """The notification names the colleague, and a burst of bookings becomes a single entry."""
    alice, bob, admin = await node.user("alice"), await node.user("bob"), await node.admin()
    await show_to(node, bob, "everybody")
    assert (await node.put("/api/v1/me/colleagues", {"logins": ["bob"]}, alice)).status == 204
    assert (
        await node.post(f"/api/v1/admin/users/{await id_of(node, alice)}/staff", {"staff_of": ["hq"]}, admin)
    ).status == 204
    page = await own_screen(node, open_page, "account?part=notifications")
    card = page.locator("section.messages")
    # This node sends no email, so there is no address field.
    await expect(card.locator("[name=address]")).to_have_count(0)
    await card.get_by_label("bookings awaiting approval").check()
    await card.get_by_role("button", name="Save").click()
    await expect(page.locator(".toast")).to_be_visible()
    await booked(node, bob, "A1", MONDAY, 10)
    await booked(node, bob, "A2", MONDAY, 12)
    assert (
        await node.patch("/api/v1/admin/spaces/hq", {"policy": {"approval_minutes": 600}}, admin)
    ).status == 200
    await booked(node, bob, "A3", MONDAY, 14)
    node.replica.advance(BURST_MS / 1000 + 1)
    await node.register("carol")
    await page.get_by_role("button", name="Notifications: 2 new").click()
    notice = page.locator("#bell-list li")
    await expect(notice.filter(has_text="bob booked a desk: Desk A1")).to_contain_text("And 1 more.")
    await expect(notice.filter(has_text="1 booking needs approval: ")).to_be_visible()
    await assert_accessible(page)


async def test_notification_panel_shows_cancellation_reason_and_can_be_dismissed(
    node: Node, open_page: OpenPage
) -> None:
    """The administrator's reason survives a reload. Escape closes the panel and restores the focus; a click outside closes it too."""
    alice, admin = await node.user("alice"), await node.admin()
    page = await own_screen(node, open_page, "mine")
    booking = await booked(node, alice, "A1", MONDAY, 10)
    # Wait for the inbox to load, because only notifications that arrive afterwards are announced to screen readers.
    await expect(page.locator("#bell-list li")).to_have_count(1)
    await called(node, admin, f"/api/v1/bookings/{booking['id']}/cancel", {"reason": "a burst pipe"})
    await expect(page.get_by_role("button", name="Notifications: 1 new")).to_be_visible()
    await expect(page.locator("#bell-said")).to_contain_text("Cancelled: Desk A1")
    await page.reload()
    bell, panel = page.locator("#bell"), page.locator("#bell-panel")
    await bell.click()
    notice = panel.get_by_role("listitem").first
    await expect(notice).to_contain_text("10:00–11:00. Reason: a burst pipe")
    await expect(notice).to_contain_text("15:00 (Moscow, UTC+3)")
    await assert_accessible(page)
    await page.keyboard.press("Escape")
    await expect(panel).to_be_hidden()
    await expect(bell).to_be_focused()
    await bell.click()
    await page.get_by_role("heading", level=1).click()
    await expect(panel).to_be_hidden()
