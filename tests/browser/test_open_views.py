"""Browser tests of views that follow a change of spaces, passes or limits without a reload."""

from tests.api.support.accounts import id_of
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.booking import bar, set_hours, tile
from tests.browser.owners import MONDAY, called, own_screen
from tests.browser.support.front_desk import open_desk


async def test_first_room_and_new_space_appear(node, open_page):
    admin = await node.admin()
    await node.register("alice")
    page = await own_screen(node, open_page, "rooms")
    tab = page.locator("#nav [data-view=rooms]")
    await expect(tab).to_have_count(0)
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"kind": "room", "capacity": 4}, admin))
    await expect(tab).to_be_visible()
    await expect(page.locator(".time-choice")).to_be_visible()

    await page.locator("#nav [data-view=book]").click()
    await expect(page.locator("[data-state=free]").first).to_be_visible()
    hours = {"timezone": "Europe/Moscow", "opens": "08:00", "closes": "20:00", "slot_minutes": 60}
    await called(
        node,
        admin,
        "/api/v1/admin/spaces",
        {"id": "loft", "name": "Loft", "seats": [{"id": "L1", "label": "L1"}], **hours},
    )
    await expect(page.locator("#space option[value=loft]")).to_have_count(1)
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"kind": "desk"}, admin))
    await expect(tab).to_have_count(0)


async def test_front_desk_shows_renamed_seat(node, open_page):
    page = await open_desk(node, open_page)
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"label": "Window"}, await node.admin()))
    await expect(page.locator(".desk-row[aria-label=Window]")).to_be_visible()


async def test_selected_desk_follows_passes_and_limits(node, open_page):
    admin, alice_id = await node.admin(), await id_of(node, await node.user())
    await expect_ok(await node.patch(HQ, {"policy": {"passes_required": True}}, admin))
    page = await own_screen(node, open_page, f"book?space=hq&date={MONDAY}", device="phone")
    await set_hours(page, "10:00", "12:00")
    await tile(page, "A1").click()
    confirm, cost = bar(page).locator("button.main"), bar(page).locator("[data-cost]")
    await expect(confirm).to_be_disabled()
    grant = {"user_id": alice_id, "unit": "day", "amount": 1}
    await called(node, admin, "/api/v1/admin/passes", grant)
    await expect(confirm).to_be_enabled()
    await expect(cost).to_contain_text("Balance: 1 desk day.")
    await called(node, admin, "/api/v1/admin/passes", grant)
    await expect(cost).to_contain_text("Balance: 2 desk days.")
    limits = {"policies": [{"space_id": "hq", "policy": {"longest_minutes": 60}}]}
    await called(node, admin, f"/api/v1/admin/users/{alice_id}/limits", limits)
    await expect(confirm).to_be_disabled()
