"""Tests that a first single sign-on reaches the imported account by each recipe, or waits, and never makes a second account."""

import pytest

from deskraft.statemachine.limits import BURST_MS
from tests.api.conftest import expect_problem
from tests.api.identity_provider import SSO, Visitor
from tests.api.support.responses import expect_ok
from tests.api.support.sso import ADA, provider_preset, run_test_login

pytestmark = pytest.mark.parametrize("request_seconds", [30.0], ids=[""])
WAITS, TRUSTED = "sso-approval-needed", {"trusted_domains": ["example.org"]}


@pytest.fixture
async def ada(node, idp):
    """Import Ada, whose login at the provider differs from her imported one."""
    body = {"what": "people", "csv": f"Login,Name,Email\nlovelace,Ada Lovelace,{ADA}\n"}
    await expect_ok(await node.post("/api/v1/admin/import", body, await node.admin()))
    idp.claims["name"] = "Ada"
    return node.replica.state.accounts.users_by_login["lovelace"]


async def applicants(node):
    return (await expect_ok(await node.get(SSO, await node.admin())))["applicants"]


async def approve(node, body):
    (waiting,) = await applicants(node)
    return await node.post(f"{SSO}/applicants/{waiting['id']}/approve", body, await node.admin())


@pytest.mark.parametrize(
    ("name", "token", "userinfo"),
    [
        ("entra", {"email": ADA, "xms_edov": True}, {"email": ADA}),
        ("google", {"email": ADA, "email_verified": True, "hd": "example.org"}, {}),
        ("okta", {"email": ADA}, {"email": ADA, "email_verified": True}),
        ("keycloak", {"email": ADA.title(), "email_verified": True}, {}),
        ("authentik", {"email": ADA, "email_verified": True}, {}),
    ],
)
async def test_recipe_opens_the_imported_account_once_the_domain_is_trusted(
    node, idp, ada, name, token, userinfo
):
    idp.claims, idp.userinfo, visitor = idp.claims | token, userinfo, Visitor(node)
    await idp.configure(**await provider_preset(node, name))
    report = await run_test_login(node)
    assert report["outcome"] == "waits" and "domain-not-trusted" in report["notes"]
    assert await visitor.log_in() == WAITS
    await idp.configure(**await provider_preset(node, name) | TRUSTED)
    assert (await run_test_login(node))["outcome"] == "logs-in"
    assert await visitor.log_in() == "ok" and (await visitor.me())["id"] == ada
    assert await applicants(node) == []


@pytest.mark.parametrize(
    "settings", [{}, TRUSTED, {"first_login": "create"}], ids=["plain", "trusted", "create"]
)
@pytest.mark.parametrize(
    ("token", "userinfo"),
    [
        ({"email": ADA, "email_verified": False}, {}),
        ({}, {"email": ADA}),
        ({"preferred_username": ADA}, {}),
        ({"preferred_username": ADA, "email": "ada.l@other.example", "email_verified": True}, {}),
    ],
    ids=["false", "userinfo", "principal name", "another mailbox"],
)
async def test_unverified_claim_waits_and_is_approved_into_the_imported_account(
    node, idp, ada, settings, token, userinfo
):
    idp.claims, idp.userinfo, visitor = idp.claims | token, userinfo, Visitor(node)
    await idp.configure(**settings)
    state = node.replica.state
    count = len(state.accounts.users)
    assert await visitor.log_in() == WAITS
    (waiting,) = await applicants(node)
    assert waiting["account"] == {"login": "lovelace", "display_name": "Ada Lovelace", "status": "unused"}
    assert waiting["preselected"] == ("link" if settings == TRUSTED else None)
    if not waiting["preselected"]:
        await expect_problem(await approve(node, {}), 422, "invalid-body")
    body = {} if waiting["preselected"] else {"login": "lovelace", "existing": True}
    assert (await approve(node, body)).status == 204
    assert await visitor.log_in() == "ok" and (await visitor.me())["id"] == ada
    assert len(state.accounts.users) == count and state.notifications.settings[ada].confirmed


async def test_approval_that_is_repeated_with_its_key_gets_the_same_answer(node, idp, ada):
    idp.claims |= {"email": ADA, "email_verified": True}
    await idp.configure()
    assert await Visitor(node).log_in() == WAITS
    (waiting,) = await applicants(node)
    path = f"{SSO}/applicants/{waiting['id']}/approve"
    admin = await node.admin()
    for key, status in ("first", 204), ("first", 204), ("second", 422):
        assert (await node.post(path, {}, admin, Idempotency_Key=key)).status == status


async def test_trial_says_that_a_trusted_domain_needs_the_providers_mark_too(node, idp, ada):
    await idp.configure(**TRUSTED)
    idp.claims["email"] = ADA
    report = await run_test_login(node)
    assert report["outcome"] == "waits" and "address-not-marked" in report["notes"]


@pytest.mark.parametrize(("action", "status"), [("block", "left"), ("promote", "in-use")])
async def test_leaver_and_administrator_wait_and_are_not_approved_in_one_step(node, idp, ada, action, status):
    await idp.configure(**TRUSTED)
    assert (await node.post(f"/api/v1/admin/users/{ada}/{action}", {}, await node.admin())).ok
    idp.claims |= {"email": ADA, "email_verified": True}
    assert await Visitor(node).log_in() == WAITS
    assert (await applicants(node))[0]["account"]["status"] == status
    await expect_problem(await approve(node, {}), 422, "invalid-body")
    await expect_problem(await approve(node, {"login": "new.ada"}), 422, "invalid-body")
    assert (await approve(node, {"login": "new.ada", "existing": False})).status == 204
    assert await Visitor(node).log_in() == "ok"


@pytest.mark.slow
async def test_administrators_get_one_email_and_one_inbox_item_for_several_applicants(node, idp, team):
    assert (await node.post(f"/api/v1/admin/users/{team.ids['bob']}/promote", {}, team.tokens["admin"])).ok
    await idp.configure(first_login="approve")
    for subjects, mails in (("a", "b", "a"), {"bob": 1}), (("a",), {}):
        for subject in subjects:
            idp.claims["sub"] = subject
            assert await Visitor(node).log_in() == WAITS
        await team.wait(BURST_MS // 1000)
        assert await team.mails() == mails
    assert "/#/admin/sso" in team.last["bob"].body("plain")
    (item,) = (await team.get("/api/v1/me/inbox", "bob"))["items"]
    assert (item["type"], item["data"]["waiting"]) == ("deskraft.user.applicants-waiting", 2)
    assert (await team.get("/api/v1/me/inbox"))["items"] == []


BOB = {"email": "bob@example.org", "email_verified": True, "preferred_username": "b.berg"}


@pytest.mark.slow
async def test_proved_member_is_preselected_and_linked_by_default(node, idp, team):
    await idp.configure(**TRUSTED)
    idp.claims, visitor = idp.claims | BOB, Visitor(node)
    assert await visitor.log_in() == WAITS
    (waiting,) = await applicants(node)
    assert (waiting["preselected"], waiting["account"]["login"]) == ("link", "bob")
    await expect_problem(await approve(node, {"login": "b.berg"}), 422, "invalid-body")
    assert (await approve(node, {})).status == 204
    assert await visitor.log_in() == "ok" and (await visitor.me())["id"] == team.ids["bob"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "claims", "actions"),
    [
        ({}, {}, []),
        (TRUSTED, {"email_verified": False}, []),
        (TRUSTED, {"email": "other@example.org", "preferred_username": "bob"}, []),
        (TRUSTED, {}, ["promote"]),
        (TRUSTED, {}, ["block"]),
        (TRUSTED, {}, ["block", "unblock"]),
    ],
    ids=["domain", "unverified", "login", "administrator", "blocked", "returned"],
)
async def test_account_that_is_found_without_proof_needs_a_choice(node, idp, team, settings, claims, actions):
    await idp.configure(**settings)
    for action in actions:
        assert (
            await node.post(f"/api/v1/admin/users/{team.ids['bob']}/{action}", {}, team.tokens["admin"])
        ).ok
    idp.claims |= BOB | claims
    assert await Visitor(node).log_in() == WAITS
    (waiting,) = await applicants(node)
    assert (waiting["preselected"], waiting["account"]["login"]) == (None, "bob")
    for body in {}, {"login": "b.berg"}:
        await expect_problem(await approve(node, body), 422, "invalid-body")
    assert (await approve(node, {"login": "bob", "existing": True})).status == 204
