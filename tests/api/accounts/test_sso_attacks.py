"""Tests for attacks on single sign-on. No attack may result in a session."""

import asyncio
import hmac
import json
from collections.abc import AsyncIterator
from typing import Any

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from jwt.algorithms import ECAlgorithm
from jwt.utils import base64url_encode
from yarl import URL

from deskraft.api.accounts.sso.logout import LOGOUT_EVENT
from deskraft.api.accounts.sso.relying_party import RelyingParty
from deskraft.api.app import SERVICES
from deskraft.api.auth.tickets import s256
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import Node, expect_problem
from tests.api.identity_provider import CLIENT_SECRET, LINKS, OIDC, SSO, Idp, Visitor, identity_provider
from tests.api.support.accounts import create_token

pytestmark = pytest.mark.parametrize("request_seconds", [30.0], ids=[""])


@pytest.fixture
async def idp(node: Node) -> AsyncIterator[Idp]:
    async with identity_provider(node) as made:
        yield made
    assert differences(node.replica.state) == []


async def assert_fails(node: Node, visitor: Visitor, url: str | URL, problem: str = "sso-failed") -> None:
    before = node.replica.applied_index
    assert await visitor.finish(url) == problem
    assert not await visitor.me()
    assert node.replica.applied_index == before


async def test_id_token_with_invalid_claims_is_rejected(node: Node, idp: Idp) -> None:
    now, honest, visitor = node.replica.now_ms() // 1000, idp.claims, Visitor(node)
    lies: dict[str, list[Any]] = {
        "iss": ["https://evil.example", idp.issuer + "/", None],
        "aud": ["other", "desks-2", ["desks", "other"], [], None],
        "azp": ["other"],
        "exp": [now - 61, "never", None],
        "nbf": [now + 120],
        "iat": [now + 120, now - 3600, None],
        "nonce": ["other", None],
        "sub": ["", None, 7, "x" * 600, "a\nb"],
    }
    for name, values in lies.items():
        for value in values:
            idp.claims = honest | {name: value}
            await assert_fails(node, visitor, await visitor.begin())
    idp.claims = honest | {"aud": ["desks", "other"], "azp": "desks"}
    assert await visitor.log_in() == "ok"


@pytest.mark.parametrize("how", ["none", "public key", "client secret", "own key", "garbage"])
async def test_id_token_with_forged_signature_is_rejected(node: Node, idp: Idp, how: str) -> None:
    def forge(claims: dict[str, Any]) -> str:
        if how == "own key":
            key = ec.generate_private_key(ec.SECP256R1())
            return jwt.encode(
                claims, key, "ES256", {"jwk": ECAlgorithm.to_jwk(key.public_key(), as_dict=True)}
            )
        header = {"alg": {"none": "none", "garbage": ["ES256"]}.get(how, "HS256")}
        text = b".".join(base64url_encode(json.dumps(each).encode()) for each in (header, claims))
        public = idp.key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
        mac = hmac.digest(public if how == "public key" else CLIENT_SECRET.encode(), text, "sha256")
        return (text + b"." + (b"" if how == "none" else base64url_encode(mac))).decode()

    idp.sign, visitor = forge, Visitor(node)
    await assert_fails(node, visitor, await visitor.begin())


async def test_provider_mix_up_attack_is_rejected(node: Node, idp: Idp) -> None:
    """A malicious provider redirects the browser to the honest provider, in order to obtain the honest provider's code."""
    async with identity_provider(node, "evil") as evil:
        for provider, with_iss in (("corp", True), ("evil", True), ("evil", False)):
            visitor = Visitor(node)
            request = await visitor.go(f"{OIDC}/evil/start")
            back = URL(await visitor.go(request.replace(evil.issuer, idp.issuer)))
            back = back.with_path(f"{OIDC}/{provider}/callback", keep_query=True)
            await assert_fails(node, visitor, back if with_iss else back.without_query_params("iss"))
        assert "/token_endpoint" not in evil.asked + idp.asked


@pytest.mark.parametrize("checks_pkce", [True, False])
async def test_injected_authorization_code_is_rejected(node: Node, idp: Idp, checks_pkce: bool) -> None:
    idp.checks_pkce, thief = checks_pkce, Visitor(node)
    stolen = (await Visitor(node).begin()).query["code"]
    await assert_fails(node, thief, (await thief.begin()).update_query(code=stolen))


async def test_callback_is_bound_to_browser_and_expires_after_ten_minutes(node: Node, idp: Idp) -> None:
    victim, planted = Visitor(node), await Visitor(node).begin()
    await assert_fails(node, victim, planted)
    own = await victim.begin()
    await assert_fails(node, victim, planted)
    await assert_fails(node, victim, own.update_query(state="other"))
    assert await victim.finish(own) == "ok"
    late = Visitor(node)
    back = await late.begin()
    node.replica.advance(601)
    await assert_fails(node, late, back)


async def test_replayed_callback_is_rejected(node: Node, idp: Idp) -> None:
    """The replay fails even with the original cookie and a provider that accepts a code twice, whether concurrent or later."""
    first, second, third = Visitor(node), Visitor(node), Visitor(node)
    back = await first.begin()
    second.cookies, third.cookies = dict(first.cookies), dict(first.cookies)
    assert sorted(await asyncio.gather(first.finish(back), second.finish(back))) == ["ok", "sso-failed"]
    await assert_fails(node, third, back)


@pytest.mark.slow
async def test_sso_start_allows_no_open_redirect(node: Node, idp: Idp) -> None:
    for wanted in ("https://evil.example", "//evil.example", "/evil.example", "\\evil.example", "#/mine"):
        visitor = Visitor(node)
        back = await visitor.begin(
            str(URL(f"{OIDC}/corp/start").with_query(next=wanted, redirect_uri=wanted))
        )
        assert await visitor.go(back) == ("/#/mine" if wanted == "#/mine" else "/#/book")
    for query in (f"port=8080@evil.example&challenge={s256('')}", "port=8080", "next=%23/%0d%0aX:1"):
        await expect_problem(await node.get(f"{OIDC}/corp/start?{query}"), 422, "invalid-parameter")


@pytest.mark.parametrize("verified", [False, True])
async def test_matching_email_or_username_claim_does_not_take_over_account(
    node: Node, idp: Idp, verified: bool
) -> None:
    owner, thief = Visitor(node), Visitor(node)
    idp.claims |= {"email": "ada@example.org", "email_verified": True}
    assert await owner.log_in() == "ok"
    idp.claims |= {"sub": "thief", "email_verified": verified}
    for login in ("ada", "ADMIN"):
        idp.claims["preferred_username"] = login
        assert await thief.log_in() == "sso-approval-needed"
        assert not await thief.me()
    idp.claims["preferred_username"] = "eve"
    assert await thief.log_in() == "sso-approval-needed"
    assert not await thief.me()
    assert list(node.replica.state.notifications.settings) == [(await owner.me())["id"]]


async def test_subject_is_scoped_to_its_issuer(node: Node, idp: Idp) -> None:
    assert await Visitor(node).log_in() == "ok"
    async with identity_provider(node, "evil") as evil:
        thief = Visitor(node)
        assert await thief.finish(await thief.begin(f"{OIDC}/evil/start")) == "sso-approval-needed"
    moved = {"name": "Corp", "issuer": evil.issuer, "client_id": "desks"}
    await expect_problem(
        await node.put(f"{SSO}/providers/corp", moved, await node.admin()), 409, "issuer-changed"
    )


async def test_malicious_discovery_or_userinfo_response_is_rejected(node: Node, idp: Idp) -> None:
    visitor = Visitor(node)
    for lie in (
        {"issuer": "https://evil.example"},
        {"token_endpoint": f"http://[::ffff:127.0.0.1]:{URL(idp.issuer).port}/token"},
        {"authorization_endpoint": "javascript:1"},
        {"padding": "x" * 300_000},
    ):
        idp.metadata = lie
        await assert_fails(node, visitor, f"{OIDC}/corp/start")
    idp.metadata, idp.userinfo = {}, {"sub": "somebody else"}
    await assert_fails(node, visitor, await visitor.begin())


@pytest.mark.parametrize("trouble", ["slow", "down", "<html>"])
async def test_provider_outage_fails_sso_but_not_password_login(node: Node, idp: Idp, trouble: str) -> None:
    visitor = Visitor(node)
    back = await visitor.begin()
    idp.trouble = trouble
    if trouble == "slow":
        node.client.app[SERVICES].features[RelyingParty].seconds = 0.05
    await assert_fails(node, visitor, back, "sso-failed" if trouble == "<html>" else "provider-unavailable")
    await node.user()


async def test_linking_requires_password_and_same_browser_session(node: Node, idp: Idp) -> None:
    token, eve = await node.user("eve"), Visitor(node)
    for password in ("", "a guess"):
        await expect_problem(
            await node.post(f"{LINKS}/corp", {"password": password}, token), 403, "wrong-password"
        )
    await eve.by_password("eve")
    path = await eve.link_path(node)
    await assert_fails(node, Visitor(node), path)
    back = await eve.begin(path)
    assert (await node.post("/api/v1/auth/logout-everywhere", {}, token)).ok
    await assert_fails(node, eve, back, "unauthenticated")


async def test_cli_login_code_requires_pkce_verifier_and_is_single_use(node: Node, idp: Idp) -> None:
    visitor, verifier, path = Visitor(node), "v" * 43, f"{OIDC}/token"
    back = URL(
        await visitor.go(await visitor.begin(f"{OIDC}/corp/start?port=5000&challenge={s256(verifier)}"))
    )
    assert (back.host, back.port, await visitor.me()) == ("127.0.0.1", 5000, {})
    body = {"code": back.query["code"], "verifier": verifier}
    for wrong in ({"verifier": "w" * 43}, {"code": "я"}, {"code": body["code"][4:]}):
        await expect_problem(await node.post(path, body | wrong), 403, "sso-failed")
    first = await (await node.post(path, body, Idempotency_Key="k")).json()
    assert (await (await node.post(path, body, Idempotency_Key="k")).json())["access_token"] == first[
        "access_token"
    ]
    await expect_problem(await node.post(path, body), 403, "sso-failed")


async def test_forged_logout_requests_end_no_session_and_commit_nothing(node: Node, idp: Idp) -> None:
    visitor = Visitor(node)
    await visitor.log_in()
    before = node.replica.applied_index
    idp.asked.clear()
    good = {"sub": "s-ada", "jti": "1", "events": {LOGOUT_EVENT: {}}}
    lies: list[dict[str, Any]] = [
        {"events": None},
        {"nonce": "n"},
        {"aud": "other"},
        {"sub": None},
        {"jti": None},
    ]
    tokens = ["", *(idp.token(**good | lie) for lie in lies)]
    idp.sign = lambda claims: jwt.encode(claims, ec.generate_private_key(ec.SECP256R1()), "ES256")
    for token in (*tokens, idp.token(**good)):
        answer = await node.client.post(f"{OIDC}/corp/backchannel-logout", data={"logout_token": token})
        await expect_problem(answer, 400, "bad-request")
    for query in ("", "sid=guess", "sid=sid-1&iss=https://evil.example"):
        assert (await node.get(f"{OIDC}/corp/frontchannel-logout?{query}")).status == 200
    await Visitor(node).go(f"{OIDC}/corp/start")
    assert await visitor.me()
    assert (node.replica.applied_index, idp.asked) == (before, [])


async def test_sso_settings_reject_non_admins_and_api_tokens(node: Node, idp: Idp) -> None:
    program = (await create_token(node, await node.admin(), "admin:cluster", "admin:people"))["token"]
    for token, code in ((await node.user(), "forbidden"), (program, "not-in-scope")):
        for answer in (
            await node.get(SSO, token),
            await node.put(
                f"{SSO}/providers/x", {"name": "x", "issuer": idp.issuer, "client_id": "x"}, token
            ),
            await node.delete(f"{SSO}/providers/corp", token),
            await node.delete(f"{SSO}/providers/corp/users/x", token),
            await node.put(f"{SSO}/break-glass", {"logins": []}, token),
            await node.post(f"{SSO}/applicants/x/approve", {"login": "admin", "existing": True}, token),
            await node.delete(f"{SSO}/applicants/x", token),
        ):
            await expect_problem(answer, 403, code)
