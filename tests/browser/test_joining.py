"""Browser tests of joining: the first topics of emails, and invitations to people who have an account."""

import pytest
from playwright.async_api import Page

from tests.api.conftest import PASSWORD, Node
from tests.api.support.accounts import change_settings, create_admin_alice, register_with_trusted_address
from tests.api.support.cluster import services_of
from tests.api.support.delivery import open_mail_sink
from tests.api.support.paths import FACTOR_POLICY
from tests.api.support.second_factors import enrol_app, next_code
from tests.api.support.staff_lists import id_by_login
from tests.browser.assertions import expect
from tests.browser.booking import stage
from tests.browser.conftest import OpenPage
from tests.browser.owners import called, own_screen, set_clock
from tests.browser.pages import assert_accessible, log_in, log_out, until_released

INVITATIONS = "/api/v1/admin/invitations"
ADDRESS = "ivy@example.org"
USUAL_TOPICS = ("confirmed", "moved", "cancelled", "released", "affected", "promoted")
ASK_AN_ADMINISTRATOR = "ask an administrator to add that to your account"


def mailed_code(node: Node) -> str:
    (invitation,) = node.replica.state.registration.invitations.values()
    return services_of(node).invitation_secrets.of(invitation)


def topics(node: Node) -> tuple[str, ...]:
    settings = node.replica.state.notifications.settings.values()
    return next(stored.kinds for stored in settings if stored.address == ADDRESS)


async def press(page: Page, name: str) -> None:
    button = page.get_by_role("button", name=name, exact=True).last
    await until_released(button)
    await button.click()


async def open_form(node: Node, open_page: OpenPage, code: str, login: str = "ivy") -> Page:
    """Open an invitation and fill in its form."""
    page = await open_page("about:blank", language="en")
    await set_clock(page, node)
    await page.goto(str(node.client.make_url(f"/#/join?invitation={code}")))
    await page.locator("main [name=username]").fill(login)
    await page.locator("main [name=new]").fill(PASSWORD)
    return page


async def join_where_a_factor_is_required(node: Node, open_page: OpenPage) -> Page:
    await open_mail_sink(node)
    alice = await enrol_app(node, await create_admin_alice(node))
    assert (await node.put(FACTOR_POLICY, {"required_of": "everybody"}, alice.token)).ok
    await called(node, alice.token, INVITATIONS, {"address": ADDRESS})
    page = await open_form(node, open_page, mailed_code(node))
    await press(page, "Register")
    await expect(page.get_by_text("Two-factor authentication is required. Set")).to_be_visible()
    return page


async def enrol(node: Node, page: Page) -> None:
    await press(page, "Add an app")
    await page.get_by_label("Device name").fill("Mine")
    await page.locator("dialog [type=password]").fill(PASSWORD)
    await press(page, "Continue")
    secret = (await page.locator("dialog code").inner_text()).replace(" ", "")
    await page.get_by_label("Code from the app").fill(next_code(node, secret))
    await press(page, "Confirm")
    await press(page, "I’ve saved them")
    await expect(stage(page)).to_be_visible()


async def expect_email_status(page: Page, text: str) -> None:
    await page.evaluate("location.hash = '#/account?part=notifications'")
    await expect(page.locator(".card.messages [role=status]")).to_contain_text(text)


@pytest.mark.parametrize("way", ["invitation", "company address"])
async def test_joining_by_email_turns_topics_on_and_a_later_login_keeps_them_off(node, open_page, way):
    await open_mail_sink(node)
    admin = await node.admin()
    if way == "invitation":
        await called(node, admin, INVITATIONS, {"address": ADDRESS})
    else:
        await change_settings(node, admin, registration="domain", mail_domains=["example.org"])
        assert (await node.post("/api/v1/auth/invitation", {"address": ADDRESS})).status == 202
    page = await open_form(node, open_page, mailed_code(node))
    await press(page, "Register")
    await expect(stage(page)).to_be_visible()
    assert topics(node) == USUAL_TOPICS
    await expect_email_status(page, f"Emails go to {ADDRESS}")

    for box in await page.locator(".card.messages [type=checkbox]").all():
        await box.uncheck()
    await press(page, "Save")
    await expect_email_status(page, "No topics are on")
    await log_out(page)
    await log_in(page, "ivy", PASSWORD)
    await expect_email_status(page, "No topics are on")
    assert topics(node) == ()


async def test_language_is_stored_after_a_reload_and_the_required_enrolment(node, open_page):
    page = await join_where_a_factor_is_required(node, open_page)
    await page.reload()
    async with page.expect_response(lambda response: "language" in (response.request.post_data or "")):
        await enrol(node, page)
    assert node.replica.state.accounts.choices[id_by_login(node, "ivy")].language == "en"


async def test_enrolment_after_a_later_login_keeps_the_usual_topics(node, open_page):
    page = await join_where_a_factor_is_required(node, open_page)
    await log_out(page)
    await log_in(page, "ivy", PASSWORD)
    await enrol(node, page)
    await expect_email_status(page, f"Emails go to {ADDRESS}")
    assert topics(node) == USUAL_TOPICS


async def test_logged_in_member_is_told_that_an_invitation_does_not_change_the_account(node, open_page):
    await node.register("alice")
    invitation = await called(node, await node.admin(), INVITATIONS, {"role": "admin"})
    page = await own_screen(node, open_page, f"join?invitation={invitation['code']}", language="en")
    await expect(page.locator("main")).to_contain_text(ASK_AN_ADMINISTRATOR)


async def test_member_who_logs_in_on_an_invitation_is_told_that_it_gave_no_role(node, open_page):
    await node.register(ADDRESS)
    invitation = await called(node, await node.admin(), INVITATIONS, {"role": "admin"})
    page = await open_form(node, open_page, invitation["code"], ADDRESS)
    await press(page, "Register")
    await expect(page.locator(".login-address button")).to_have_count(2)
    await expect(page.locator(".login-address .main")).to_have_count(0)
    await press(page, "Log in")
    await expect(stage(page)).to_be_visible()
    await expect(page.locator(".toast")).to_contain_text(ASK_AN_ADMINISTRATOR)


async def test_administrator_is_asked_before_inviting_the_address_of_an_active_account(node, open_page):
    await open_mail_sink(node)
    await create_admin_alice(node)
    await register_with_trusted_address(node, "bob")
    await node.register("jo.ann@example.org")
    page = await own_screen(node, open_page, "admin/people", language="en")
    invitations = node.replica.state.registration.invitations

    async def invite(address: str) -> None:
        await page.locator("main").get_by_role("button", name="Invite", exact=True).click()
        await page.locator("dialog [name=address]").fill(address)
        await press(page, "Invite")

    await invite("ann@example.org")
    await expect(page.get_by_text("Invitation sent to ann@example.org")).to_be_visible()
    await invite("Bob@example.org")
    await expect(page.get_by_text("Bob@example.org already has an account")).to_be_visible()
    await assert_accessible(page)
    await page.locator("dialog").get_by_role("link", name="bob").click()
    await expect(page.get_by_role("heading", level=1)).to_have_text("bob")
    await expect(page.locator("dialog")).to_have_count(0)
    assert len(invitations) == 1

    await page.go_back()
    await invite("bob@example.org")
    await press(page, "Send anyway")
    await expect(page.get_by_text("Invitation sent to bob@example.org")).to_be_visible()


async def test_invitation_mailed_to_the_address_of_an_account_says_who_adds_the_role(node, open_page):
    await open_mail_sink(node)
    await register_with_trusted_address(node, "bob")
    await called(node, await node.admin(), INVITATIONS, {"address": "bob@example.org", "role": "admin"})
    page = await open_form(node, open_page, mailed_code(node))
    await press(page, "Register")
    await expect(page.locator("main [role=alert]:visible")).to_contain_text(ASK_AN_ADMINISTRATOR)
