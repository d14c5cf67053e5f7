"""Browser tests of the administrator's tools for testing single sign-on and email delivery."""

from tests.api.identity_provider import CLIENT_SECRET, identity_provider
from tests.api.support.delivery import with_mail_server
from tests.browser.assertions import expect
from tests.browser.owners import own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll


async def administration(node, open_page, path):
    alice = await node.register("alice")
    assert (await node.post(f"/api/v1/admin/users/{alice}/promote", {}, await node.admin())).ok
    return await own_screen(node, open_page, path)


async def test_sso_preset_is_saved_and_verified_by_test_login(node, open_page):
    async with identity_provider(node, "") as idp:
        idp.claims |= {"email": "ada@example.org", "xms_edov": True, "name": "<b>Ada</b>"}
        page = await administration(node, open_page, "admin/sso")
        await page.get_by_role("button", name="Add a provider").click()
        box = page.get_by_role("dialog")
        await box.locator("select").first.select_option("entra")
        await expect(box.locator("[name=verified_claim]")).to_have_value("xms_edov")
        for name, value in {
            "issuer": idp.issuer + "/",
            "client_id": "desks",
            "client_secret": CLIENT_SECRET,
        }.items():
            await box.locator(f"[name={name}]").fill(value)
        await box.get_by_role("button", name="Save").click()
        await expect(box.get_by_role("alert")).to_contain_text("names the issuer")
        await box.locator("[name=issuer]").fill(idp.issuer)
        await box.get_by_role("button", name="Save").click()
        await page.locator("[data-provider=entra]").get_by_role("button", name="Test login").click()
        await expect(page.locator("[data-outcome=gets-account]")).to_be_visible()
        account = page.locator(".admin-facts").first.locator("dd")
        await expect(account).to_contain_text(["ada", "Ada", "ada@example.org"])
        await assert_accessible(page)
        await assert_no_sideways_scroll(page)
        assert "code=" not in page.url and not node.replica.state.sso.identities


async def test_sending_test_email_shows_smtp_response(node, open_page, monkeypatch):
    monkeypatch.setattr("deskraft.api.delivery.notifications.routes.sends_mail", lambda _: True)
    async with with_mail_server(node) as server:
        server.refusals = {"MAIL": "550 5.7.60 Not allowed to send as this sender"}
        page = await administration(node, open_page, "admin/mails")
        await page.locator("[name=address]").fill("ada@example.org")
        await page.get_by_role("button", name="Send a test email").click()
        await expect(page.locator(".admin-answer")).to_contain_text("550 5.7.60 Not allowed")
        server.refusals = {}
        await page.get_by_role("button", name="Send a test email").click()
        await expect(page.locator("[data-accepted=true]")).to_be_visible()
        await assert_accessible(page)
    assert len(server.received) == 1
