"""Browser tests of the dialogs and notices that decide who keeps access, or sees a colleague."""

from deskraft.statemachine.delivery.notifications.model import Notifications
from deskraft.statemachine.limits import BURST_MS
from tests.api.identity_provider import Visitor, identity_provider
from tests.api.support.accounts import create_admin_alice, id_of, show_to
from tests.api.support.paths import SERVICE_ACCOUNTS, USERS
from tests.browser.assertions import expect
from tests.browser.owners import TUESDAY, booked, own_screen
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll


async def test_hidden_colleague_leaves_the_open_page_and_its_bell(node, open_page):
    alice, bob = await node.user("alice"), await node.user("bob")
    await show_to(node, bob, "everybody")
    assert (await node.put("/api/v1/me/colleagues", {"logins": ["bob"]}, alice)).ok
    await booked(node, bob, "A2", TUESDAY, 8, 2)
    node.replica.advance(BURST_MS / 1000 + 1)
    page = await own_screen(node, open_page, f"book?space=hq&date={TUESDAY}")
    places = page.locator(".book-company li"), page.locator("#bell-list li")
    for place in places:
        await expect(place).to_have_count(1)
    await show_to(node, bob, "nobody")
    for place in places:
        await expect(place).to_have_count(0)


async def test_block_dialog_names_the_secrets_and_the_bell_reports_them(node, open_page):
    await create_admin_alice(node)
    bob = await node.user("bob")
    bob_id = await id_of(node, bob)
    assert (await node.post(f"{USERS}/{bob_id}/promote", {}, await node.admin())).ok
    service = await (await node.post(SERVICE_ACCOUNTS, {"login": "sync", "role": "admin"}, bob)).json()
    for name, scope in ("HR", "admin:people"), ("Nightly", "admin:backup"):
        assert (
            await node.post(
                f"{SERVICE_ACCOUNTS}/{service['id']}/tokens", {"name": name, "scopes": [scope]}, bob
            )
        ).ok
    page = await own_screen(node, open_page, f"admin/people?id={bob_id}", device="phone")
    await page.get_by_role("button", name="Block", exact=True).click()
    box = page.get_by_role("dialog")
    await expect(box.locator("[data-secrets=end]")).to_have_text("sync: HR")
    await expect(box.locator("[data-secrets=stay]")).to_have_text("sync: Nightly")
    await assert_no_sideways_scroll(page)
    await box.get_by_role("button", name="Block", exact=True).click()
    await expect(page.locator("#bell-list li")).to_contain_text("Ended: 1. Still working: 1.")


async def test_approval_preselects_only_a_proved_members_account(node, open_page):
    await create_admin_alice(node)
    bob_id = await node.register("bob")
    settings = Notifications(bob_id, "bob@example.org", "en", (), 0, True, 0, 0, "1.0")
    node.replica.state.notifications.put_settings(settings)
    async with identity_provider(node) as idp:
        idp.claims |= {"email": "bob@example.org", "email_verified": True}
        assert await Visitor(node).log_in() == "sso-approval-needed"
        page = await own_screen(node, open_page, "admin/sso", device="phone")
        box = page.get_by_role("dialog")
        await page.get_by_role("button", name="Approve").click()
        await expect(box.locator("[name=account]")).to_have_count(2)
        await expect(box.locator("[name=account]:checked")).to_have_count(0)
        await box.get_by_label("Link to the existing account").check()
        await expect(box.locator("[name=login]")).to_have_value("bob")
        await assert_accessible(page)

        await idp.configure(trusted_domains=["example.org"])
        await page.reload()
        await page.get_by_role("button", name="Approve").click()
        await box.get_by_role("button", name="Approve").click()
        await expect(page.get_by_role("heading", name="Waiting for approval")).to_have_count(0)
        assert node.replica.state.sso.identities_of(bob_id)


async def test_adding_a_provider_with_a_taken_id_keeps_the_first(node, open_page):
    await create_admin_alice(node)
    async with identity_provider(node) as idp:
        page = await own_screen(node, open_page, "admin/sso")
        await page.get_by_role("button", name="Add a provider").click()
        box = page.get_by_role("dialog")
        for name, value in {"id": "corp", "name": "Other", "issuer": idp.issuer, "client_id": "x"}.items():
            await box.locator(f"[name={name}]").fill(value)
        await box.get_by_role("button", name="Save").click()
        await expect(box).to_contain_text("Another provider has this ID.")
        assert node.replica.state.sso.providers["corp"].name == "Corp"
