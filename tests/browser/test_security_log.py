"""Browser tests of the security log, proof of work at registration, and account deletion by an administrator."""

import asyncio

from playwright.async_api import Page

from tests.api.conftest import PASSWORD, Node
from tests.api.support.paths import USERS
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import called
from tests.browser.pages import assert_accessible
from tests.browser.support.navigation import open_admin_view


async def test_reporting_suspicious_login_ends_session_and_appears_in_admin_log(
    node: Node, page: Page
) -> None:
    thief = (await node.tokens("root"))["access_token"]
    await page.evaluate("location.hash = '#/account?part=security'")
    await page.get_by_role("link", name="Security log").click()
    await expect(page.locator("[data-what=logged-in]").first).to_contain_text("Python · 127.0.0.1")
    await assert_accessible(page)
    await page.get_by_role("button", name="This wasn’t me").first.click()
    await page.get_by_role("dialog").get_by_role("button", name="This wasn’t me").click()
    await expect(page.locator("[data-session]")).to_have_count(1)
    assert (await node.get("/api/v1/me", thief)).status == 401
    await open_admin_view(page, "security")
    await page.locator(".filters select").select_option("not-me")
    await page.locator(".filters button").click()
    await expect(page.locator(".security-log li")).to_have_count(1)
    await assert_accessible(page)
    async with page.expect_download() as download:
        await page.get_by_role("button", name="Export").click()
    lines = await asyncio.to_thread((await (await download.value).path()).read_text)
    assert lines.count("\n") == node.replica.state.security.count


async def test_registration_solves_proof_of_work_and_admin_deletes_account(
    node: Node, page: Page, open_page: OpenPage
) -> None:
    await open_admin_view(page, "registration")
    await page.get_by_text("Spam protection").click()
    await page.get_by_label("Bot protection").fill("12")
    await page.get_by_role("button", name="Save").click()
    await expect(page.locator(".toast")).to_be_visible()
    assert node.replica.state.registration.rule.proof_bits == 12
    guest = await open_page(str(node.client.make_url("/")))
    await guest.locator("#login").click()
    await guest.get_by_role("button", name="Create an account").click()
    await guest.locator("[name=username]").fill("bobby")
    await guest.locator("[name=password]").fill(PASSWORD)
    await guest.get_by_role("button", name="Register").click()
    await expect(guest.locator("#account")).to_be_visible()
    await guest.close()
    await open_admin_view(page, f"people?id={node.replica.state.accounts.users_by_login['bobby']}")
    await page.get_by_role("button", name="Delete account").click()
    await page.get_by_role("button", name="Delete permanently").click()
    await page.wait_for_url("**/admin/people")
    assert node.replica.state.user_by_login_key("bobby") is None


async def test_logs_name_a_deleted_account_without_its_id(node: Node, page: Page) -> None:
    admin, (olga_id, ivan_id) = await node.admin(), [await node.register(login) for login in ("olga", "ivan")]
    await called(node, admin, f"{USERS}/{olga_id}/promote")
    await called(node, (await node.tokens("olga"))["access_token"], f"{USERS}/{ivan_id}/block")
    for user_id in (olga_id, ivan_id):
        assert (
            await node.client.delete(f"{USERS}/{user_id}", headers={"Authorization": f"Bearer {admin}"})
        ).ok
    for log in ("audit", "security"):
        await open_admin_view(page, log)
        sentence = "A deleted account blocked a deleted account"
        await expect(page.locator("[data-what=user-blocked]")).to_contain_text(sentence)
