"""Browser tests of a person's limits, and of Month's end in a new coworking."""

import pytest

from tests.api.support.accounts import id_of
from tests.api.support.paths import GROUPS, HQ
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, booked, called, own_screen
from tests.browser.pages import assert_accessible
from tests.browser.support.navigation import open_admin_view

BAN = {"starts_at": "2027-01-01T00:00:00+00:00", "ends_at": "2027-01-02T00:00:00+00:00"}


async def open_alices_limits(node, page, own):
    """Open the dialog for Alice, whose group sets a weekly limit in a space that requires passes. Return her path."""
    admin, alice_id = await node.admin(), await id_of(node, await node.user())
    await called(node, admin, GROUPS, {"id": "team", "name": "Team"})
    await called(node, admin, f"{GROUPS}/team/members", {"add": [alice_id]})
    rules = {
        "policy": {"horizon_days": 30, "passes_required": True},
        "group_policies": [{"group": "team", "policy": {"weekly_minutes": 600}}],
    }
    await expect_ok(await node.patch(HQ, rules, admin))
    path = f"/api/v1/admin/users/{alice_id}"
    await called(node, admin, f"{path}/limits", {"policies": [{"space_id": "hq", "policy": own}]})
    await open_admin_view(page, f"people?id={alice_id}")
    await page.reload()
    await expect(page.locator("li[data-space=hq]")).to_contain_text("Limits from groups: Team")
    await page.locator("li[data-space=hq] button").click()
    return path


async def save(node, page, path):
    """Save the dialog, and return the fields that the limits set in each space, and the ban."""
    async with page.expect_response("**/limits"):
        await page.locator("dialog[open]").get_by_role("button", name="Save").click()
    limits = (await expect_ok(await node.get(path, await node.admin())))["limits"]
    own = {
        entry["space_id"]: {
            name: value
            for name, value in entry["policy"].items()
            if name not in (*entry["policy"]["inherited"], "inherited", "one_seat_everywhere")
        }
        for entry in limits["policies"]
    }
    return own, limits["barred"]


async def test_form_shows_inherited_values_and_can_inherit_again(node, page):
    path = await open_alices_limits(node, page, {"horizon_days": 90, "daily_bookings": 0})
    weekly, horizon = (page.locator(f"[data-rule={name}]") for name in ("weekly_minutes", "horizon_days"))
    await expect(weekly.locator("[name=weekly_minutes]")).to_have_value("10")
    await expect(weekly.get_by_text("From the group Team")).to_be_visible()
    await assert_accessible(page)
    await horizon.get_by_role("button", name="Inherit again").click()
    await expect(horizon.locator("[name=horizon_days]")).to_have_value("30")
    await page.get_by_role("switch", name="Books without passes").check()
    assert await save(node, page, path) == ({"hq": {"daily_bookings": 0, "passes_required": False}}, None)


async def test_limit_of_two_and_a_half_hours_is_shown_in_hours(node, page):
    await open_alices_limits(node, page, {"daily_minutes": 150})
    await expect(page.locator("[name=daily_minutes]")).to_have_value("2.5")
    await expect(page.locator("[name=daily_minutes_unit]")).to_have_value("hours")


async def test_saving_limits_keeps_a_colleagues_ban_and_other_edits(node, page):
    path = await open_alices_limits(node, page, {"horizon_days": 90})
    policies = [{"space_id": name, "policy": {"horizon_days": 7}} for name in ("hq", "berlin")]
    await called(node, await node.admin(), f"{path}/limits", {"policies": policies, "barred": BAN})
    await page.locator("[name=weekly_minutes]").fill("20")
    own = {"hq": {"horizon_days": 7, "weekly_minutes": 1200}, "berlin": {"horizon_days": 7}}
    assert await save(node, page, path) == (own, BAN)


async def test_passes_with_several_desks_are_stored_as_shown(node, page):
    await open_admin_view(page, "space?id=hq&tab=rules")
    await page.get_by_role("switch", name="Require a pass").check()
    await page.get_by_role("switch", name="One desk per person at a time").uncheck()
    await page.get_by_role("button", name="Save", exact=True).click()
    await expect(page.locator("#toasts")).to_contain_text("Saved.")
    policy = node.replica.state.spaces.rules["hq"].policy
    assert (policy.passes_required, policy.one_seat_at_a_time) == (True, False)


@pytest.mark.parametrize(("has_booking", "month"), [(False, "2026-12"), (True, "2026-11")])
async def test_months_end_opens_on_the_last_month_only_if_it_has_rows(node, open_page, has_booking, month):
    alice = await node.user()
    await called(node, await node.admin(), f"/api/v1/admin/users/{await id_of(node, alice)}/promote")
    if has_booking:
        await booked(node, await node.user("bob"), "A1", MONDAY, 10, 1)
    node.replica.set_clock("2026-12-02T12:00:00+03:00")
    page = await own_screen(node, open_page, "admin/month")
    await expect(page.locator("[name=month]")).to_have_value(month)
