"""Browser tests of two-factor authentication, using Chromium's virtual authenticator for passkeys."""

import pytest
from playwright.async_api import Page

from tests.api.conftest import PASSWORD, Node
from tests.api.identity_provider import Visitor, identity_provider
from tests.api.support.accounts import create_admin_alice
from tests.api.support.paths import FACTOR_POLICY
from tests.api.support.second_factors import enrol_app, enrol_passkey, next_code
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import own_screen, set_clock
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, log_out

AUTHENTICATOR = {
    "protocol": "ctap2",
    "transport": "internal",
    "hasResidentKey": True,
    "hasUserVerification": True,
    "isUserVerified": True,
}


async def press(page: Page, name: str) -> None:
    await page.get_by_role("button", name=name, exact=True).click()


async def begin(page: Page, button: str) -> None:
    await press(page, button)
    await page.get_by_label("Device name").fill("Mine")
    await page.locator("dialog [type=password]").fill(PASSWORD)
    await press(page, "Continue")


async def give_password(page: Page, login: str) -> None:
    await page.locator("#login").click()
    await page.locator("dialog [name=username]").fill(login)
    await page.locator("dialog [name=password]").fill(PASSWORD)
    await page.keyboard.press("Enter")


async def test_passkey_is_added_and_used_for_login_and_step_up(node: Node, open_page: OpenPage) -> None:
    await create_admin_alice(node)
    page = await own_screen(node, open_page, "account?part=security", "localhost")
    devtools = await page.context.new_cdp_session(page)
    await devtools.send("WebAuthn.enable")
    await devtools.send("WebAuthn.addVirtualAuthenticator", {"options": AUTHENTICATOR})
    await begin(page, "Add a passkey")
    await expect(page.locator("dialog li")).to_have_count(10)
    await press(page, "I’ve saved them")
    await expect(page.get_by_role("button", name="Add a passkey")).to_be_focused()
    await expect(page.get_by_text("Recovery codes left: 10")).to_be_visible()

    await log_out(page)
    await page.locator("#login").click()
    await press(page, "Use a passkey")
    await expect(page.locator("#who")).to_have_text("alice")

    node.replica.advance(300)
    await page.evaluate("location.hash = '#/admin/factors'")
    await page.locator("[name=required_of]").select_option("admins")
    await press(page, "Save")
    await expect(page.get_by_role("dialog")).to_match_aria_snapshot("""
        - dialog "Confirm it’s you":
          - paragraph: /five minutes/
          - button "Use a passkey"
          - textbox "Recovery code"
          - button "Confirm"
    """)
    async with page.expect_response(
        lambda answer: answer.url.endswith(FACTOR_POLICY) and answer.status == 204
    ):
        await page.keyboard.press("Enter")
    assert node.replica.state.accounts.factor_policy == ["admins"]


async def test_required_2fa_forces_totp_enrolment_at_login(node: Node, open_page: OpenPage) -> None:
    alice = await enrol_app(node, await create_admin_alice(node))
    assert (await node.put(FACTOR_POLICY, {"required_of": "everybody"}, alice.token)).ok
    await node.register("bob")
    page = await open_page("about:blank", device="phone")
    await set_clock(page, node)
    await page.goto(str(node.client.make_url("/")))
    await give_password(page, "bob")
    await expect(page.get_by_text("Two-factor authentication is required")).to_be_visible()
    await expect(page.get_by_text("Passkeys work only at localhost")).to_be_visible()
    await begin(page, "Add an app")
    secret = (await page.locator("dialog code").inner_text()).replace(" ", "")
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await page.get_by_label("Code from the app").fill(next_code(node, secret))
    await press(page, "Confirm")
    await press(page, "I’ve saved them")
    await expect(page.locator(".view-book")).to_be_visible()

    await log_out(page)
    await give_password(page, "bob")
    await page.get_by_label("Code from your app").fill("wrong")
    await press(page, "Confirm")
    await expect(page.get_by_text("Verification failed")).to_be_visible()
    await assert_accessible(page)
    await page.get_by_label("Code from your app").fill(next_code(node, secret))
    await press(page, "Confirm")
    await expect(page.locator("#who")).to_have_text("bob")
    await expect(page.locator("dialog")).to_have_count(0)


async def test_login_after_reported_intrusion_asks_user_to_confirm_each_2fa_method(
    node: Node, open_page: OpenPage
) -> None:
    alice = await enrol_app(node, await node.user())
    for _ in range(2):
        await enrol_passkey(node, alice.token)
    (latest, *_) = (await (await node.get("/api/v1/me/security-log", alice.token)).json())["items"]
    assert (await node.post(f"/api/v1/me/security-log/{latest['number']}/not-me", {}, alice.token)).ok
    page = await open_page("about:blank", device="phone")
    await set_clock(page, node)
    await page.goto(str(node.client.make_url("/")))
    await give_password(page, "alice")
    await expect(page.get_by_role("dialog").last).to_contain_text("Ask an administrator")
    await page.get_by_label("Code from your app").fill(next_code(node, alice.secret))
    await press(page, "Confirm")
    keep, notice = page.get_by_role("button", name="This is mine"), page.get_by_text("Confirm each method")
    await expect(keep).to_have_count(2)
    await expect(notice).to_be_visible()
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await keep.first.click()
    await expect(keep).to_have_count(1)
    await page.get_by_role("button", name="Remove").last.click()
    await page.get_by_role("dialog").get_by_role("button", name="Remove").click()
    await expect(notice).to_have_count(0)
    (own,) = node.replica.state.accounts.factors.values()
    assert [each.needs_review for each in own.factors] == [False, False]


@pytest.mark.nightly
async def test_sso_login_needs_second_factor_and_admin_can_reset_it(node: Node, open_page: OpenPage) -> None:
    await create_admin_alice(node)
    async with identity_provider(node):
        visitor = Visitor(node)
        await visitor.log_in()
        me = await visitor.me()
        ada = await enrol_app(node, me["token"], "")
        page = await open_page(str(node.client.make_url("/#/history")))
        await page.locator("#login").click()
        await page.get_by_role("link", name="Continue with Corp").click()
        await page.get_by_label("Code from your app").fill(ada.recovery[0])
        assert "ticket" not in page.url
        await press(page, "Confirm")
        await expect(page.locator("#who")).to_have_text("ada")
        await expect(page.locator(".view-history")).to_be_visible()
    page = await own_screen(node, open_page, f"admin/people?id={me['id']}")
    await press(page, "Reset two-factor authentication")
    await page.get_by_role("dialog").get_by_role("button", name="Reset two-factor authentication").click()
    await expect(page.get_by_role("button", name="Reset two-factor authentication")).to_have_count(0)
    assert not node.replica.state.accounts.factors
