"""Browser tests of invitations, API tokens and password reset."""

import pytest

from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import NEW_PASSWORD, mailed_reset_code, register_with_trusted_address
from tests.api.support.delivery import open_mail_sink
from tests.api.support.invitations import import_people, invite_people
from tests.browser.assertions import expect
from tests.browser.booking import stage
from tests.browser.conftest import OpenPage
from tests.browser.owners import called, own_screen, set_clock
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, hold_requests

ME = "/api/v1/me"


async def test_admin_requires_invitations_and_invited_user_registers(node: Node, open_page: OpenPage) -> None:
    admin = await node.admin()
    alice = await node.register("alice")
    assert (await node.post(f"/api/v1/admin/users/{alice}/promote", {}, admin)).status == 204
    page = await own_screen(node, open_page, "admin/registration", language="en", device="desktop")
    await page.locator("[name=registration]").select_option("invitation")
    await page.get_by_role("button", name="Save").click()
    await expect(page.locator(".toast")).to_be_visible()
    await page.get_by_role("link", name="Invite people").click()
    await page.get_by_role("button", name="Invite", exact=True).click()
    await page.get_by_role("dialog").get_by_role("button", name="Invite", exact=True).click()
    link = await page.get_by_role("dialog").locator("input.secret").input_value()
    await page.get_by_role("dialog").get_by_role("button", name="Done").click()
    await expect(page.locator("[data-invitation]")).to_have_count(1)
    await assert_accessible(page)

    guest = await open_page("about:blank", language="en", device="phone")
    await set_clock(guest, node)
    await guest.goto(str(node.client.make_url("/")))
    await guest.locator("#login").click()
    await guest.get_by_role("button", name="Create an account").click()
    await expect(guest.get_by_role("heading", name="With an invitation")).to_be_visible()
    await assert_accessible(guest)
    await assert_no_sideways_scroll(guest)
    await guest.get_by_label("Link or code").fill(link)
    await guest.get_by_role("button", name="Continue").click()
    await guest.locator("[name=username]").fill("bob")
    await guest.locator("[name=new]").fill("password123")
    await guest.get_by_role("button", name="Register").click()
    await expect(guest.get_by_role("alert")).to_contain_text("easy to guess")
    await guest.locator("[name=new]").fill(NEW_PASSWORD)
    await guest.get_by_role("button", name="Register").click()
    await expect(guest.locator("#account")).to_be_visible()
    await node.tokens("bob", NEW_PASSWORD)


@pytest.mark.parametrize("language", ["en", pytest.param("ru", marks=pytest.mark.nightly)])
async def test_api_token_is_created_and_revoked(node: Node, open_page: OpenPage, language: str) -> None:
    await node.register("alice")
    names = {
        "en": ("New token", "Create", "Close", "Revoke"),
        "ru": ("Новый токен", "Создать", "Закрыть", "Отозвать"),
    }
    new, create, close, revoke = names[language]
    page = await own_screen(node, open_page, "account?part=security", language=language, device="phone")
    await page.get_by_role("button", name=new).click()
    box = page.get_by_role("dialog")
    await box.get_by_role("button", name=create).click()
    await expect(box.get_by_role("alert")).not_to_be_empty()
    await box.locator("[name=name]").fill("Lights")
    await box.locator("[value='bookings:read']").check()
    await assert_accessible(page)
    await box.get_by_role("button", name=create).click()
    token = await page.locator("dialog input.secret").input_value()
    await page.locator("dialog .admin-send").get_by_role("button", name=close).click()
    await expect(page.locator("dialog")).to_have_count(0)
    await expect(page.locator("[data-token]")).to_contain_text("Lights")
    assert (await node.get(ME, token)).status == 200
    await assert_no_sideways_scroll(page)
    await page.locator("[data-token]").get_by_role("button", name=revoke).click()
    await page.get_by_role("dialog").get_by_role("button", name=revoke).click()
    await expect(page.locator("[data-token]")).to_have_count(0)
    await expect_problem(await node.get(ME, token), 401, "unauthenticated")


async def test_forgotten_password_is_reset_by_emailed_link(node: Node, open_page: OpenPage) -> None:
    await open_mail_sink(node)
    await register_with_trusted_address(node)
    page = await open_page("about:blank", language="en", device="phone")
    await set_clock(page, node)
    await page.goto(str(node.client.make_url("/")))
    await page.locator("#login").click()
    await page.get_by_role("button", name="Forgot your password?").click()
    await page.locator("[name=username]").fill("alice")
    await page.get_by_role("button", name="Send the link").click()
    await expect(page.get_by_text("an email is on its way")).to_be_visible()
    link = str(node.client.make_url(f"/#/reset?code={mailed_reset_code(node)}"))
    await page.goto(link)
    await page.locator("[name=new]").fill(NEW_PASSWORD)
    await assert_accessible(page)
    await page.get_by_role("button", name="Change password").click()
    await expect(page.get_by_role("dialog")).to_contain_text("Password changed")
    await expect(page.get_by_role("dialog")).not_to_contain_text("Create an account")
    await node.tokens("alice", NEW_PASSWORD)
    await page.keyboard.press("Escape")
    await page.goto(link)
    await expect(page.get_by_role("alert").first).to_contain_text("wrong, used or expired")
    await expect(page.locator("[name=code]")).to_have_value(link.partition("code=")[2])
    await expect(page.get_by_role("button", name="Send the link")).to_be_visible()
    await expect(page.locator("[name=new]")).to_have_count(0)


@pytest.mark.parametrize("is_imported", [False, True])
async def test_new_member_reaches_book_before_her_language_is_saved(node, open_page, is_imported):
    admin = await node.admin()
    if is_imported:
        await import_people(node, admin)
        invitation = (await invite_people(node, admin))["ada.lovelace"]
    else:
        invitation = await called(node, admin, "/api/v1/admin/invitations", {})
    page = await open_page("about:blank", language="ru", device="phone")
    await set_clock(page, node)
    may_answer = await hold_requests(page, "/me/locale")
    await page.goto(str(node.client.make_url(f"/#/join?invitation={invitation['code']}")))
    if not is_imported:
        await page.locator("main [name=username]").fill("vera")
    await page.locator("main [name=new]").fill(NEW_PASSWORD)
    await page.keyboard.press("Enter")
    await expect(stage(page)).to_be_visible()
    async with page.expect_response(lambda response: response.request.post_data == '{"language":"ru"}'):
        may_answer.set()


async def open_log_in(node, open_page):
    page = await open_page("about:blank", language="en", device="phone")
    await set_clock(page, node)
    await page.goto(str(node.client.make_url("/")))
    await page.locator("#login").click()
    return page


async def enter_code_after_a_typo(page, code):
    for typed in (code[:-1], code):
        await page.get_by_label("Link or code").fill(typed)
        async with page.expect_response("**/check"):
            await page.get_by_role("button", name="Continue").click()
        await expect(page.locator("main [aria-busy]")).to_have_count(0)
    await page.locator("main [name=new]").fill(NEW_PASSWORD)


@pytest.mark.parametrize("registration", ["open", "closed"])
async def test_log_in_dialog_leads_to_the_field_for_an_invitations_code(node, open_page, registration):
    admin = await node.admin()
    await import_people(node, admin)
    invitation = (await invite_people(node, admin))["ada.lovelace"]
    assert (await node.patch("/api/v1/admin/settings", {"registration": registration}, admin)).ok
    page = await open_log_in(node, open_page)
    await page.get_by_role("button", name="I have an invitation code").click()
    await enter_code_after_a_typo(page, invitation["code"])
    await page.keyboard.press("Enter")
    await expect(stage(page)).to_be_visible()
    await node.tokens("ada.lovelace", NEW_PASSWORD)


async def test_forgotten_password_is_reset_by_a_typed_code(node, open_page):
    await open_mail_sink(node)
    await register_with_trusted_address(node)
    assert (await node.post("/api/v1/auth/reset", {"login": "alice"})).status == 202
    page = await open_log_in(node, open_page)
    await page.get_by_role("button", name="Forgot your password?").click()
    await enter_code_after_a_typo(page, mailed_reset_code(node))
    await page.get_by_role("button", name="Change password").click()
    await expect(page.get_by_role("dialog")).to_contain_text("Password changed")
    await node.tokens("alice", NEW_PASSWORD)
