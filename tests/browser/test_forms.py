"""Toasts, the warning about unsaved changes, and the groups of the administration."""

from __future__ import annotations

import re

from playwright.async_api import Page, expect

from tests.api.conftest import Node
from tests.browser.conftest import OpenPage
from tests.browser.pages import assert_accessible
from tests.browser.test_admin import dialog, send, show
from tests.browser.test_admin_tending import page

__all__ = ["page"]

UI = """async () => {
    const address = (path) => new URL(path, document.getElementById("app").src).href;
    window.ui = await import(address("lib/ui.js"));
    window.open_ = () => ui.dialog({
        title: "Vera",
        content: document.createElement("p"),
        actions: [{ text: "Fail", act: () => { ui.toast("Refused", { kind: "bad" }); return false; } },
                  { text: "Finish", act: () => { ui.toast("Finished"); } }],
    });
}"""


async def test_a_toast_stays_where_it_belongs_and_goes(unbundled: Node, open_page: OpenPage) -> None:
    page = await open_page("about:blank")
    await page.clock.install()
    await page.goto(str(unbundled.client.make_url("/")))
    await expect(page.get_by_role("heading", level=1)).to_be_attached()
    await page.evaluate(UI)
    on_page, in_dialog = page.locator("#toasts .toast p"), page.locator("dialog .toast p")
    await page.evaluate("ui.toast('Before', {undo() {}}); open_(); ui.toast('Late', {undo() {}}); 0")
    await expect(on_page).to_have_text(["Before", "Late"])
    await send(page, "Fail")
    await expect(in_dialog).to_have_text(["Refused"])
    await page.clock.run_for(10)
    await send(page, "Finish")
    await expect(on_page).to_have_text(["Before", "Late", "Finished"])

    await page.clock.run_for(10)
    await page.evaluate("ui.toast('Arrived', {kind: 'bad'}); location.hash = '#/reset'")
    await expect(on_page).to_have_text(["Arrived"], timeout=3000)
    await page.clock.fast_forward(13_000)
    assert await on_page.count() == 0, "errors expire too"


async def test_leaving_a_changed_form_asks_first(node: Node, page: Page) -> None:
    await show(page, "space?id=york&tab=general")
    name, away = page.locator("[name=name]"), page.locator(".admin-tabs a[href$=hours]")
    await name.fill("Manhattan")
    await expect(page.locator(".admin-unsaved")).to_have_text("Unsaved changes")
    await away.click()
    await send(page, "Keep editing")
    await expect(page).to_have_url(re.compile("tab=general$"))
    await page.locator("#language").select_option("ru")
    await send(page, "Keep editing")
    await expect(name).to_have_value("Manhattan")
    unload = "!dispatchEvent(new Event('beforeunload', {cancelable: true}))"
    assert await page.evaluate(unload)
    await name.fill("New York")
    assert not await page.evaluate(unload), "a change that was taken back is none"
    await name.fill("Manhattan")
    await away.click()
    await send(page, "Discard changes")
    await expect(page.locator(".admin-day")).to_have_count(7)
    assert node.replica.state.spaces.by_id["york"].name == "New York"


async def test_closing_a_changed_dialog_asks_first(page: Page) -> None:
    await show(page, "groups")
    await page.get_by_role("button", name="New group").click()
    name = page.locator("dialog [name=name]")
    await name.fill("Founders")
    for close in (page.keyboard.press("Escape"), page.keyboard.press("Escape"), page.mouse.click(5, 5)):
        await close
        await send(page, "Keep editing")
        await expect(page.locator("dialog")).to_have_count(1)
    await expect(name).to_have_value("Founders")
    await send(page, "Close")
    await assert_accessible(page)
    await dialog(page).get_by_role("button", name="Discard changes").click()
    await expect(page.locator("dialog")).to_have_count(0)


async def test_every_page_keeps_its_address_within_one_of_five_groups(page: Page) -> None:
    groups = {
        "Spaces": ["spaces"],
        "People": ["people", "groups", "registration"],
        "Reports": ["reports", "tables"],
        "Integrations": ["mails", "webhooks", "programs"],
        "Security": ["factors", "sso", "audit", "security"],
    }
    for group, names in groups.items():
        for name in names:
            await show(page, name)
            await expect(page.locator(f".view-admin-{name} .admin-sections [aria-current]")).to_have_text(
                group
            )
    await expect(page.locator(".admin-sections a")).to_have_text(list(groups))
