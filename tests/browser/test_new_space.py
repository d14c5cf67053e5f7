"""A new space sells what the others sell, unless the owner chooses otherwise."""

import pytest

from tests.api.support.paths import HQ, SETTINGS
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.support.dialogs import dialog, expect_no_dialog, submit_dialog
from tests.browser.support.navigation import open_admin_view

HOURS = {"passes_required": True, "desks_by_hour": True}


async def fill_new_space(node, page, kind, policy):
    admin = await node.admin()
    await expect_ok(await node.patch(SETTINGS, {"organisation_kind": kind}, admin))
    await expect_ok(await node.patch(HQ, {"policy": policy | {"horizon_days": 14}}, admin))
    await open_admin_view(page, "spaces")
    await page.get_by_role("button", name="New space").click()
    await dialog(page).locator("[name=name]").fill("Loft")
    await dialog(page).locator("[name=seats]").fill("L1, L2")


def terms_of_loft(node):
    policy = node.replica.state.spaces.rules["loft"].policy
    return policy.passes_required, policy.desks_by_hour, policy.one_seat_at_a_time, policy.horizon_days


@pytest.mark.parametrize(
    ("kind", "policy", "terms"),
    [
        ("coworking", HOURS, (True, True, False, 14)),
        ("coworking", {}, (False, False, False, 14)),
        ("office", {"passes_required": True}, (True, False, True, 14)),
        ("office", {}, (False, False, False, 0)),
    ],
    ids=["hours", "nothing", "days in an office", "office"],
)
async def test_defaults_follow_the_existing_space(node, page, kind, policy, terms):
    await fill_new_space(node, page, kind, policy)
    await submit_dialog(page)
    await expect_no_dialog(page)
    assert terms_of_loft(node) == terms


async def test_space_is_not_free_while_its_rooms_are_refused_and_the_sale_can_still_change(node, page):
    await fill_new_space(node, page, "coworking", HOURS)
    await dialog(page).locator("[name=rooms]").fill("Oak")
    refusal = {"type": "urn:deskraft:problem:seat-exists", "status": 409}
    await page.route("**/seat-changes", lambda route: route.fulfill(status=409, json=refusal), times=1)
    await submit_dialog(page)
    await expect(dialog(page).get_by_role("alert")).not_to_be_empty()
    assert terms_of_loft(node) == (True, True, False, 14)
    await dialog(page).locator("[name=sale][value=days]").check()
    await submit_dialog(page)
    await expect_no_dialog(page)
    assert terms_of_loft(node) == (True, False, True, 14)
