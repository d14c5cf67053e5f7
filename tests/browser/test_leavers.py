"""Browser tests of a leaver: the last day, the hand-over, and the desks that a blocked account holds."""

from datetime import UTC, datetime, timedelta

from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD
from tests.api.support.paths import PASSES, USERS
from tests.browser.assertions import expect
from tests.browser.owners import called
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, goto_as
from tests.browser.people import Person
from tests.browser.support.coworking import Coworking
from tests.browser.support.dialogs import dialog, press_in_dialog, submit_dialog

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


async def with_fridas_holdings(node, open_page):
    """Give Frida a plan, a later desk and a later meeting, and no last day. Carl becomes an administrator."""
    office = await Coworking(node, open_page).open(has_mail=False)
    await set_fridas_last_day(office, None)
    await called(node, office.admin, f"{USERS}/{node.replica.state.accounts.users_by_login['carl']}/promote")
    await office.set(policy={"passes_required": True, "one_seat_at_a_time": False})
    for unit in ("day", "room_hour"):
        plan = {"user_id": office.frida_id, "unit": unit, "amount": 8, "repeat": "monthly"}
        await called(node, office.admin, PASSES, plan)
    for seat, day in (("A1", "2026-11-24"), ("A1", "2026-11-27"), ("R1", "2026-11-26")):
        await office.book("frida", seat, 10, day=day)
    return office


async def set_fridas_last_day(office, day):
    await called(office.node, office.admin, f"{USERS}/{office.frida_id}/last-day", {"last_day": day})


async def test_members_screens_promise_nothing_beyond_the_last_day(node, open_page):
    office = await with_fridas_holdings(node, open_page)
    week = await office.screen("frida", "book", device="phone")
    await expect(week.get_by_role("button", name="Make it every week")).to_be_visible()
    mine = await office.screen("frida", "mine", device="phone")
    await expect(mine.locator(".passes-left")).to_contain_text("Renews on")

    await set_fridas_last_day(office, "2026-11-25")
    await expect(mine.locator("main")).to_contain_text("The last day of your membership is")
    await expect(mine.locator(".passes-left")).to_contain_text("ends with the membership")
    await expect(mine.locator("[data-assignment]")).to_contain_text("until")
    await expect(mine.locator(".item").get_by_text("after the last day")).to_have_count(2)
    await expect(mine.locator(".item").get_by_text("confirmed")).to_have_count(1)
    await assert_no_sideways_scroll(mine)
    await mine.click("#bell")
    await expect(mine.locator("#bell-list li").first).to_contain_text("The last day of your membership is")

    await expect(week.locator(".week-foot")).to_contain_text("The last day of your membership is")
    await expect(week.get_by_role("button", name="Make it every week")).to_have_count(0)
    await expect(week.locator(".week-day").last).to_have_attribute("data-date", "2026-11-27")
    await expect(week.locator(".week-day").last).to_contain_text("after the last day")
    await expect(week.locator('.week-day[data-date="2026-11-26"]')).not_to_contain_text("F1")


async def test_owner_sees_what_follows_a_last_day_and_is_warned_before_a_succession(node, open_page):
    office = await with_fridas_holdings(node, open_page)
    page = await office.screen("carl", f"admin/people?id={office.frida_id}", device="phone")
    await page.get_by_role("button", name="Set a last day").click()
    await dialog(page).get_by_label("Last day").fill("2026-11-25")
    await expect(dialog(page).locator("li")).to_contain_text(["Desk F1", "Desk A1", "Oak"])
    await dialog(page).get_by_label("Last day").fill("2026-11-26")
    await expect(dialog(page).locator("li")).to_have_count(2)
    await press_in_dialog(page, "Save")
    await expect(page.locator("h1")).to_contain_text("Last day")

    page = await office.screen("carl", f"admin/people?id={office.bella_id}", device="phone")
    await page.locator("[data-act=assign]").click()
    await dialog(page).locator("select").select_option("hq")
    await submit_dialog(page)
    await dialog(page).locator("[name=seat]").select_option("F1")
    await dialog(page).locator("[name=from]").fill("2026-12-01")
    await expect(dialog(page)).to_contain_text("That shortens their fixed desk, and they will be told.")
    await submit_dialog(page)
    await expect(page.locator("main")).to_contain_text("Desk F1")
