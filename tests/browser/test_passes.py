"""Browser tests of prepaid passes: staff grant and correct them, and members see the cost, balance and ledger."""

import re

from tests.api.conftest import Node
from tests.api.support.accounts import id_of
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.browser.assertions import expect
from tests.browser.booking import bar, close_ticket, open_day, tile
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, TUESDAY, booked, called, own_screen
from tests.browser.pages import assert_accessible, row_action
from tests.browser.support.dialogs import submit_dialog
from tests.browser.support.front_desk import open_desk
from tests.browser.support.navigation import open_admin_view
from tests.browser.support.offices import require_passes


async def test_staff_grants_corrects_and_exports_passes(node: Node, open_page: OpenPage) -> None:
    await node.user()
    page = await open_desk(node, open_page, language="en")
    await page.get_by_role("link", name="Passes").click()
    await page.get_by_role("button", name="Grant passes").click()
    await page.locator("dialog [name=who]").fill("alice")
    await page.locator("dialog [name=amount]").fill("10")
    await page.locator("dialog [name=valid_until]").fill("2027-03-31")
    await assert_accessible(page)
    await submit_dialog(page)
    await page.get_by_role("button", name="Correct: alice").click()
    await page.locator("dialog [name=amount]").fill("1")
    await page.locator("dialog [name=reason]").fill("Came without a booking")
    await submit_dialog(page)
    await expect(page.locator("[data-balance]")).to_contain_text("9 desk days")
    await expect(page.locator("[data-balance]")).to_contain_text("For dates until")
    await expect(page.locator("[data-line=corrected]")).to_contain_text("Came without a booking")
    await assert_accessible(page)
    async with page.expect_download() as saved:
        await page.get_by_role("button", name="Ledger as CSV").click()
    assert len((await (await saved.value).path()).read_text().splitlines()) == 3


async def test_member_sees_pass_cost_balance_and_ledger(node: Node, open_page: OpenPage) -> None:
    admin, alice_id = await node.admin(), await id_of(node, await node.user())
    await expect_ok(await node.patch(HQ, {"policy": {"passes_required": True}}, admin))
    await called(node, admin, "/api/v1/admin/passes", {"user_id": alice_id, "unit": "day", "amount": 1})
    page = await own_screen(node, open_page, "mine", device="phone")
    await open_day(page, "hq", MONDAY)
    await tile(page, "A1").click()
    await expect(bar(page).locator("[data-cost]")).to_have_text("Costs 1 desk day. Balance: 1 desk day.")
    await bar(page).locator("button.main").click()
    await expect(bar(page)).to_have_attribute("data-mode", "done")
    await close_ticket(page)
    await page.get_by_role("radio", name="24 November").check()
    await expect(tile(page, "A1")).to_have_attribute("data-state", "blocked")
    await page.evaluate("location.hash = '#/mine'")
    await page.get_by_role("link", name="My passes").click()
    await expect(page.locator("[data-balance]")).to_contain_text("0 desk days")
    await expect(page.locator("[data-line]")).to_have_count(2)
    await expect(page.locator("[data-line]", has_text="Balance")).to_have_count(0)
    await assert_accessible(page)


async def test_front_desk_shows_pass_cost_for_selected_member(node: Node, open_page: OpenPage) -> None:
    await require_passes(node, 2)
    await node.user("bob")
    page = await open_desk(node, open_page, language="en")
    await page.get_by_role("button", name="New booking").click()
    await page.locator("dialog [name=who]").fill("alice")
    await expect(page.locator("[data-cost]")).to_have_text("Costs 1 desk day. Balance: 2 desk days.")
    await page.locator("dialog [name=who]").fill("bob")
    await expect(page.locator("[data-cost]")).to_contain_text("Not enough passes")
    await expect(page.get_by_role("button", name="Sell and book")).to_be_visible()


async def test_move_dialog_offers_only_times_covered_by_passes(node: Node, open_page: OpenPage) -> None:
    alice = await require_passes(node, 1)
    await booked(node, alice, "A1", MONDAY, 10)
    second = await booked(node, alice, "A1", MONDAY, 15)
    page = await own_screen(node, open_page, "mine", language="en")
    times = page.locator("dialog .time-starts input:enabled")
    await row_action(page.locator("[data-booking]").first, "move")
    await expect(times.first).to_be_attached()
    # Alice's other Monday booking still uses her only pass.
    await page.locator("dialog [type=date]").fill(TUESDAY)
    await expect(page.locator("[data-unpayable]")).to_be_visible()
    await expect(times).to_have_count(0)
    await called(node, alice, f"/api/v1/bookings/{second['id']}/cancel")
    await page.locator("dialog [type=date]").fill("2026-11-25")
    await expect(times.first).to_be_attached()
    await expect(page.locator("[data-cost]")).to_contain_text("Nothing more to pay")


async def test_extend_dialog_states_its_cost(node: Node, open_page: OpenPage) -> None:
    alice = await require_passes(node, 1)
    await booked(node, alice, "A1", MONDAY, 10)
    node.replica.set_clock(f"{MONDAY}T10:20:00+03:00")
    page = await own_screen(node, open_page, "mine", language="en")
    await row_action(page.locator("[data-booking]").first, "extend")
    await expect(page.locator("dialog [data-cost]")).to_contain_text("Nothing more to pay")


async def test_admin_requires_passes_and_imports_balances(node: Node, page) -> None:
    alice = await node.user()
    await open_admin_view(page, "space?id=hq&tab=rules")
    await page.locator("[data-rule=passes_required]").get_by_role("switch").check()
    await page.get_by_role("button", name="Save", exact=True).click()
    await expect(page.locator("#toasts")).to_contain_text("Saved.")
    policy = (await expect_ok(await node.get("/api/v1/spaces/hq")))["policy"]
    assert policy["passes_required"] and policy["one_seat_at_a_time"]
    await open_admin_view(page, "tables")
    form = page.locator(".table-import")
    await form.locator("[name=what]").select_option("passes")
    table = {"name": "a.csv", "mimeType": "text/csv", "buffer": b"login;amount\nalice;10\n"}
    await form.locator("[name=file]").set_input_files(table)
    await form.get_by_role("button", name="Check the file").click()
    await expect(form.locator("tr[data-action=added]")).to_contain_text("alice")
    await form.get_by_role("button", name="Import", exact=True).click()
    await expect(form).to_contain_text("Imported.")
    assert [
        each["balance"] for each in (await expect_ok(await node.get("/api/v1/me/passes", alice)))["balances"]
    ] == [10]


async def test_group_books_without_prepaid_passes_only_if_exemption_is_switched_on(node: Node, page) -> None:
    admin = await node.admin()
    await called(node, admin, "/api/v1/admin/groups", {"id": "team", "name": "Team"})
    await expect_ok(
        await node.patch(HQ, {"group_policies": [{"group": "team", "policy": {"horizon_days": 60}}]}, admin)
    )
    await open_admin_view(page, "space?id=hq&tab=rules")
    save = page.get_by_role("button", name="Save", exact=True)
    await page.get_by_role("switch", name="Require a pass").check()
    old_save = await save.element_handle()
    await save.click()
    await expect(page.locator("#toasts")).to_contain_text("Saved.")
    await old_save.wait_for_element_state("hidden")  # The form is replaced after the toast appears.
    await page.get_by_role("button", name="Edit: Team").click()
    waiver = page.get_by_role("switch", name="Books without passes")
    await expect(waiver).not_to_be_checked()
    await waiver.check()
    await submit_dialog(page)
    async with page.expect_response(
        lambda response: response.request.method == "PATCH" and "dry" not in response.url
    ):
        await save.click()
    (team,) = (await expect_ok(await node.get(HQ, admin)))["space"]["group_policies"]
    assert (team["policy"]["passes_required"], team["policy"]["horizon_days"]) == (False, 60)


async def test_converting_desk_to_room_first_warns_about_its_fixed_desk_assignment(node: Node, page) -> None:
    fixed = {"seat_id": "A1", "user_id": await id_of(node, await node.user()), "from": TUESDAY}
    await called(node, await node.admin(), "/api/v1/spaces/hq/assignments", fixed)
    await open_admin_view(page, "space?id=hq&tab=seats")
    await page.get_by_role("button", name=re.compile("^Edit: .*A1")).click()
    await page.locator("dialog [name=kind]").select_option("room")
    await page.locator("dialog [name=capacity]").fill("4")
    await page.locator("dialog").get_by_role("button", name="Save").click()
    await expect(page.locator("dialog [data-assignment]")).to_contain_text("alice")
    assert not node.replica.state.spaces.is_room("hq", "A1")
    await page.get_by_role("button", name="Apply").click()
    await expect(page.locator("#toasts")).to_contain_text("Saved.")


async def test_granting_prepaid_passes_to_group_updates_open_booking_screen(
    node: Node, open_page: OpenPage
) -> None:
    admin, alice_id = await node.admin(), await id_of(node, await node.user())
    await called(node, admin, "/api/v1/admin/groups", {"id": "team", "name": "Team"})
    await node.post("/api/v1/admin/groups/team/members", {"add": [alice_id]}, admin)
    await expect_ok(await node.patch(HQ, {"policy": {"passes_required": True}}, admin))
    page = await own_screen(node, open_page, "mine", device="phone")
    await open_day(page, "hq", MONDAY)
    await expect(page.locator(".book-count")).to_have_text("4 of 4 desks free · you need a pass")
    await called(node, admin, "/api/v1/admin/passes", {"group_id": "team", "unit": "day", "amount": 1})
    await expect(page.locator(".book-count")).to_have_text("4 of 4 desks free")
    await expect(tile(page, "A1")).to_have_attribute("data-state", "free")
    await expect_ok(await node.patch(HQ, {"policy": {"passes_required": False}}, admin))
    await page.evaluate("location.hash = '#/mine'")
    await expect(page.get_by_role("link", name="My passes")).to_be_visible()


async def test_cancelling_shows_pass_refund(node: Node, open_page: OpenPage) -> None:
    alice = await require_passes(node, 1)
    await booked(node, alice, "A1", MONDAY, 10)
    await booked(node, alice, "A1", MONDAY, 15)
    page = await own_screen(node, open_page, "mine", language="en")
    await page.locator("[data-act=cancel]").first.click()
    # The other booking on that day still uses the pass.
    await expect(page.locator("dialog[open]")).to_contain_text("No refund")
    await page.locator("dialog[open] button.danger").click()
    await expect(page.locator("[data-act=cancel]")).to_have_count(1)
    await page.locator("[data-act=cancel]").click()
    await expect(page.locator("#toasts")).to_contain_text("Refund: 1 desk day.")
