"""Browser tests of the administrator's desk list: bulk add, bulk edit, delete and retire."""

from tests.browser.assertions import expect
from tests.browser.owners import MONDAY, booked
from tests.browser.pages import assert_accessible
from tests.browser.support.dialogs import dialog, press_in_dialog
from tests.browser.support.navigation import open_admin_view
from tests.client.support.seat_lists import INVALID_INPUTS, LISTS


async def test_web_page_parses_typed_desk_lists_the_same_way_as_cli(unbundled, open_page):
    page = await open_page(str(unbundled.client.make_url("/")))
    read = """async (texts) => {
      const { seatNames } = await import(new URL("screens/admin/seat_list.js", document.querySelector("#app").src));
      return texts.map((text) => { try { return seatNames(text); } catch { return null; } });
    }"""
    assert [*LISTS.values(), *[None] * len(INVALID_INPUTS)] == await page.evaluate(
        read, [*LISTS, *INVALID_INPUTS]
    )


async def seats(node):
    return {seat["id"]: seat for seat in (await (await node.get("/api/v1/spaces/hq")).json())["seats"]}


async def test_desks_are_added_edited_and_removed_in_bulk(node, page):
    admin = await node.admin()
    await node.patch("/api/v1/admin/spaces/hq/seats/A1", {"attributes": ["quiet"], "zone": "Old"}, admin)
    await booked(node, admin, "A1", MONDAY, 10)
    await open_admin_view(page, "space?id=hq&tab=seats")
    await page.get_by_role("button", name="Add desks").click()
    await dialog(page).locator("[name=seats]").fill("Стол 1–12, desk a2")
    await expect(dialog(page).get_by_role("status")).to_contain_text("Already in this space: desk a2")
    await dialog(page).locator("[name=seats]").fill("Стол 1–12")
    await press_in_dialog(page, "Add")
    await page.locator("[data-seat=Stol-2] input").click()
    await page.locator("[data-seat=A1] input").click(modifiers=["Shift"])
    await assert_accessible(page)
    before = await seats(node)
    chosen = list(before)[: list(before).index("Stol-2") + 1]
    await page.locator(".seat-bar .main").click()
    await dialog(page).locator("[value=monitor]").check()
    await press_in_dialog(page, "Save")
    await expect(page.locator(".seat-bar")).to_be_hidden()
    after = await seats(node)
    assert chosen == [each for each, seat in after.items() if "monitor" in seat["attributes"]]
    assert (after["A1"]["attributes"], after["A1"]["zone"]) == (["monitor", "quiet"], "Old")

    await page.get_by_role("searchbox").fill("1")
    await page.get_by_label("Select all").check()
    await page.locator(".seat-bar .danger").click()
    await dialog(page).locator("button.danger").click()
    await expect(page.get_by_text("Retired desks (1)")).to_be_visible()
    assert [each for each in before if "1" not in each] == list(await seats(node))


async def test_only_never_booked_space_can_be_deleted(node, page):
    await booked(node, await node.admin(), "A1", MONDAY, 10)
    await open_admin_view(page, "space?id=hq&tab=general")
    await expect(page.get_by_role("button", name="Delete space")).to_have_count(0)
    await open_admin_view(page, "space?id=kolkata&tab=general")
    await page.get_by_role("button", name="Delete space").click()
    await dialog(page).get_by_role("button", name="Delete space").click()
    await expect(page.locator("li[data-space=hq]")).to_be_visible()
    await expect(page.locator("li[data-space=kolkata]")).to_have_count(0)
