"""Browser tests of administration tasks on an in-memory node, where tests control the clock and can create dead letters."""

from playwright.async_api import Page

from deskraft.statemachine.delivery.sinks.model import MoveToDeadLetter
from tests.api.conftest import Node
from tests.api.support.bookings import book_two_hours
from tests.api.support.delivery import LOOPBACK_WEBHOOKS_CONFIG, last_event_position, settle_sink
from tests.browser.assertions import expect
from tests.browser.booking import bar, cell
from tests.browser.conftest import OpenPage
from tests.browser.pages import assert_accessible, press_enter, row_action
from tests.browser.support.dialogs import dialog, press_in_dialog
from tests.browser.support.navigation import open_admin_view

NODE_CONFIG = LOOPBACK_WEBHOOKS_CONFIG


async def test_admin_resends_and_deletes_undeliverable_notifications(
    node: Node, page: Page, closed_port: int
) -> None:
    token = await node.admin()
    hook = {"url": f"http://127.0.0.1:{closed_port}/in", "types": ["deskraft.booking"]}
    sink_id = (await (await node.post("/api/v1/admin/webhooks", hook, token)).json())["id"]
    places = []
    for seat in ("A1", "A2", "A3"):
        await book_two_hours(node, token, seat)
        places.append(last_event_position(node))
    buried = tuple(MoveToDeadLetter(place, 12, "answered 500") for place in places)
    assert (await settle_sink(node, sink_id, cursor=places[-1], buried=buried)).ok
    await open_admin_view(page, "webhooks")
    await page.get_by_role("link", name="Undelivered: 3").click()
    await expect(page.locator(".admin-list > li")).to_have_count(3)
    await expect(page.locator(".admin-list")).to_contain_text("answered 500")
    await assert_accessible(page)
    await page.get_by_role("checkbox").first.check()
    await page.get_by_role("button", name="Send again").click()
    await expect(dialog(page)).to_contain_text("will be sent again: 1.")
    await press_in_dialog(page, "Send again")
    await expect(page.locator(".admin-list > li")).to_have_count(2)
    await page.get_by_role("button", name="Delete").click()
    await expect(dialog(page)).to_contain_text(
        "All undelivered events will be deleted: 2. This can’t be undone."
    )
    await press_in_dialog(page, "Delete")
    await expect(page.locator("main")).to_contain_text("not everything has been delivered\xa0— waiting: 1.")
    assert (
        len(node.replica.state.outbox.held[sink_id]),
        len(node.replica.state.outbox.dead_letters[sink_id]),
    ) == (1, 0)


async def test_admin_sets_history_retention_period(node: Node, page: Page) -> None:
    await open_admin_view(page, "space?id=york&tab=general")
    await page.get_by_text("Privacy").click()
    await page.get_by_role("switch", name="Anonymise old bookings").check()
    await page.locator("[name=history]").fill("18")
    async with page.expect_response(
        lambda answer: answer.request.method == "PATCH" and "dry_run" not in answer.url
    ):
        await page.get_by_role("button", name="Save").click()
    assert node.replica.state.spaces.rules["york"].keep_history_months == 18


async def test_seat_outage_uses_time_zone_of_space(node: Node, page: Page) -> None:
    """A browser in Moscow enters 10:00 for a New York space. The affected booking stays confirmed."""
    alice = await node.user("alice")
    body = {"space_id": "york", "seat_id": "Y1", "starts_at": "2027-07-01T10:00:00-04:00"}
    assert (await node.post("/api/v1/bookings", body, alice)).status == 201
    await open_admin_view(page, "space?id=york&tab=seats")
    await row_action(page.locator("tr[data-seat=Y1]"), "outages")
    form = dialog(page)
    for name, value in (
        ("first", "2027-07-01"),
        ("opens", "10am"),
        ("last", "2027-07-01"),
        ("closes", "24:00"),
    ):
        await form.locator(f"[name={name}]").fill(value)
    await form.locator("[name=reason]").fill("A new lamp")
    await press_in_dialog(page, "Take out of service")
    await expect(dialog(page)).to_contain_text("This affects 1 booking (1 person).")
    await press_in_dialog(page, "Apply (1 booking)")
    row = page.locator("tr[data-seat=Y1]")
    await expect(row).to_contain_text("1 Jul 2027, 10:00–2 Jul 2027, 00:00")
    details = node.replica.state.spaces.details_of("york", "Y1")
    assert details is not None
    assert [each.reason for each in details.outages] == ["A new lamp"]
    page_of = await (await node.get("/api/v1/bookings", alice)).json()
    assert page_of["items"][0]["status"] == "confirmed"
    await row_action(page.locator("tr[data-seat=Y1]"), "outages")
    await dialog(page).get_by_role("button", name="Remove").click()
    await expect(dialog(page)).to_contain_text("This affects no bookings.")
    await press_in_dialog(page, "Apply")
    await expect(row).not_to_contain_text("10:00")


async def test_seats_and_spaces_are_retired_and_restored_by_keyboard(node: Node, page: Page) -> None:
    token = await node.admin()
    # A seat without any bookings would be deleted instead of retired.
    booking = await book_two_hours(node, token, "A3")
    assert (await node.post(f"/api/v1/bookings/{booking['id']}/cancel", None, token)).ok
    await open_admin_view(page, "space?id=hq&tab=seats")
    await press_enter(page.get_by_role("button", name="Actions: Desk A3"))
    await press_enter(page.get_by_role("button", name="Retire: Desk A3"))
    await expect(dialog(page)).to_contain_text("This affects no bookings.")
    await press_enter(dialog(page).get_by_role("button", name="Apply"))
    await expect(page.locator("tr[data-seat=A3]")).to_have_count(0)
    await page.get_by_text("Retired desks (1)").press("Enter")
    await press_enter(page.get_by_role("button", name="Restore: Desk A3"))
    await expect(page.locator("tr[data-seat=A3]")).to_be_visible()
    await open_admin_view(page, "space?id=kolkata&tab=general")
    await press_enter(page.get_by_role("button", name="Save"))
    await expect(page.locator("#toasts")).to_contain_text("No changes to save.")
    await page.get_by_role("textbox", name="Name").fill("Kolkata by the river")
    await press_enter(page.get_by_role("button", name="Save"))
    await expect(page.get_by_role("heading", name="Kolkata by the river")).to_be_visible()
    await expect(page.get_by_role("button", name="Save")).to_be_focused()  # The focus survives the re-render.
    await press_enter(page.get_by_role("button", name="Retire"))
    await press_enter(dialog(page).get_by_role("button", name="Apply"))
    await expect(page.locator("h1")).to_contain_text("retired")
    spaces = (await (await node.get("/api/v1/spaces")).json())["items"]
    assert "kolkata" not in [each["id"] for each in spaces]
    await press_enter(page.get_by_role("button", name="Restore"))
    await expect(page.locator("h1")).not_to_contain_text("retired")


async def test_audit_log_is_paginated_and_filtered(node: Node, page: Page) -> None:
    token = await node.admin()
    for number in range(60):
        await node.patch("/api/v1/admin/spaces/hq/seats/A1", {"label": f"Desk {number}"}, token)
    await open_admin_view(page, "audit")
    await expect(page.locator(".admin-audit > li")).to_have_count(50)
    await page.get_by_role("button", name="Show more").click()
    await expect(page.locator(".admin-audit > li")).to_have_count(61)
    await expect(page.locator(".admin-audit > li").last).to_contain_text("admin made root an administrator")
    await page.get_by_label("Category").select_option("people")
    await expect(page.locator(".admin-audit > li")).to_have_count(1)
    await expect(page.locator("main")).to_contain_text("No earlier entries.")


async def test_audit_log_shows_and_searches_by_name(node: Node, page: Page) -> None:
    await node.patch("/api/v1/admin/spaces/berlin/seats/D1", {"label": "Window desk"}, await node.admin())
    await page.reload()
    await open_admin_view(page, "audit")
    for name, sentence in (
        ("window desk", "admin changed the desk Berlin · Window desk"),
        ("root", "admin made root an administrator"),
    ):
        await page.get_by_label("Space, desk or person").fill(name)
        await page.get_by_role("button", name="Show", exact=True).click()
        await expect(page.locator(".admin-audit > li > span")).to_have_text([sentence])


async def test_admin_assigns_staff_role(node: Node, page: Page) -> None:
    """The spaces are chosen with checkboxes. The role appears beside the login and in the audit log."""
    user_id = await node.register("annie")
    await open_admin_view(page, f"people?id={user_id}")
    await page.get_by_role("button", name="Make staff").click()
    await dialog(page).get_by_label("Berlin").check()
    await dialog(page).get_by_label("Коворкинг").check()
    await press_in_dialog(page, "Save")
    await expect(page.locator("h1")).to_contain_text("staff: Berlin")
    assert node.replica.state.accounts.statuses[user_id].staff_of == ("berlin", "hq")
    await open_admin_view(page, "audit")
    await expect(page.locator(".admin-audit")).to_contain_text("root changed the staff role of annie")


async def test_admin_gives_group_reserved_zone_and_limits(
    node: Node, page: Page, open_page: OpenPage
) -> None:
    """A visitor outside the group cannot select a seat in the group's zone and sees the reason."""
    annie = await node.register("annie")
    await node.patch("/api/v1/admin/spaces/hq/seats/A1", {"zone": "attic"}, await node.admin())
    await open_admin_view(page, "groups")
    await page.get_by_role("button", name="New group").click()
    await dialog(page).get_by_label("Name").fill("Founders")
    await press_in_dialog(page, "Create")
    await expect(page.locator("h1")).to_have_text("Founders")
    await page.get_by_role("button", name="Add a person").click()
    await dialog(page).locator("[name=login]").fill("annie")
    await press_in_dialog(page, "Add a person")
    await expect(page.get_by_role("table")).to_contain_text("annie")
    await assert_accessible(page)

    await open_admin_view(page, "space?id=hq&tab=rules")
    for section in ("Zones", "Group limits"):
        await page.locator("summary", has_text=section).click()
    await page.get_by_role("button", name="Edit: attic").click()
    await dialog(page).get_by_label("Founders").check()
    await press_in_dialog(page, "Done")
    await expect(page.locator("[data-zone=attic]")).to_contain_text("Founders")
    await page.get_by_role("button", name="Edit: Founders").click()
    await dialog(page).get_by_role("switch", name="Limit booking length").check()
    await dialog(page).locator("[name=longest_minutes]").fill("2")
    await press_in_dialog(page, "Done")
    await expect(page.locator("[data-group=founders]")).to_contain_text("At most 2 hours per booking")
    await page.get_by_role("button", name="Save").click()
    await expect(page.locator("#toasts")).to_contain_text("Saved.")
    await expect(page.locator(".admin-unsaved")).to_be_empty()
    assert node.replica.state.spaces.rules["hq"].group_policies[0].policy.longest_minutes == 120
    await assert_accessible(page)

    await open_admin_view(page, f"people?id={annie}")
    await expect(page.locator(".person-groups")).to_contain_text("Founders")
    await page.get_by_role("button", name="Edit: Berlin").click()
    await dialog(page).get_by_role("switch", name="Weekly limit").check()
    await dialog(page).locator("[name=weekly_minutes]").fill("10")
    await press_in_dialog(page, "Save")
    await expect(page.locator("li[data-space=berlin]")).to_contain_text("At most 10 hours a week")
    await page.get_by_role("button", name="Suspend booking").click()
    await dialog(page).get_by_label("First day").fill("2026-12-01")
    await dialog(page).get_by_label("Last day").fill("2026-12-14")
    await press_in_dialog(page, "Suspend booking")
    await expect(page.locator("main")).to_contain_text("Booking is suspended from")
    own = node.replica.state.accounts.own_limits[annie]
    assert [(each.space_id, each.policy.weekly_minutes) for each in own.policies] == [("berlin", 600)]
    assert (own.barred[1] - own.barred[0]) == 14 * 288, "both days are included"

    stranger = await open_page(str(node.client.make_url("/#/book?space=hq&date=2026-12-01")))
    await cell(stranger, "Desk A1, 10:00", "group only").click()
    await expect(bar(stranger)).to_contain_text("Desk A1 is reserved for Founders at this time")
    await assert_accessible(stranger)
