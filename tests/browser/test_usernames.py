"""Browser tests of usernames that are email addresses, and of usernames and names that the API refuses."""

import pytest
from playwright.async_api import Locator, Page

from tests.api.conftest import PASSWORD, Node
from tests.api.support.accounts import register_with_trusted_address
from tests.api.support.paths import SETTINGS
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import RoomOffice
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import called, own_screen
from tests.browser.pages import assert_accessible
from tests.browser.support.dialogs import dialog, press_in_dialog
from tests.browser.support.first_run import visit
from tests.browser.support.front_desk import open_desk
from tests.browser.support.rooms import room_cell

ADDRESS = "alice@example.org"


async def registration_form(node: Node, open_page: OpenPage, way: str, **options: str) -> Locator:
    """Open the form that creates an account: in the log-in dialog, or behind an invitation."""
    if way == "invitation":
        made = await called(node, await node.admin(), "/api/v1/admin/invitations", {"uses": 5})
        page = await visit(node, open_page, f"#{made['url'].split('#')[1]}", **options)
        return page.locator("main form")
    page = await visit(node, open_page, **options)
    await page.locator("#login").click()
    await page.locator("dialog .login-why + button").click()
    await expect(page.locator("dialog [name=display_name]")).to_be_visible()
    return page.locator("dialog form")


async def enter(form: Locator, username: str, password: str = PASSWORD) -> None:
    await form.locator("[name=username]").fill(username)
    await form.locator("[type=password]").fill(password)
    await form.page.keyboard.press("Enter")


def posted_paths(page: Page) -> list[str]:
    """Return a list that collects the last path segment of each POST request with a password."""
    paths: list[str] = []
    page.on(
        "request", lambda sent: "password" in (sent.post_data or "") and paths.append(sent.url.split("/")[-1])
    )
    return paths


@pytest.mark.parametrize("way", ["dialog", "invitation"])
async def test_member_who_registers_with_an_address_is_asked_and_logs_in(
    node: Node, open_page: OpenPage, way: str
) -> None:
    await register_with_trusted_address(node)
    form = await registration_form(node, open_page, way)
    page, paths = form.page, posted_paths(form.page)
    await enter(form, ADDRESS)
    await expect(dialog(page)).to_contain_text(f"{ADDRESS} looks like an email address")
    await expect(dialog(page).get_by_role("button", name="Log in")).to_be_enabled()
    await page.keyboard.press("Enter")
    await assert_accessible(page)
    assert paths == []
    await press_in_dialog(page, "Log in")
    await expect(page.locator("#account")).to_be_visible()
    assert paths == ["browser"]
    assert node.replica.state.user_by_login_key(ADDRESS) is None


async def test_newcomer_with_an_address_is_asked_once_and_tries_no_log_in(
    node: Node, open_page: OpenPage
) -> None:
    form = await registration_form(node, open_page, "dialog", device="phone")
    page, paths = form.page, posted_paths(form.page)
    await form.locator("[name=username]").fill(ADDRESS)
    await form.locator("[type=password]").fill("password")
    # A second tap may land anywhere, so tap both answers in the moment in which they appear.
    await page.evaluate(
        """() => new MutationObserver(() => {
            for (const answer of document.querySelectorAll(".login-address button")) answer.click();
        }).observe(document.body, { childList: true })"""
    )
    await form.locator("[type=submit]").tap()
    await press_in_dialog(page, "Create a new account")
    await expect(form.get_by_role("alert")).to_contain_text("password")
    await enter(form, ADDRESS)
    await expect(page.locator("#account")).to_be_visible()
    assert paths == ["register", "register", "browser"]


@pytest.mark.parametrize("way", ["dialog", "invitation"])
async def test_refused_username_and_name_are_explained_in_russian(
    node: Node, open_page: OpenPage, way: str
) -> None:
    form = await registration_form(node, open_page, way, language="ru")
    rule = form.locator("label:has([name=username]) + [role=alert]")
    await enter(form, "Вера Орлова")
    await expect(rule).to_contain_text("от 3 до 64 символов")
    await expect(form.locator("[name=username]")).to_be_focused()
    await form.locator("[name=display_name]").fill("Вера\u200e Орлова")
    await enter(form, "vera")
    await expect(form.get_by_role("alert")).to_contain_text("невидимый символ")
    await expect(rule).to_be_hidden()


async def test_front_desk_preselects_nobody_if_an_address_names_two_accounts(
    node: Node, open_page: OpenPage
) -> None:
    await register_with_trusted_address(node)
    for login in (ADDRESS, "an@example.org", "ivan@example.org"):
        await node.register(login)
    page = await open_desk(node, open_page)
    await page.get_by_role("button", name="New booking").click()
    chosen = page.locator(".desk-people label:has(:checked)")
    await page.locator("[name=who]").fill("an@example.org")
    await expect(chosen).to_have_text("an@example.org")
    await page.locator("[name=who]").fill(ADDRESS)
    await expect(page.locator(".desk-people span").first).to_have_text(ADDRESS)
    await expect(chosen).to_have_count(0)
    await expect(page.locator(".desk-picker")).to_contain_text("another account’s email address")


async def test_enter_picks_no_attendee_if_an_address_names_two_accounts(
    node: Node, open_page: OpenPage
) -> None:
    office = await RoomOffice().open(node)
    await expect_ok(await node.patch(SETTINGS, {"registration": "open"}, office.admin))
    await called(node, office.admin, f"/api/v1/admin/users/{office.alice_id}/promote")
    await register_with_trusted_address(node, "vera")
    await node.register("vera@example.org")
    page = await own_screen(node, open_page, "rooms")
    await page.locator(".date-strip label").nth(2).click()
    await room_cell(page, "B1", "10:00").click()
    field = page.locator("[name=attendee]")
    await field.fill("vera@example.org")
    await field.press("Enter")
    await expect(page.locator("[data-offer=member]")).to_have_count(2)
    await expect(field).to_be_focused()


async def test_event_stream_is_requested_with_its_media_type(node: Node, open_page: OpenPage) -> None:
    page = await open_page("about:blank")
    async with page.expect_request(lambda request: "/api/v1/events" in request.url) as sent:
        await page.goto(str(node.client.make_url("/")))
    assert (await sent.value).headers["accept"] == "text/event-stream"
