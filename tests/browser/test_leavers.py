"""Browser tests of a leaver: the last day, the hand-over, and the desks that a blocked account holds."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD
from tests.browser.assertions import expect
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, goto_as
from tests.browser.people import Person
from tests.browser.support.dialogs import dialog, press_in_dialog

TODAY = datetime.now(UTC).date()


def in_days(days: int) -> str:
    return str(TODAY + timedelta(days))


async def holder_of(cluster, admin, login, seat_id):
    user_id = (await (await Person.registered(cluster, login)).call("GET", "/api/v1/me"))["id"]
    body = {"user_id": user_id, "seat_id": seat_id, "from": in_days(2)}
    await admin.call("POST", "/api/v1/spaces/hq/assignments", body)
    return user_id


async def open_as_admin(open_page, cluster, where):
    page = await open_page("about:blank", device="phone")
    await goto_as(page, f"{next(iter(cluster)).url}/#/admin/{where}", ADMIN_LOGIN, ADMIN_PASSWORD)
    return page


async def test_owner_sets_a_last_day_and_sees_what_a_hand_over_leaves(cluster, open_page):
    admin = await Person.administrator(cluster)
    ann_id = await holder_of(cluster, admin, "ann-leaves", "A1")
    await holder_of(cluster, admin, "bob-stays", "A2")
    page = await open_as_admin(open_page, cluster, f"people?id={ann_id}")
    await page.get_by_role("button", name="Set a last day").click()
    await dialog(page).get_by_label("Last day").fill(in_days(20))
    await assert_accessible(page)
    await press_in_dialog(page, "Save")
    await expect(page.locator("h1")).to_contain_text("Last day")
    assert (await admin.call("GET", f"/api/v1/admin/users/{ann_id}"))["last_day"] == in_days(20)
    await assert_no_sideways_scroll(page)

    for meetings_only, text in (True, "This stays with ann-leaves"), (False, "already has the fixed desk"):
        await page.get_by_role("button", name="Hand over").click()
        await dialog(page).locator("[name=to]").fill("bob-stays")
        await dialog(page).get_by_label("Only meetings").set_checked(meetings_only)
        await press_in_dialog(page, "Preview")
        await expect(dialog(page)).to_contain_text(text)
        await page.keyboard.press("Escape")

    await page.get_by_role("button", name="Clear the last day").click()
    await expect(page.get_by_text("No last day is set.")).to_be_visible()


async def test_people_lists_a_blocked_holder_until_the_desk_is_freed(cluster, open_page):
    admin = await Person.administrator(cluster)
    user_id = await holder_of(cluster, admin, "eve-blocked", "A3")
    await admin.call("POST", f"/api/v1/admin/users/{user_id}/block")
    page = await open_as_admin(open_page, cluster, "people")
    holders = page.get_by_role("region", name="Blocked accounts that still hold desks")
    await holders.get_by_role("link", name="eve-blocked").click()
    await page.get_by_role("button", name="Free everything now").click()
    await press_in_dialog(page, "Free everything now")
    await expect(page.get_by_role("button", name="Free everything now")).to_have_count(0)
    assert (await admin.call("GET", f"/api/v1/assignments?user_id={user_id}"))["items"] == []
