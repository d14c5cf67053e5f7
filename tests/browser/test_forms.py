"""Browser tests of toasts, unsaved-change warnings, the administration menu, and error reporting in forms."""

import re

from playwright.async_api import Page, Route

from tests.api.conftest import Node
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import own_screen
from tests.browser.pages import assert_accessible
from tests.browser.support.dialogs import dialog, press_in_dialog
from tests.browser.support.navigation import open_admin_view

HQ = "/api/v1/admin/spaces/hq"
UI = """async () => {
    const address = (path) => new URL(path, document.getElementById("app").src).href;
    window.ui = { ...(await import(address("lib/ui.js"))), ...(await import(address("lib/dialog.js"))) };
    window.open_ = () => ui.dialog({
        title: "Vera",
        content: document.createElement("p"),
        actions: [{ text: "Fail", act: () => { ui.toast("Refused", { kind: "bad" }); return false; } },
                  { text: "Finish", act: () => { ui.toast("Finished"); } }],
    });
}"""


async def test_toast_appears_in_page_or_dialog_and_expires(unbundled: Node, open_page: OpenPage) -> None:
    page = await open_page("about:blank")
    await page.clock.install()
    await page.goto(str(unbundled.client.make_url("/")))
    await expect(page.get_by_role("heading", level=1)).to_be_attached()
    await page.evaluate(UI)
    on_page, in_dialog = page.locator("#toasts .toast p"), page.locator("dialog .toast p")
    await page.evaluate("ui.toast('Before', {undo() {}}); open_(); ui.toast('Late', {undo() {}}); 0")
    await expect(on_page).to_have_text(["Before", "Late"])
    await press_in_dialog(page, "Fail")
    await expect(in_dialog).to_have_text(["Refused"])
    await page.clock.run_for(10)
    await press_in_dialog(page, "Finish")
    await expect(on_page).to_have_text(["Before", "Late", "Finished"])

    await page.clock.run_for(10)
    await page.evaluate("ui.toast('Arrived', {kind: 'bad'}); location.hash = '#/reset'")
    await expect(on_page).to_have_text(["Arrived"], timeout=3000)
    await page.clock.fast_forward(13_000)
    assert await on_page.count() == 0, "errors expire too"


async def test_warning_shown_as_dialog_closes_stays_on_page(unbundled: Node, open_page: OpenPage) -> None:
    """Chromium fires "close" with the next frame. Closing the dialog within a frame lets timers run before that event."""
    page = await open_page(str(unbundled.client.make_url("/")))
    await expect(page.get_by_role("heading", level=1)).to_be_attached()
    await page.evaluate(UI)
    for attempt in range(5):
        await page.evaluate(
            """async (text) => {
                const box = open_();
                await new Promise((done) => setTimeout(() => requestAnimationFrame(done), 50));
                ui.toast(text, { kind: "bad" });
                box.close();
                await new Promise((done) => box.addEventListener("close", done));
            }""",
            f"Not booked: {attempt}",
        )
        assert f"Not booked: {attempt}" in await page.locator("#toasts").inner_text()


async def test_leaving_changed_form_asks_for_confirmation(node: Node, page: Page) -> None:
    await open_admin_view(page, "space?id=york&tab=general")
    name, away = page.locator("[name=name]"), page.locator(".side-nav a[href$=hours]")
    await name.fill("Manhattan")
    await expect(page.locator(".admin-unsaved")).to_have_text("Unsaved changes")
    await away.click()
    await press_in_dialog(page, "Keep editing")
    await expect(page).to_have_url(re.compile("tab=general$"))
    await page.locator("#language").select_option("ru")
    await press_in_dialog(page, "Keep editing")
    await expect(name).to_have_value("Manhattan")
    unload = "!dispatchEvent(new Event('beforeunload', {cancelable: true}))"
    assert await page.evaluate(unload)
    await name.fill("New York")
    assert not await page.evaluate(unload), "a change that was taken back is none"
    await name.fill("Manhattan")
    await away.click()
    await press_in_dialog(page, "Discard changes")
    await expect(page.locator(".admin-day")).to_have_count(7)
    assert node.replica.state.spaces.by_id["york"].name == "New York"


async def test_closing_changed_dialog_asks_for_confirmation(page: Page) -> None:
    await open_admin_view(page, "groups")
    await page.get_by_role("button", name="New group").click()
    name = page.locator("dialog [name=name]")
    await name.fill("Founders")
    for close in (page.keyboard.press("Escape"), page.keyboard.press("Escape"), page.mouse.click(5, 5)):
        await close
        await press_in_dialog(page, "Keep editing")
        await expect(page.locator("dialog")).to_have_count(1)
    await expect(name).to_have_value("Founders")
    await press_in_dialog(page, "Close")
    await assert_accessible(page)
    await dialog(page).get_by_role("button", name="Discard changes").click()
    await expect(page.locator("dialog")).to_have_count(0)
    await page.get_by_role("button", name="New group").click()
    await name.fill("Founders")
    await page.evaluate("history.back()")
    await press_in_dialog(page, "Discard changes")
    await expect(page.locator("dialog")).to_have_count(0)


async def test_admin_menu_groups_views_into_five_sections(page: Page) -> None:
    groups = {
        "Spaces": ["spaces"],
        "People": ["people", "groups", "registration"],
        "Reports": ["reports", "month", "tables"],
        "Integrations": ["mails", "webhooks", "programs"],
        "Security": ["factors", "sso", "audit", "security"],
    }
    for group, names in groups.items():
        for name in names:
            await open_admin_view(page, name)
            links = page.locator(f".view-admin-{name} [data-section={group.lower()}]")
            await expect(links.locator("> *").first).to_have_text(group)
            await expect(links.locator("[aria-current]")).to_have_attribute("href", f"#/admin/{name}")
    await open_admin_view(page, "space?id=york&tab=hours")
    await expect(page.get_by_role("main").get_by_role("navigation")).to_have_count(1)
    await expect(page.locator(".side-nav [aria-current]")).to_have_text("Hours")
    await page.set_viewport_size({"width": 360, "height": 740})
    await page.get_by_role("button", name="Spaces › Hours").click()
    await page.get_by_role("link", name="Groups").click()
    await expect(page.locator("h1")).to_have_text("Groups")


async def switch_on(page: Page, name: str, value: str) -> None:
    await page.locator(f"[data-rule={name}]").get_by_role("switch").check()
    await page.locator(f"[name={name}]").fill(value)


async def test_saving_rules_reports_partial_failure_and_can_be_retried(
    node: Node, open_page: OpenPage
) -> None:
    await node.post(f"/api/v1/admin/users/{await node.register('alice')}/promote", None, await node.admin())
    page = await own_screen(node, open_page, "history", errors_allowed=("half saved",))
    parts = [{"name": "Evening", "starts": "18:00", "ends": "24:00"}]
    await node.patch(HQ, {"policy": {"gap_minutes": 95}, "day_parts": parts}, await node.admin())
    await open_admin_view(page, "space?id=hq&tab=rules")
    await expect(page.locator("[name=gap_minutes]")).to_have_value("95")
    await switch_on(page, "horizon_days", "30")
    await switch_on(page, "grace", "15")
    for wrong in ("", "0", "0.001", "1.01", "9999"):
        await switch_on(page, "weekly_minutes", wrong)
        await expect(page.locator("[name=weekly_minutes]:invalid")).to_have_count(1)
    await switch_on(page, "weekly_minutes", "7.5")

    async def refuse(route: Route) -> None:
        problem = {"type": "urn:deskraft:problem:forbidden", "status": 403}
        await route.fulfill(status=403, json=problem, content_type="application/problem+json")

    await page.route(f"**{HQ}/checkin", refuse, times=1)
    save = page.get_by_role("button", name="Save")
    await save.click()
    await expect(page.get_by_role("alert")).to_contain_text("were saved, but the check-in rule was not")
    await expect(page.locator(".admin-unsaved")).to_have_text("Unsaved changes")
    await expect(page.locator(".toast")).to_have_count(0)
    await assert_accessible(page)
    await save.click()
    await expect(page.locator("#toasts")).to_contain_text("Saved.")
    state = node.replica.state
    policy = state.spaces.rules["hq"].policy
    assert (policy.horizon_days, policy.weekly_minutes, policy.gap_minutes) == (30, 450, 95)
    assert state.check_ins.rules["hq"].grace_minutes == 15
    assert len(state.spaces.rules["hq"].day_parts) == 1


async def test_editing_group_limit_preserves_group_order_and_concurrent_edits(node: Node, page: Page) -> None:
    token = await node.admin()
    for name in ("first", "second"):
        await node.post("/api/v1/admin/groups", {"id": name, "name": name}, token)

    async def set_horizons(*days: int) -> None:
        policies = [
            {"group": group, "policy": {"horizon_days": each}}
            for group, each in zip(("first", "second"), days, strict=True)
        ]
        assert (await node.patch(HQ, {"group_policies": policies}, token)).status == 200

    await set_horizons(1, 2)
    await open_admin_view(page, "space?id=hq&tab=rules")
    await page.get_by_role("button", name="Edit: first").click()
    await dialog(page).locator("[name=horizon_days]").fill("10")
    await press_in_dialog(page, "Done")
    await expect(page.locator(".admin-unsaved")).to_have_text("Unsaved changes")
    await set_horizons(1, 20)
    await page.get_by_role("button", name="Save").click()
    await press_in_dialog(page, "Apply my change too")
    await expect(page.locator("#toasts")).to_contain_text("Saved.")
    stored = node.replica.state.spaces.rules["hq"].group_policies
    assert [(each.group_id, each.policy.horizon_days) for each in stored] == [("first", 10), ("second", 20)]


async def test_page_reports_email_unavailable_without_smtp(page: Page) -> None:
    await open_admin_view(page, "mails")
    await expect(page.locator(".admin-notice")).to_contain_text("smtp:")
    await page.evaluate("location.hash = '#/reset'")
    await expect(page.locator("main")).to_contain_text("can’t send email")
    await expect(page.locator("main form")).to_have_count(0)


async def test_privacy_choice_reverts_when_saving_fails(page: Page) -> None:
    await page.evaluate("location.hash = '#/account'")
    choice = page.locator("[name=visibility]")
    await choice.select_option("everybody")
    await expect(page.locator(".toast.ok")).to_be_visible()
    await page.route("**/me/visibility", lambda route: route.fulfill(status=403, json={}))
    await choice.select_option("nobody")
    await expect(page.locator(".toast.bad")).to_be_visible()
    await expect(choice).to_have_value("everybody")


async def test_special_days_dialog_shows_error_if_end_date_precedes_start_date(page: Page) -> None:
    await open_admin_view(page, "space?id=hq&tab=days")
    await page.get_by_role("button", name="Add special days").click()
    await page.locator("[name=first]").fill("2027-01-08")
    await page.locator("[name=last]").fill("2027-01-01")
    await press_in_dialog(page, "Add")
    await expect(dialog(page).get_by_role("alert")).to_have_text("The end date is before the start date.")
