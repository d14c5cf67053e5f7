"""Browser tests of sessions: the session cookie, sharing between tabs, ways a session ends, and node failures."""

import asyncio
import json
from datetime import timedelta
from typing import Any

from playwright.async_api import BrowserContext, Page, Route

from scripts.tools.cluster.cluster import ProcessCluster
from tests.browser.assertions import expect
from tests.browser.booking import bar, date_of, day_after, set_hours, stage, tile
from tests.browser.conftest import ANOTHER_MACHINE, OpenPage
from tests.browser.pages import assert_accessible, log_in, log_out
from tests.browser.people import PASSWORD, Person

CHIP = "#connection"
FROM_HERE = "fetch('/api/v1/auth/browser/token', {method: 'POST', headers: {'Deskraft-Page': '1'}}).then((each) => each.status)"


async def tab(context: BrowserContext, url: str) -> Page:
    """Open another tab in the same browser context."""
    page = await context.new_page()
    await page.goto(url)
    await expect(page.locator("main h1").first).to_be_visible()
    return page


async def session_cookie(context: BrowserContext) -> dict[str, Any]:
    """Return the session cookie."""
    (found,) = [each for each in await context.cookies() if each["name"] == "deskraft-test"]
    return dict(found)


async def test_scripts_cannot_read_session_cookie_or_stored_tokens(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The cookie is HttpOnly, web storage holds no token, and the cookie authenticates the token endpoint but not ordinary API calls."""
    (node, *_) = cluster
    await Person.registered(cluster, "ada")
    page = await open_page(node.url)
    await log_in(page, "ada", PASSWORD)
    cookie = await session_cookie(page.context)
    assert cookie["httpOnly"]
    assert cookie["sameSite"] == "Strict"
    assert "deskraft" not in await page.evaluate("document.cookie")
    stored = await page.evaluate("JSON.stringify([{...localStorage}, {...sessionStorage}])")
    assert "eyJ" not in stored
    assert cookie["value"] not in json.dumps(stored)
    assert await page.evaluate("fetch('/api/v1/me').then((each) => each.status)") == 401
    assert await page.evaluate(FROM_HERE) == 200


async def test_click_is_not_lost_when_page_finishes_loading(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The login button must not be replaced between mouse down and mouse up while a bundle loads."""
    (node, *_) = cluster
    page = await open_page(node.url)
    loads = asyncio.Event()

    async def late(route: Route) -> None:
        await loads.wait()
        await route.continue_()

    await page.route("**/member.js", late)
    await page.evaluate("location.hash = '#/cluster'")
    await page.locator("#login").hover()
    await page.mouse.down()
    loads.set()
    await expect(page.locator(".view-cluster")).to_be_visible()
    await page.mouse.up()
    await expect(page.locator("dialog form [name=username]")).to_be_focused()


async def test_login_dialog_supports_password_managers_and_registration(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The fields have standard autocomplete values and allow pasting. A wrong password is reported in the form, and registering logs in."""
    (node, *_) = cluster
    page = await open_page(node.url)
    await page.locator("#login").click()
    form = page.locator("dialog form")
    name, password = form.locator("[name=username]"), form.locator("[name=password]")
    await expect(name).to_be_focused()
    await expect(name).to_have_attribute("autocomplete", "username")
    await expect(password).to_have_attribute("autocomplete", "current-password")
    await assert_accessible(page)
    await name.fill("grace")
    await password.fill("not hers at all")
    await password.press("Enter")
    await expect(form.get_by_role("alert")).to_have_text("Incorrect username or password.")
    await form.get_by_role("button", name="Create an account").click()
    await expect(password).to_have_attribute("autocomplete", "new-password")
    await password.evaluate(
        """(field, text) => {
            const data = new DataTransfer();
            data.setData('text/plain', text);
            field.value = '';
            field.focus();
            if (field.dispatchEvent(new ClipboardEvent('paste', {clipboardData: data, bubbles: true, cancelable: true})))
                document.execCommand('insertText', false, text);
        }""",
        PASSWORD,
    )
    await expect(password).to_have_value(PASSWORD)
    await password.press("Enter")
    await expect(page.locator("#who")).to_have_text("grace")
    await page.reload()
    await expect(page.locator("#who")).to_have_text("grace")


async def test_tabs_share_login_and_logout(cluster: ProcessCluster, open_page: OpenPage) -> None:
    """The session also covers tabs served by other nodes on the same host."""
    first, second, _ = cluster
    await Person.registered(cluster, "ada-of-tabs")
    one = await open_page(first.url)
    two = await tab(one.context, first.url)
    elsewhere = await tab(one.context, second.url)
    await log_in(one, "ada-of-tabs", PASSWORD)
    await expect(two.locator("#account")).to_be_visible()
    await elsewhere.reload()
    await expect(elsewhere.locator("#account")).to_be_visible()
    # One tab's token refresh must not invalidate the cookie for the other tabs.
    for page in (one, two, elsewhere, one, two):
        assert await page.evaluate(FROM_HERE) == 200
        await page.reload()
        await expect(page.locator("#account")).to_be_visible()
    await log_out(two)
    for page in (one, elsewhere):
        await page.bring_to_front()
        await expect(page.locator("#login")).to_be_visible()
        await expect(page.get_by_role("alert")).to_contain_text("session has ended")
    assert await one.evaluate(FROM_HERE) == 204


async def test_blocked_user_is_logged_out_immediately(cluster: ProcessCluster, open_page: OpenPage) -> None:
    """The administrator blocks the user through another node, and the page logs out without any user action."""
    first, second, _ = cluster
    await Person.registered(cluster, "mallory")
    admin = await Person.administrator(cluster, second)
    page = await open_page(f"{first.url}/#/history")
    await page.locator("main").get_by_role("button", name="Log in").click()
    form = page.locator("dialog form")
    await form.locator("[name=username]").fill("mallory")
    await form.locator("[name=password]").fill(PASSWORD)
    await form.locator("button[type=submit]").click()
    await expect(page.locator("#account")).to_be_visible()
    (user,) = [
        each for each in (await admin.call("GET", "/api/v1/admin/users?limit=200"))["items"]
        if each["login"] == "mallory"
    ]  # fmt: skip
    await admin.call("POST", f"/api/v1/admin/users/{user['id']}/block", {})
    await expect(page.locator("#login")).to_be_visible()
    await expect(page.get_by_role("alert")).to_contain_text("session has ended")
    await log_in_refused(page)


async def test_seat_selection_survives_logout_only_if_same_user_logs_in_again(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """Another tab logs out. Logging in again dismisses the "session has ended" alert; a different user does not inherit the selection."""
    (node, *_) = cluster
    for login in ("ada-chooses", "bob-comes-after"):
        await Person.registered(cluster, login)
    date = date_of(day_after(5))
    page = await open_page(f"{node.url}/#/book?space=hq&date={date}", device="phone")
    await log_in(page, "ada-chooses", PASSWORD)
    other = await tab(page.context, node.url)
    await set_hours(page, "10:00", "11:00")
    await tile(page, "A2").tap()
    await log_out(other)
    await page.bring_to_front()
    await expect(page.get_by_role("alert")).to_contain_text("session has ended")
    await expect(bar(page)).to_contain_text("A2 · 10:00–11:00")
    alert, header = await page.get_by_role("alert").bounding_box(), await page.locator(".top").bounding_box()
    assert alert["y"] >= header["height"], "the alert covers the button that it asks her to press"
    await page.locator("#login").click()
    await expect(page.locator("dialog button[type=submit]")).to_be_visible()
    await expect(page.locator("dialog .toast")).to_have_count(0)
    await page.keyboard.press("Escape")
    await log_in(page, "ada-chooses", PASSWORD)
    await expect(page.get_by_role("alert")).to_have_count(0)
    await expect(bar(page)).to_contain_text("A2 · 10:00–11:00")
    await log_out(other)
    await expect(page.locator("#login")).to_be_visible()
    await log_in(page, "bob-comes-after", PASSWORD)
    await expect(stage(page)).to_be_visible()
    # The address keeps the date and the hours, but Bob gets a suggestion instead of Ada's desk.
    await expect(bar(page)).to_contain_text("A1 · 10:00–11:00")


async def log_in_refused(page: Page) -> None:
    """Try to log in as `mallory`, and assert that the dialog reports a blocked account."""
    await page.locator("#login").click()
    form = page.locator("dialog form")
    await form.locator("[name=username]").fill("mallory")
    await form.locator("[name=password]").fill(PASSWORD)
    await form.locator("button[type=submit]").click()
    await expect(form.get_by_role("alert")).to_have_text("This account is blocked. Contact an administrator.")


async def test_page_keeps_working_after_its_node_is_killed(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """Views and token refresh fail over to the other nodes. Without a quorum the page is read-only; with no nodes it keeps reconnecting."""
    await cluster.wait_for_leader()
    first, second, third = cluster
    await Person.registered(cluster, "ada-of-kills", second)
    page = await open_page(first.url)
    await log_in(page, "ada-of-kills", PASSWORD)
    await expect(page.locator("[data-view=history]")).to_be_visible()
    first.kill()
    try:
        await page.locator("[data-view=history]").click()
        await expect(page.locator("main h1")).to_have_text("History")
        await page.evaluate("location.hash = '#/cluster'")
        await expect(page.locator("main h1")).to_be_visible()
        await expect(page.locator(CHIP)).to_have_attribute("data-state", "live")
        status = await page.evaluate(
            f"""fetch('{second.url}/api/v1/auth/browser/token', {{method: 'POST', credentials: 'include',
            headers: {{'Deskraft-Page': '1'}}}}).then((each) => each.status)"""
        )
        assert status == 200, "the cookie is the host's, whatever the port"
        third.kill()
        await expect(page.locator(CHIP)).to_have_attribute("data-state", "read-only", timeout=20_000)
        await expect(page.locator(CHIP)).to_have_text("View only")
        # Without a quorum, the last node still serves possibly stale reads.
        await page.locator("[data-view=history]").click()
        await expect(page.locator("main h1")).to_have_text("History")
        await expect(page.locator("main")).to_contain_text("You haven’t booked anything yet.", timeout=20_000)
        second.kill()
        await expect(page.locator(CHIP)).to_have_attribute("data-state", "reconnecting", timeout=20_000)
    finally:
        for node in cluster:
            if not node.running:
                node.start()
        await cluster.wait_until_ready()
    await expect(page.locator(CHIP)).to_have_attribute("data-state", "live", timeout=20_000)
    await page.locator("[data-view=mine]").click()
    await expect(page.locator("#account")).to_be_visible()


async def test_page_shows_cached_bookings_offline_and_reconnects(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The connection indicator and the offline notice follow the network's state."""
    (node, *_) = cluster
    person = await Person.registered(cluster, "ada-offline")
    booking = await person.book("A1", day_after(5) + timedelta(hours=10))
    page = await open_page(f"{node.url}/#/mine")
    await log_in(page, "ada-offline", PASSWORD)
    row = page.locator(f"[data-booking='{booking['id']}']")
    await expect(row).to_be_visible()
    await page.locator("[data-view=book]").click()
    await expect(stage(page)).to_be_visible()
    await page.context.set_offline(True)
    await expect(page.locator(CHIP)).to_have_attribute("data-state", "reconnecting", timeout=20_000)
    await page.locator("[data-view=mine]").click()
    await expect(row).to_be_visible()
    await expect(page.locator("main")).to_contain_text("Last updated ")
    await page.context.set_offline(False)
    await expect(page.locator(CHIP)).to_have_attribute("data-state", "live", timeout=20_000)
    await expect(page.get_by_text("Last updated")).to_be_hidden()
    await expect(page.locator("#account")).to_be_visible()


async def test_language_and_theme_switches_survive_reload(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """The page starts in the browser's language, and an explicit choice overrides it."""
    (node, *_) = cluster
    page = await open_page(node.url, language="ru")
    await expect(page.locator("#login")).to_have_text("Войти")
    assert await page.evaluate("document.documentElement.lang") == "ru"
    await page.locator("#language").select_option("en")
    await expect(page.locator("#login")).to_have_text("Log in")
    await page.reload()
    await expect(page.locator("#login")).to_have_text("Log in")
    await page.locator("#theme").click()
    assert await page.evaluate("document.documentElement.dataset.theme") == "dark"
    await page.reload()
    assert await page.evaluate("document.documentElement.dataset.theme") == "dark"


async def test_session_is_restored_after_cross_site_navigation(
    cluster: ProcessCluster, open_page: OpenPage
) -> None:
    """A cross-site navigation omits the SameSite=Strict cookie, so the node serves the anonymous page, which must then restore the session."""
    first, second, _ = cluster
    await Person.registered(cluster, "ada-of-links")
    page = await open_page(first.url)
    await log_in(page, "ada-of-links", PASSWORD)
    await page.goto(f"{first.url.replace('127.0.0.1', ANOTHER_MACHINE)}/livez")
    await page.evaluate("(url) => { setTimeout(() => location.assign(url)); }", second.url)
    await expect(page.locator("#who")).to_have_text("ada-of-links")
    await expect(page.locator("link[as=fetch][href^='/api/']")).to_have_count(2)
