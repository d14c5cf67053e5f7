"""Browser tests that closures and outages show whom they reach, and that the seat forms keep a colleague's changes."""

import pytest
from playwright.async_api import Page

from tests.api.conftest import Node
from tests.api.support.accounts import id_of
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import get_space
from tests.browser.assertions import expect
from tests.browser.owners import TUESDAY, booked, called, own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, row_action
from tests.browser.support.dialogs import dialog, press_in_dialog

SEATS = "admin/space?id=hq&tab=seats"
LEAK = {"starts_at": "2026-12-08T09:00:00+03:00", "ends_at": "2026-12-08T18:00:00+03:00", "reason": "Leak"}
VARIANTS = [("en", "desktop"), pytest.param("ru", "phone", marks=pytest.mark.nightly)]


async def promote_alice(node: Node) -> str:
    """Make Alice an administrator, and return the token of a colleague who is one too."""
    admin = await node.admin()
    await called(node, admin, f"/api/v1/admin/users/{await id_of(node, await node.user())}/promote")
    return admin


async def assign(node: Node, token: str, seat_id: str, first: str) -> None:
    body = {"seat_id": seat_id, "user_id": await id_of(node, token), "from": first}
    await expect_ok(await node.post("/api/v1/spaces/hq/assignments", body, await node.admin()), 201)


async def inspect(page: Page) -> None:
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)


@pytest.mark.parametrize(("language", "device"), VARIANTS)
async def test_outage_lists_the_fixed_desk_and_offers_its_typed_reason(node, open_page, language, device):
    await promote_alice(node)
    await booked(node, await node.user("bob"), "A1", TUESDAY, 10)
    await assign(node, await node.user("carol"), "A1", "2026-12-02")
    page = await own_screen(node, open_page, SEATS, language=language, device=device)
    await row_action(page.locator("[data-seat=A1]"), "outages")
    for name, value in {"first": TUESDAY, "last": "2026-12-03", "reason": "Leak"}.items():
        await dialog(page).locator(f"[name={name}]").fill(value)
    await dialog(page).locator(".admin-send .danger").click()
    await expect(dialog(page).locator("[data-assignment]")).to_contain_text("carol")
    await expect(dialog(page).locator("[name=reason]")).to_have_value("Leak")
    await inspect(page)


@pytest.mark.parametrize(("language", "device"), VARIANTS)
async def test_member_sees_the_closed_time_and_the_broken_fixed_desk(node, open_page, language, device):
    alice, admin = await node.user(), await node.admin()
    await booked(node, alice, "A2", TUESDAY, 10)
    await assign(node, alice, "A1", "2026-12-02")
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"outages": [LEAK]}, admin))
    body = {"first": TUESDAY, "opens": "18:00", "closes": "20:00", "reason": "Party"}
    preview = await expect_ok(await node.post(f"{HQ}/days?dry_run=true", body, admin))
    await called(node, admin, f"{HQ}/days", body | {"affected_token": preview["token"]})
    page = await own_screen(node, open_page, "mine", language=language, device=device)
    await expect(page.locator("[data-booking]:not([data-assignment]) .problem")).to_contain_text("Party")
    await expect(page.locator("[data-assignment] .problem")).to_contain_text("Leak")
    await inspect(page)
    await page.locator("#bell").click()
    await expect(page.locator("#bell-list a[href='#/mine']")).to_contain_text("Leak")
    await inspect(page)


async def test_staff_see_the_outage_before_they_assign_the_desk(node, open_page):
    admin = await promote_alice(node)
    await expect_ok(await node.patch(f"{HQ}/seats/A2", {"outages": [LEAK]}, admin))
    page = await own_screen(node, open_page, "desk?space=hq&as=list")
    await page.get_by_role("button", name="Fixed desks").click()
    await page.locator("[data-act=assign]").click()
    await dialog(page).locator("[name=seat]").select_option("A2")
    await expect(dialog(page).locator(".warn")).to_contain_text("Leak")
    await inspect(page)


async def test_new_outage_keeps_the_one_that_a_colleague_has_added(node, open_page):
    colleague = await promote_alice(node)
    page = await own_screen(node, open_page, SEATS)
    await row_action(page.locator("[data-seat=A1]"), "outages")
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"outages": [LEAK]}, colleague))
    for name in ("first", "last"):
        await dialog(page).locator(f"[name={name}]").fill(TUESDAY)
    await dialog(page).locator(".admin-send .danger").click()
    await press_in_dialog(page, "Apply my change too")
    await press_in_dialog(page, "Apply")
    await expect(page.locator("dialog[open]")).to_have_count(0)
    assert [outage["reason"] for outage in (await get_space(node, "hq"))["seats"][0]["outages"]] == [
        None,
        "Leak",
    ]


async def test_zone_edit_keeps_the_option_that_a_colleague_has_changed(node, open_page):
    colleague = await promote_alice(node)
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"zone": "Lab"}, colleague))
    rules = {"zone": "Lab", "groups": [], "approval_minutes": 60}
    await expect_ok(await node.patch(HQ, {"zone_rules": [rules]}, colleague))
    page = await own_screen(node, open_page, "admin/space?id=hq&tab=rules")
    await page.locator("[data-zone=Lab] button").click()
    await dialog(page).get_by_label("Require a pass").check()
    await dialog(page).locator("button.main").click()
    await expect_ok(await node.patch(HQ, {"zone_rules": [rules | {"approval_minutes": 120}]}, colleague))
    await page.get_by_role("button", name="Save", exact=True).click()
    await press_in_dialog(page, "Apply my change too")
    await expect(page.locator("#toasts")).to_contain_text("Saved.")
    (stored,) = (await get_space(node, "hq"))["zone_rules"]
    assert (stored["approval_minutes"], stored["passes_required"]) == (120, True)


async def test_retired_desk_whose_name_is_taken_is_restored_under_a_new_one(node, open_page):
    admin = await promote_alice(node)
    await expect_ok(await node.patch(f"{HQ}/seats/A1", {"retired": True}, admin))
    await expect_ok(await node.post(f"{HQ}/seats", {"label": "Desk A1"}, admin), 201)
    page = await own_screen(node, open_page, SEATS)
    await page.locator("details:has(.seat-retired) summary").click()
    await page.get_by_role("button", name="Restore: Desk A1").click()
    await dialog(page).locator("[name=label]").fill("Old desk")
    await dialog(page).locator("button.main").click()
    await expect(page.locator("[data-seat=A1]")).to_contain_text("Old desk")
