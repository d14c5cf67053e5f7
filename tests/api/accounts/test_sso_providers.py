"""Tests for provider presets and for the admin's test login.

Local servers imitate the documented responses of Entra ID, Google, Okta, Keycloak and authentik.
"""

import asyncio

import pytest
from msgspec.structs import replace

from deskraft.api.accounts.sso.claims import claims_of
from deskraft.client._async_client import Client
from deskraft.node.config.oidc import take_providers
from deskraft.statemachine.accounts.registration.model import RegistrationRule
from tests.api.conftest import PASSWORD, bootstrap_cluster, expect_problem, serving
from tests.api.identity_provider import CLIENT_SECRET, SSO, Visitor, identity_provider
from tests.api.support.sso import ADA, begin_test_login, provider_preset, run_test_login

pytestmark = pytest.mark.parametrize("request_seconds", [30.0], ids=[""])

OVERAGE = {"_claim_names": {"groups": "src1"}, "_claim_sources": {"src1": {"endpoint": "unused"}}}


@pytest.fixture
def by_domain(node, monkeypatch):
    """Restrict automatic account creation to users with a verified address at example.org."""
    rule = RegistrationRule("domain", ("example.org",))
    monkeypatch.setattr(type(node.replica.state.registration), "rule", rule)


@pytest.mark.usefixtures("by_domain")
@pytest.mark.parametrize(
    ("name", "settings", "token", "userinfo", "is_verified"),
    [
        ("okta", {}, {}, {"email": ADA, "email_verified": True}, True),
        ("okta", {}, {}, {"email": ADA, "email_verified": False}, False),
        ("okta", {}, {}, {"email_verified": True}, False),
        ("entra", {}, {"xms_edov": True}, {"email": ADA}, True),
        ("entra", {}, {"xms_edov": "1"}, {"email": ADA}, True),
        ("entra", {}, {"xms_edov": "0"}, {"email": ADA}, False),
        ("entra", {}, {}, {"email": ADA}, False),
        ("google", {}, {"email_verified": True, "hd": "example.org"}, {}, True),
        ("google", {}, {"email_verified": False, "hd": "example.org"}, {}, False),
        ("google", {"trusted_domains": ["example.org"]}, {"email_verified": True}, {}, False),
        ("keycloak", {}, {"email_verified": True}, {}, True),
        ("authentik", {"trusted_domains": ["@Example.org"]}, {"email_verified": False}, {}, True),
        ("authentik", {"trusted_domains": ["ample.org"]}, {"email_verified": False}, {}, False),
    ],
)
async def test_account_is_created_only_if_provider_verifies_address(
    node, idp, name, settings, token, userinfo, is_verified
):
    await idp.configure(**await provider_preset(node, name) | settings)
    idp.claims |= {"email": ADA, "name": "Ada", **token}
    idp.userinfo = userinfo
    report = await run_test_login(node)
    assert (report["outcome"], report["account"]["address"]) == (
        ("gets-account", ADA) if is_verified else ("waits", None)
    )
    assert ("no-verified-address" in report["notes"]) != is_verified
    assert await Visitor(node).log_in() == ("ok" if is_verified else "sso-approval-needed")


def test_google_issuer_requires_hd_claim_for_non_gmail_address(request_seconds):
    (seed,) = take_providers("oidc", [{"id": "g", "issuer": "https://accounts.google.com", "client_id": "c"}])

    def address(provider=seed.provider, **token):
        return claims_of(provider, {"sub": "1", "email": ADA, "email_verified": True} | token, {}).address

    assert (address(), address(hd="example.org"), address(email="a@gmail.com")) == ("", ADA, "a@gmail.com")
    assert address(replace(seed.provider, issuer="https://id.example.org")) == ADA


def test_cluster_yml_accepts_provider_preset(request_seconds):
    given = {"id": "c", "issuer": "https://a.example", "client_id": "c", "trusted_domains": ["Example.org"]}
    ((it, _),) = take_providers("oidc", [given | {"preset": "google", "groups_claim": "teams"}])
    assert (it.name, it.verified_claim, it.groups_claim) == ("Google", "hd", "teams")
    assert it.trusted_domains == ("example.org",)


async def test_userinfo_is_fetched_for_display_name_only_at_first_login(node, idp):
    idp.claims |= {"email": ADA, "email_verified": True}
    idp.userinfo, visitor = {"name": "Ada Lovelace"}, Visitor(node)
    assert [await visitor.log_in(), await visitor.log_in()] == ["ok", "ok"]
    assert (await visitor.me())["display_name"] == "Ada Lovelace"
    assert idp.asked.count("/userinfo_endpoint") == 1


async def test_userinfo_failure_blocks_login_only_if_groups_are_needed(node, idp):
    idp.claims |= {"email": ADA}
    idp.statuses["/userinfo_endpoint"] = 503
    assert "userinfo-failed" in (await run_test_login(node))["notes"]
    assert await Visitor(node).log_in() == "ok"
    await idp.configure(admin_group="root")
    assert await Visitor(node).log_in() == "provider-unavailable"


@pytest.mark.slow
@pytest.mark.parametrize("mark", [OVERAGE, {"hasgroups": True}])
async def test_sso_login_fails_and_keeps_role_if_provider_omits_oversized_group_list(node, idp, mark):
    await idp.configure(admin_group="root", required_group="staff")
    idp.claims["groups"], visitor = ["root", "staff"], Visitor(node)
    assert await visitor.log_in() == "ok"
    idp.claims |= {"groups": None, **mark}
    before = node.replica.applied_index
    assert await Visitor(node).log_in() == "sso-groups-unavailable"
    assert node.replica.applied_index == before
    assert (await visitor.me())["role"] == "admin"
    report = await run_test_login(node)
    assert report["outcome"] == "fails" and "too many groups" in report["error"]
    assert report["id_token"].items() >= mark.items()

    await idp.configure()  # In this configuration, no setting depends on groups.
    assert await Visitor(node).log_in() == "ok"
    # The provider omits an oversized groups claim but never the roles claim, so a missing roles claim means no roles.
    await idp.configure(groups_claim="roles", admin_group="root")
    assert (await visitor.log_in(), (await visitor.me())["role"]) == ("ok", "user")


@pytest.mark.slow
async def test_sso_dry_run_login_predicts_role_groups_and_rejections(node, idp):
    admin, visitor = await node.admin(), Visitor(node)
    assert (await node.post("/api/v1/admin/groups", {"id": "dev", "name": "Dev"}, admin)).ok
    await idp.configure(admin_group="root", required_group="staff", groups={"dev": "R&D"})
    await node.register("taken")
    for claims, outcome, code in (
        ({}, "lacks-group", "sso-not-allowed"),
        ({"groups": ["staff"], "preferred_username": "taken"}, "waits-login-taken", "sso-approval-needed"),
        ({"groups": ["staff", "root", "R&D"], "preferred_username": "ada"}, "gets-account", "ok"),
        ({"groups": []}, "lacks-group", "sso-not-allowed"),
        ({"groups": "staff", "preferred_username": "renamed"}, "logs-in", "ok"),
    ):
        idp.claims |= claims
        report = await run_test_login(node)
        assert (report["outcome"], await visitor.log_in()) == (outcome, code)
        assert ("no-groups-claim" in report["notes"]) == (not claims)
        if code == "ok":
            me, account = await visitor.me(), report["account"]
            assert (account["login"], account["role"]) == (me["login"], me["role"])
            assert len(account["groups"]) == len(me["groups"])
    assert (await node.post(f"/api/v1/admin/users/{me['id']}/block", {}, admin)).ok
    assert (await run_test_login(node))["outcome"] == "blocked"


async def test_sso_dry_run_login_reports_reason_for_failure(node, idp):
    await idp.configure(client_secret="wrong")
    assert "status 400 invalid_grant" in (await run_test_login(node))["error"]
    idp.refusal = {"error": "invalid_scope", "error_description": "No scope\ngroups."}
    assert (await run_test_login(node))[
        "error"
    ] == "the provider returned an error: invalid_scope No scope groups."
    idp.trouble = "down"
    node.replica.advance(601)  # Let the cached discovery document expire.
    assert "status 503" in (await run_test_login(node))["error"]


async def test_sso_dry_run_login_result_is_visible_only_to_initiating_admin(node, idp):
    admin, other_id = await node.admin(), await node.register("bob")
    other = (await (await node.post("/api/v1/auth/login", {"login": "bob", "password": PASSWORD})).json())[
        "access_token"
    ]
    body = await begin_test_login(node, admin)
    await expect_problem(await node.post(f"{SSO}/providers/corp/test", {}, other), 403, "forbidden")
    await expect_problem(await node.post(f"{SSO}/test-result", body, other), 403, "forbidden")
    assert (await node.post(f"/api/v1/admin/users/{other_id}/promote", {}, admin)).ok
    await expect_problem(await node.post(f"{SSO}/test-result", body, other), 403, "sso-test-ended")
    as_log_in = await node.post("/api/v1/auth/oidc/token", body | {"verifier": "v" * 43})
    await expect_problem(as_log_in, 403, "sso-failed")


async def test_client_saves_provider_preset_and_runs_test_login(node, idp):
    async def browse(url):
        visitor = Visitor(node)
        await visitor.request("GET", await visitor.go(await visitor.begin(url)))

    visits = []
    alice = await node.register("alice")
    assert (await node.post(f"/api/v1/admin/users/{alice}/promote", {}, await node.admin())).ok
    async with Client(str(node.client.make_url("")), attempt_seconds=30) as client:
        await client.login("alice", PASSWORD)
        saved = await client.put_provider(
            "corp", "C", idp.issuer, "desks", **await client.sso_preset("entra")
        )
        assert (saved.verified_claim, saved.warning) == ("xms_edov", None)
        # Omit the preset fields, as an older client would.
        kept = await client.put_provider("corp", "C", idp.issuer, "desks")
        assert kept.verified_claim == "xms_edov"
        report = await client.test_provider(
            "corp", lambda url: visits.append(asyncio.create_task(browse(url)))
        )
        await asyncio.gather(*visits, return_exceptions=True)
    assert (report.outcome, report.id_token["sub"]) == ("gets-account", "s-ada")


async def test_wrong_issuer_is_rejected_and_unreachable_issuer_gives_warning(node):
    admin = await node.admin()
    async with identity_provider(node, "") as idp:

        async def save():
            body = {"name": "C", "issuer": idp.issuer, "client_id": "desks", "client_secret": CLIENT_SECRET}
            answer = await node.put(f"{SSO}/providers/corp", body, admin)
            return answer.status, await answer.json()

        for issuer, hint in (
            (idp.issuer + "/", idp.issuer + "/"),
            (idp.issuer + "/{tenantid}/v2.0", "tenant's ID"),
        ):
            idp.metadata = {"issuer": issuer}
            status, problem = await save()
            assert (status, problem["errors"][0]["pointer"]) == (422, "/issuer") and hint in problem["detail"]
        idp.statuses["/.well-known/openid-configuration"] = 404
        assert (await save())[0] == 422 and not node.replica.state.sso.providers
        for code, warning in (
            (503, "could not be checked"),
            (403, "could not be checked"),
            (404, "is wrong"),
        ):
            idp.statuses["/.well-known/openid-configuration"] = code
            status, saved = await save()
            assert status == 200 and warning in saved["warning"]


@pytest.mark.system
@pytest.mark.parametrize("seconds", [pytest.param(0.8), pytest.param(4.0, marks=pytest.mark.nightly)])
async def test_sso_login_may_exceed_normal_request_timeout(replica, request_seconds, seconds):
    await bootstrap_cluster(replica)
    async with serving(replica, request_seconds) as patient, identity_provider(patient) as idp:
        idp.delays = {"/token_endpoint": seconds, "/userinfo_endpoint": seconds}
        async with serving(replica, 1.5) as node:
            assert await Visitor(node).log_in() == "ok"


async def test_adding_a_provider_with_a_taken_id_is_refused_but_a_retry_is_not(node, idp):
    await idp.configure()
    admin, providers = await node.admin(), node.replica.state.sso.providers
    before = providers["corp"]
    body = {"name": "Other", "issuer": before.issuer, "client_id": "other", "is_new": True}
    await expect_problem(await node.put(f"{SSO}/providers/corp", body, admin), 409, "provider-id-taken")
    assert providers["corp"] == before
    for key, status in ("first", 200), ("first", 200), ("second", 409):
        assert (await node.put(f"{SSO}/providers/other", body, admin, Idempotency_Key=key)).status == status
