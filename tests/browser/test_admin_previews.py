"""Browser tests that the administration's questions, previews and reports say what really happens."""

import pytest
from playwright.async_api import Page

from tests.api.conftest import Node
from tests.api.support.accounts import id_of
from tests.api.support.imports import import_table
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import get_space
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import SUNDAY, called, own_screen
from tests.browser.pages import assert_accessible
from tests.browser.support.dialogs import dialog, press_in_dialog

DAYS = "admin/space?id=hq&tab=days"
REASON = 'Short; "quiet", days'


async def admin_screen(node: Node, open_page: OpenPage, route: str) -> Page:
    alice_id = await id_of(node, await node.user())
    await called(node, await node.admin(), f"/api/v1/admin/users/{alice_id}/promote")
    return await own_screen(node, open_page, route)


async def zone_of_a1(node: Node) -> str:
    zone: str = (await get_space(node, "hq"))["seats"][0]["zone"]
    return zone


async def test_renamed_zone_keeps_its_rules_and_leaving_them_is_confirmed(node, open_page):
    await import_table(node, "seats", "Desk,Zone\nA1,Window")
    rules = [{"zone": "Window", "groups": [], "passes_required": True}]
    await expect_ok(await node.patch(HQ, {"zone_rules": rules}, await node.admin()))
    page = await admin_screen(node, open_page, "admin/space?id=hq&tab=seats")
    await page.locator("[data-seat=A1] [data-act=edit]").click()
    await dialog(page).locator("[name=zone]").fill("East")
    await press_in_dialog(page, "Save")
    await expect(page.locator("[data-seat=A1]")).to_contain_text("East")
    assert [rules["zone"] for rules in (await get_space(node, "hq"))["zone_rules"]] == ["East"]
    await page.locator("[data-seat=A1] [data-act=edit]").click()
    await dialog(page).locator("[name=zone]").fill("")
    await press_in_dialog(page, "Save")
    await expect(dialog(page).locator("[data-zone=East]")).to_contain_text("open to everyone")
    await assert_accessible(page)
    assert await zone_of_a1(node) == "East"
    await press_in_dialog(page, "Apply")
    await expect(page.locator("dialog[open]")).to_have_count(0)
    assert await zone_of_a1(node) is None


async def preview_special_hours(node: Node, open_page: OpenPage, first: str, last: str) -> Page:
    """Ask for special hours in a space that is closed at weekends and at Christmas."""
    admin = await node.admin()
    await expect_ok(await node.patch(HQ, {"hours": {"sat": None, "sun": None}}, admin))
    await called(node, admin, f"{HQ}/days", {"first": "2026-12-25", "reason": "Christmas"})
    page = await admin_screen(node, open_page, DAYS)
    await page.get_by_role("button", name="Add special days").click()
    await dialog(page).locator("[name=kind]").select_option("hours")
    for name, value in {"first": first, "last": last, "closes": "24:00", "reason": REASON}.items():
        await dialog(page).locator(f"[name={name}]").fill(value)
    await press_in_dialog(page, "Add")
    return page


async def applied_days(node: Node, page: Page) -> list[tuple[str, ...]]:
    await press_in_dialog(page, "Apply")
    await expect(page.locator("#toasts")).to_contain_text("Saved.")
    special = (await get_space(node, "hq"))["special_days"]
    return [(days["first"], days["last"], days["closes"], days["reason"]) for days in special]


async def test_special_hours_keep_closed_days_closed(node, open_page):
    page = await preview_special_hours(node, open_page, "2026-12-20", "2026-12-31")
    await expect(dialog(page)).to_contain_text("20 Dec 2026; 25 Dec 2026 (Christmas); 26 Dec 2026 – 27 Dec")
    await assert_accessible(page)
    assert await applied_days(node, page) == [
        ("2026-12-21", "2026-12-24", "24:00", REASON),
        ("2026-12-25", "2026-12-25", None, "Christmas"),
        ("2026-12-28", "2026-12-31", "24:00", REASON),
    ]


async def test_special_hours_open_closed_days_on_request(node, open_page):
    page = await preview_special_hours(node, open_page, "2026-12-20", "2026-12-31")
    await dialog(page).get_by_label("Open these too").check()
    assert await applied_days(node, page) == [("2026-12-20", "2026-12-31", "24:00", REASON)]


async def test_special_hours_open_a_range_of_only_closed_days(node, open_page):
    page = await preview_special_hours(node, open_page, "2026-12-25", "2026-12-26")
    await expect(dialog(page)).to_contain_text("These closed days will open: 25 Dec 2026 (Christmas); 26 Dec")
    assert await applied_days(node, page) == [("2026-12-25", "2026-12-26", "24:00", REASON)]


async def test_holidays_offer_this_year_in_november_and_name_the_skipped_day(node, open_page):
    short_day = {"first": "2026-12-25", "opens": "10:00", "closes": "14:00"}
    await called(node, await node.admin(), f"{HQ}/days", short_day)
    page = await admin_screen(node, open_page, DAYS)
    await page.get_by_role("button", name="Public holidays…").click()
    await expect(dialog(page).locator("[name=year]")).to_have_value("2026")
    await dialog(page).locator("[name=country]").select_option("DE")
    await dialog(page).locator("[name=region]").select_option(label="Berlin")
    await press_in_dialog(page, "Show")
    await expect(dialog(page).locator("p.warn")).to_have_text(
        "These days are skipped, because they already have special hours: "
        "25 Dec 2026: Christmas Day (10:00–14:00)"
    )


async def test_holidays_require_a_region_only_where_regions_differ(node, open_page):
    page = await admin_screen(node, open_page, DAYS)
    await page.get_by_role("button", name="Public holidays…").click()
    region = dialog(page).locator("[name=region]")
    await dialog(page).locator("[name=country]").select_option("PL")
    await expect(region).to_be_hidden()
    await dialog(page).locator("[name=country]").select_option("GB")
    names = ["Choose a region…", "Nationwide only", "England", "Northern Ireland", "Scotland", "Wales"]
    await expect(region.locator("option")).to_have_text(names)
    await press_in_dialog(page, "Show")
    await expect(region).to_be_focused()
    await region.select_option(label="Nationwide only")
    await press_in_dialog(page, "Show")
    await expect(dialog(page)).to_contain_text("Christmas Day")
    await expect(dialog(page)).not_to_contain_text("Moved days off")


async def test_holidays_offer_next_year_in_december(node, open_page):
    node.replica.set_clock("2026-12-01T09:00:00+00:00")
    page = await admin_screen(node, open_page, DAYS)
    await page.get_by_role("button", name="Public holidays…").click()
    await expect(dialog(page).locator("[name=year]")).to_have_value("2027")


@pytest.mark.parametrize(("has_history", "first"), [(False, SUNDAY), (True, "2026-10-26")])
async def test_occupancy_begins_with_the_first_data(node, open_page, has_history, first):
    if has_history:
        table = "seat,guest,starts_at,ends_at\nA1,Vera,2026-11-10 10:00,2026-11-10 11:00"
        assert (await import_table(node, "bookings", table, history=True))["added"] == 1
    page = await admin_screen(node, open_page, "admin/reports")
    await expect(page.locator("main [type=date]").first).to_have_value(first)
