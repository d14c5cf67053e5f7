"""Browser tests of single sign-on. The identity provider is a different site, so cross-site cookie rules apply."""

from dataclasses import replace

import pytest
from playwright.async_api import Page

from deskraft.api.app import SERVICES
from deskraft.statemachine.limits import BURST_MS
from tests.api.conftest import PASSWORD, Node
from tests.api.identity_provider import CLIENT_SECRET, Visitor, identity_provider
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.finger import Finger, at_rest
from tests.browser.owners import own_screen, set_clock
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll
from tests.browser.support.navigation import open_admin_view


@pytest.mark.nightly
async def test_admin_adds_provider_and_approves_first_sso_login(node: Node, open_page: OpenPage) -> None:
    alice = await node.register("alice")
    assert (await node.post(f"/api/v1/admin/users/{alice}/promote", {}, await node.admin())).ok
    async with identity_provider(node, "") as idp:
        page = await own_screen(node, open_page, "admin/sso")
        await page.get_by_role("button", name="Add a provider").click()
        box = page.get_by_role("dialog")
        typed = {
            "id": "corp",
            "name": "Corp",
            "issuer": idp.issuer,
            "client_id": "desks",
            "client_secret": CLIENT_SECRET,
        }
        for name, value in typed.items():
            await box.locator(f"[name={name}]").fill(value)
        await box.locator("[name=first_login]").select_option("approve")
        await box.get_by_role("button", name="Save").click()
        await expect(page.locator("[data-provider=corp]")).to_be_visible()

        guest = await open_page("about:blank", device="phone")
        await set_clock(guest, node)
        await guest.goto(str(node.client.make_url("/")))
        await guest.locator("#login").click()
        idp.trouble = "down"
        await guest.get_by_role("link", name="Continue with Corp").click()
        await expect(guest.get_by_text("provider isn’t responding")).to_be_visible()
        idp.trouble = ""  # The provider recovers, and the page retries automatically.
        await expect(guest.get_by_text("needs to approve your access")).to_be_visible()
        await assert_no_sideways_scroll(guest)

        await page.reload()
        await expect(page.get_by_role("heading", name="Waiting for approval")).to_be_visible()
        await assert_accessible(page)
        await page.get_by_role("button", name="Approve").click()
        await box.get_by_role("button", name="Approve").click()
        await expect(page.get_by_text("Waiting for approval")).to_have_count(0)
        await guest.get_by_role("link", name="Try again").click()
        await expect(guest.locator("#who")).to_have_text("ada")
        await guest.goto(str(node.client.make_url("/#/account?part=security")))
        await expect(guest.locator(".identities")).to_be_visible()
        await expect(guest.locator(".card.password")).to_be_hidden()


async def test_admin_follows_the_bell_and_approves_into_the_imported_account(
    node: Node, open_page: OpenPage
) -> None:
    alice = await node.register("alice")
    assert (await node.post(f"/api/v1/admin/users/{alice}/promote", {}, await node.admin())).ok
    body = {"what": "people", "csv": "Login,Name,Email\nlovelace,Ada Lovelace,ada@example.org\n"}
    assert (await node.post("/api/v1/admin/import", body, await node.admin())).ok
    async with identity_provider(node) as idp:
        idp.claims["email"], visitor = "ada@example.org", Visitor(node)
        assert await visitor.log_in() == "sso-approval-needed"
        node.replica.advance(BURST_MS // 1000)
        page = await own_screen(node, open_page, "account", device="phone")
        await page.locator("#bell").click()
        await page.get_by_role("link", name="Waiting for approval to log in: 1").click()
        await expect(page.get_by_text("ada@example.org (not verified)")).to_be_visible()
        await assert_no_sideways_scroll(page)
        one_press = page.get_by_role("button", name="Approve as lovelace")
        await expect(one_press).to_have_count(0)
        await page.get_by_role("button", name="Decline").click()
        await expect(page.get_by_role("heading", name="Waiting for approval")).to_have_count(0)
        idp.claims["email_verified"] = True
        assert await visitor.log_in() == "sso-approval-needed"
        await page.reload()
        await one_press.click()
        await expect(page.get_by_role("heading", name="Waiting for approval")).to_have_count(0)
        assert await visitor.log_in() == "ok" and (await visitor.me())["login"] == "lovelace"
        await page.get_by_role("button", name="Edit").click()
        await expect(page.get_by_label("Your email domains")).to_be_visible()


async def test_second_tap_on_decline_keeps_the_next_applicant(node: Node, open_page: OpenPage) -> None:
    alice = await node.register("alice")
    assert (await node.post(f"/api/v1/admin/users/{alice}/promote", {}, await node.admin())).ok
    async with identity_provider(node) as idp:
        await idp.configure("corp", first_login="approve")
        for name in ("ada", "eva", "ida"):
            idp.claims.update(sub=name, preferred_username=name)
            assert await Visitor(node).log_in() == "sso-approval-needed"
        page = await own_screen(node, open_page, "admin/sso")
        finger = await Finger.on(page)
        await page.reload()
        await finger.choose(page.get_by_role("button", name="Decline").first)
        await finger.press()
        await finger.wait_for_change()
        await finger.press()
        await at_rest(page)
        await expect(page.locator(".admin-applicant")).to_have_count(2)


async def test_sso_identity_is_linked_used_for_login_and_unlinked(node: Node, open_page: OpenPage) -> None:
    await node.register("alice")
    async with identity_provider(node):
        page = await own_screen(node, open_page, "account?part=security")
        box = page.get_by_role("dialog")
        page.on("dialog", lambda question: question.dismiss())  # Answer "Leave site?" by staying.
        await page.get_by_role("button", name="Link: Corp").click()
        await box.locator("[type=password]").fill(PASSWORD)
        await box.get_by_role("button", name="Continue").click()
        await expect(page.get_by_text("Linked", exact=True)).to_be_visible()
        for button in ("#account", "#logout", "#login"):
            await page.locator(button).click()
        # This is the page's last read. If it came after the unlinking, it would open the login dialog.
        async with page.expect_response("**/me/week"):
            await page.get_by_role("link", name="Continue with Corp").click()
        await page.get_by_role("button", name="Unlink: Corp").click()
        await box.get_by_role("button", name="Unlink").click()
        await expect(page.locator("#login")).to_be_visible()
        assert not node.replica.state.sso.identities


@pytest.mark.nightly
async def test_cross_site_sso_link_needs_confirmation_and_stale_provider_login_is_repeated(
    node: Node, open_page: OpenPage
) -> None:
    async with identity_provider(node) as idp:
        idp.asked.clear()  # Discard the requests made to validate the provider when it was saved.
        idp.claims["auth_time"] = node.replica.now_ms() // 1000 - 3600
        page = await open_page("about:blank")
        await set_clock(page, node)
        start = node.client.make_url("/api/v1/auth/oidc/corp/start?next=%23/account%3Fpart=security")
        await page.set_content(f'<a href="{start}">Prize</a>')
        await page.get_by_role("link").click()
        await expect(page.get_by_text("You followed a login link")).to_be_visible()
        assert not idp.asked
        await page.get_by_role("link", name="Log in").click()
        await page.get_by_role("button", name="Add an app").click()
        await page.get_by_label("Device name").fill("Mine")
        await page.get_by_role("button", name="Continue").click()
        await expect(page.get_by_text("log out and back in")).to_be_visible()
        await page.keyboard.press("Escape")
        await page.get_by_role("button", name="Discard changes").click()
        for button in ("#account", "#logout", "#login"):
            await page.locator(button).click()
        idp.claims["auth_time"] += 3600
        async with page.expect_request(lambda request: "prompt=login" in request.url):
            await page.get_by_role("link", name="Continue with Corp").click()
        await expect(page.locator("#who")).to_have_text("ada")


@pytest.mark.nightly
async def test_sso_login_started_on_node_url_continues_at_public_url(
    node: Node, open_page: OpenPage, monkeypatch: pytest.MonkeyPatch
) -> None:
    services, member = node.client.app[SERVICES], node.client.make_url("/").origin()
    web = replace(services.config.web, public_url=str(member.with_host("localhost")))
    services.config = replace(services.config, web=web)
    monkeypatch.setattr(type(services.origins), "allows", lambda _, origin: origin == str(member))
    async with identity_provider(node):
        page = await open_page("about:blank")
        await set_clock(page, node)
        await page.goto(str(member))
        await page.locator("#login").click()
        await page.get_by_role("link", name="Continue with Corp").click()
        await expect(page.locator("#who")).to_have_text("ada")
        assert page.url.startswith(web.public_url)


async def test_admin_unlinks_a_members_identity(node: Node, page: Page, open_page: OpenPage) -> None:
    async with identity_provider(node):
        member = await open_page(str(node.client.make_url("/")))
        await set_clock(member, node)
        await member.locator("#login").click()
        await member.get_by_role("link", name="Continue with Corp").click()
        await expect(member.locator("#account")).to_be_visible()
        await member.close()
    (user_id,) = node.replica.state.sso.by_user
    assert (await node.post(f"/api/v1/admin/users/{user_id}/reset-password", {}, await node.admin())).ok
    await open_admin_view(page, f"people?id={user_id}")
    await page.get_by_role("button", name="Unlink: Corp").click()
    await page.locator("dialog footer button").last.click()
    await expect(page.get_by_role("button", name="Unlink")).to_have_count(0)
    assert not node.replica.state.sso.identities
