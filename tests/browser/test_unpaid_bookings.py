"""Browser tests of a flat rate's end: the owner reads what it leaves to pay, and the front desk sells that too."""

from tests.api.conftest import PASSWORD
from tests.api.support.accounts import id_of
from tests.api.support.paths import GROUPS, HQ
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.owners import booked, called, own_screen, set_clock
from tests.browser.pages import goto_as
from tests.browser.support.dialogs import submit_dialog
from tests.browser.support.front_desk import open_desk
from tests.browser.support.navigation import open_admin_view
from tests.browser.support.offices import sell_hours


async def test_owner_ends_a_flat_rate_and_sells_hours_for_its_bookings(node, open_page):
    alice, admin = await sell_hours(node), await node.admin()
    alice_id = await id_of(node, alice)
    flat_rate = {"policies": [{"space_id": "hq", "policy": {"passes_required": False}}]}
    await called(node, admin, f"/api/v1/admin/users/{alice_id}/limits", flat_rate)
    await booked(node, alice, "A1", "2026-11-25", 10, slots=6)
    owner_id = await id_of(node, await node.user("olga"))
    await called(node, admin, f"/api/v1/admin/users/{owner_id}/promote", {})
    page = await open_page("about:blank", language="en")
    await set_clock(page, node)
    await goto_as(page, str(node.client.make_url("/")), "olga", PASSWORD)
    await open_admin_view(page, f"people?id={alice_id}")
    await page.get_by_role("button", name="Edit: Коворкинг").click()
    await page.get_by_role("switch", name="Books without passes").uncheck()
    await submit_dialog(page)
    await expect(page.locator("#toasts")).to_contain_text("leave 6 h of desk time to pay")

    page = await open_desk(node, open_page, language="en")
    await page.get_by_role("button", name="New booking").click()
    await page.locator("dialog [name=who]").fill("alice")
    await expect(page.locator("[data-unpaid]")).to_contain_text("pays for them first: 6 h of desk time")
    await page.get_by_role("button", name="Sell and book").click()
    await expect(page.locator("dialog[open]")).to_have_count(0)
    passes = await (await node.get("/api/v1/me/passes", alice)).json()
    assert [(each["balance"], each["unpaid"]) for each in passes["balances"]] == [(0, 0)]
    assert sum(line["kind"] == "spent" for line in passes["ledger"]) == 2


async def test_removal_from_a_flat_rate_asks_and_the_next_sale_says_what_was_sold(node, open_page):
    alice, admin, ivy = await sell_hours(node), await node.admin(), await node.user("ivy")
    await called(node, admin, f"/api/v1/admin/users/{await id_of(node, alice)}/promote", {})
    ivy_id = await id_of(node, ivy)
    for group in "flat", "plain":
        await called(node, admin, GROUPS, {"id": group, "name": group.title()})
        await called(node, admin, f"{GROUPS}/{group}/members", {"add": [ivy_id]})
    flat_rate = [{"group": "flat", "policy": {"passes_required": False}}]
    await expect_ok(await node.patch(HQ, {"group_policies": flat_rate}, admin))
    await booked(node, ivy, "A1", "2026-11-25", 10, slots=6)
    page = await own_screen(node, open_page, "admin/groups?id=plain")
    await page.locator("[data-act=remove]").click()
    await expect(page.locator("[data-act=remove]")).to_have_count(0)

    await open_admin_view(page, f"people?id={ivy_id}")
    await page.get_by_role("button", name="Remove: Flat").click()
    await expect(page.locator("dialog")).to_contain_text(
        "will be charged at once. The member is not notified."
    )
    assert (await expect_ok(await node.get(f"{GROUPS}/flat", admin)))["members"]
    await submit_dialog(page)
    await expect(page.locator("#toasts")).to_contain_text("leave 6 h of desk time to pay")

    await page.get_by_role("button", name="Grant passes").click()
    await page.locator("dialog [name=amount]").fill("20")
    await submit_dialog(page)
    await expect(page.locator(".toast.ok")).to_have_text("Sold to ivy: 20 h of desk time.")
