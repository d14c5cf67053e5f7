"""Browser tests of service accounts, signing key rotation and ending all sessions."""

from tests.api.conftest import Node
from tests.api.support.accounts import create_admin_alice, scoped_token
from tests.api.support.paths import ME
from tests.api.support.responses import get_items
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import own_screen
from tests.browser.pages import assert_accessible


async def test_admin_issues_service_account_token_and_rotates_signing_key(
    node: Node, open_page: OpenPage
) -> None:
    alice = await node.register("alice")
    assert (await node.post(f"/api/v1/admin/users/{alice}/promote", {}, await node.admin())).ok
    page = await own_screen(node, open_page, "admin/programs")
    box = page.get_by_role("dialog")
    await page.get_by_role("button", name="New service account").click()
    await box.locator("[name=login]").fill("lobby")
    await box.get_by_role("button", name="Save").click()
    await page.get_by_role("button", name="New token").click()
    await box.locator("[name=name]").fill("Display")
    await box.get_by_label("view bookings and desks").check()
    await box.get_by_label("Berlin").check()
    await box.get_by_role("button", name="Create").click()
    token = await box.locator("input.secret").input_value()
    await expect(box).to_have_count(1)
    await box.locator(".main").click()
    assert [(await node.get(f"/api/v1/spaces/{each}", token)).status for each in ("berlin", "hq")] == [
        200,
        403,
    ]
    await page.get_by_role("button", name="Rotate the key").click()
    await box.get_by_role("button", name="Rotate the key").click()
    await expect(page.locator("[data-status=signing]")).to_contain_text("EdDSA")
    await assert_accessible(page)
    await page.get_by_role("button", name="Remove").click()
    await box.get_by_role("button", name="Remove").click()
    await expect(page.locator("[data-token]")).to_have_count(0)
    assert (await node.get("/api/v1/me", token)).status == 401


async def test_admin_adds_a_bot_that_is_no_administrator(node: Node, open_page: OpenPage) -> None:
    alice = await create_admin_alice(node)
    page = await own_screen(node, open_page, "admin/programs")
    box = page.get_by_role("dialog")
    await page.get_by_role("button", name="New service account").click()
    await box.locator("[name=login]").fill("chatbot")
    await box.get_by_label("Administrator").check()
    await box.get_by_label("bot:").check()
    await box.get_by_role("button", name="Save").click()
    await expect(box).to_have_count(0)
    await expect(page.get_by_text("bot: as staff")).to_be_visible()
    (bot,) = await get_items(node, "/api/v1/admin/service-accounts", alice)
    assert (bot["role"], bot["as_deputy"]) == ("user", True)
    await expect(page.get_by_text("staff of no space")).to_be_visible()
    await page.get_by_role("link", name="Make staff").click()
    await page.get_by_role("button", name="Make staff").click()
    await box.get_by_label("Berlin").check()
    await box.locator(".main").click()
    await expect(box).to_have_count(0)
    await page.get_by_role("link", name="API access").click()
    await expect(page.get_by_text("bot: as staff")).to_be_visible()
    await expect(page.get_by_text("staff of no space")).to_have_count(0)


async def test_end_all_sessions_revokes_api_tokens_only_if_selected(node: Node, open_page: OpenPage) -> None:
    other = await create_admin_alice(node)
    program = await scoped_token(node, other, "admin:people")
    page = await own_screen(node, open_page, "admin/people")
    box = page.get_by_role("dialog")
    for tokens in (False, True):
        await page.get_by_role("button", name="End all sessions").click()
        await box.get_by_label("Also revoke all access tokens").set_checked(tokens)
        await box.get_by_role("button", name="End all sessions").click()
        await expect(box).to_have_count(0)
        assert [(await node.get(ME, each)).ok for each in (other, program)] == [False, not tokens]
