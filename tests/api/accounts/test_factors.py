"""Two-factor authentication: authenticator apps, recovery codes, the policy, step-up authentication, and bypass attempts that must fail."""

import asyncio
import base64
import re
from pathlib import Path

import pyotp
import pytest
from click.testing import CliRunner
from yarl import URL

from deskraft.api.accounts.factors import codes
from deskraft.api.app import API_ROUTES, SERVICES
from deskraft.api.auth.key_upkeep import maintain_keys
from deskraft.client._async_client import Client
from deskraft.console import main
from deskraft.node.config.derived_secrets import hash_of
from deskraft.node.config.keyring import Keyring
from deskraft.statemachine.accounts.password_recovery.model import PendingReset
from tests.api.conftest import PASSWORD, SECRET_LINE, Node, expect_problem
from tests.api.identity_provider import Visitor, identity_provider
from tests.api.support.accounts import create_admin_alice, scoped_token
from tests.api.support.paths import AUTH, FACTOR_POLICY, ME, USERS
from tests.api.support.responses import expect_success
from tests.api.support.second_factors import enrol_app, log_in_with_code, login_ticket, next_code

pytestmark = pytest.mark.parametrize("request_seconds", [30.0], ids=[""])


def test_totp_codes_match_rfc_6238_test_vector(request_seconds: float) -> None:
    steps = [
        codes.step_of(b"12345678901234567890", "081 804", (1111111109 + off) * 1000)
        for off in (-60, -30, 0, 30, 60)
    ]
    assert steps == [None, 0x23523EC, 0x23523EC, 0x23523EC, None]


async def test_2fa_code_is_single_use_but_retry_with_idempotency_key_gets_same_response(node: Node) -> None:
    alice = await enrol_app(node, await node.user())
    await expect_problem(
        await log_in_with_code(node, pyotp.HOTP(alice.secret).at(node.replica.now_ms() // 30_000)),
        422,
        "wrong-factor",
    )
    for code in (next_code(node, alice.secret), alice.recovery[0].upper()):
        body = {"ticket": await login_ticket(node), "code": code}
        first, again = [
            await expect_success(await node.post(f"{AUTH}/factor", body, Idempotency_Key=code))
            for _ in range(2)
        ]
        assert first == again
        await expect_problem(
            await node.post(f"{AUTH}/factor", body | {"code": "x"}, Idempotency_Key=code), 422, "key-reused"
        )
        await expect_problem(await log_in_with_code(node, code), 422, "wrong-factor")
    renewed = (await expect_success(await node.post(f"{ME}/recovery-codes", {}, alice.token)))[
        "recovery_codes"
    ]
    assert [(await log_in_with_code(node, each)).status for each in (alice.recovery[1], renewed[1])] == [
        422,
        200,
    ]
    await node.client.app[SERVICES].failures.flush()
    recorded = {
        each["what"]
        for each in (await expect_success(await node.get(f"{ME}/security-log", alice.token)))["items"]
    }
    assert recorded >= {
        "factor-added",
        "factor-accepted",
        "factor-refused",
        "recovery-code-used",
        "recovery-codes-renewed",
    }
    assert "log-in-failed" not in recorded


async def test_repeated_wrong_2fa_codes_are_throttled_without_raft_log_entry(node: Node) -> None:
    alice = await enrol_app(node, await node.user())
    spent = {"ticket": await login_ticket(node), "code": next_code(node, alice.secret)}
    assert [(await node.post(f"{AUTH}/factor", spent)).status for _ in range(6)] == [200] + [422] * 5
    index = node.replica.applied_index
    answer = await node.post(f"{AUTH}/factor", spent)
    assert (answer.status, answer.headers["Retry-After"], node.replica.applied_index) == (429, "30", index)
    assert (await log_in_with_code(node, alice.recovery[0])).ok


async def test_stolen_session_cannot_enrol_factor_and_is_revoked_on_enrolment(node: Node) -> None:
    token, stolen, browser = await node.user(), await node.tokens("alice"), Visitor(node)
    await browser.by_password("alice")
    thief = stolen["access_token"]
    program = await scoped_token(node, thief, "bookings:read")
    await expect_problem(
        await node.post(f"{ME}/factor-setup", {"kind": "totp"}, thief), 403, "wrong-password"
    )
    setup = await expect_success(
        await node.post(f"{ME}/factor-setup", {"kind": "totp", "password": PASSWORD}, token)
    )
    body = {"ticket": setup["ticket"], "name": "x", "code": next_code(node, setup["secret"])}
    await expect_problem(await node.post(f"{ME}/factors", body, thief), 403, "ticket-ended")
    await expect_problem(await node.post(f"{ME}/factors", body | {"code": "ж"}, token), 422, "wrong-factor")
    await enrol_app(node, token)
    assert [
        (await node.get(ME, each)).status for each in (thief, program, await login_ticket(node), token)
    ] == [
        401,
        401,
        401,
        200,
    ]
    assert (await node.post(f"{AUTH}/refresh", {"refresh_token": stolen["refresh_token"]})).status == 401
    answer = await browser.request("POST", f"{AUTH}/browser", json={"login": "alice", "password": PASSWORD})
    assert (answer.status, await browser.me()) == (403, {})


async def test_password_reset_invalidates_half_finished_logins_but_keeps_second_factor(node: Node) -> None:
    alice = await enrol_app(node, await node.user())
    (user_id,) = node.replica.state.accounts.factors
    body = {"ticket": await login_ticket(node), "code": alice.recovery[0]}
    node.replica.state.accounts.put_reset(
        PendingReset(user_id, "r", hash_of("mailed"), node.replica.now_ms(), "")
    )
    assert (
        await node.post(f"{AUTH}/reset/confirm", {"code": "mailed", "new_password": "plum kettle orbit"})
    ).ok
    await expect_problem(await node.post(f"{AUTH}/factor", body), 401, "credentials-changed")
    await login_ticket(node, "plum kettle orbit")
    reset = await expect_success(await node.post(f"{USERS}/{user_id}/reset-password", {}, await node.admin()))
    body["ticket"] = await login_ticket(node, reset["one_time_password"])
    node.replica.advance(300)
    await expect_problem(await node.post(f"{AUTH}/factor", body), 403, "ticket-ended")
    assert (await node.post(f"{USERS}/{user_id}/reset-factors", {}, await node.admin())).ok
    await node.tokens("alice", reset["one_time_password"])


async def test_sso_login_also_requires_second_factor(node: Node) -> None:
    async with identity_provider(node):
        first, second = Visitor(node), Visitor(node)
        await first.log_in()
        ada = await enrol_app(node, (await first.me())["token"], "")
        ticket = URL((await second.go(await second.begin())).removeprefix("/#")).query["ticket"]
        assert await second.me() == {}
        body = {"ticket": ticket, "code": ada.recovery[0]}
        await expect_problem(await node.post(f"{AUTH}/browser/factor", body), 403, "foreign-page")
        assert (await second.request("POST", f"{AUTH}/browser/factor", json=body)).ok
        assert ((await second.me())["login"], len(node.replica.state.sso.sessions)) == ("ada", 2)
        await expect_problem(
            await node.post(f"{AUTH}/factor", body | {"code": ada.recovery[1]}), 403, "sso-failed"
        )


@pytest.mark.slow
async def test_2fa_requirement_applies_by_role_and_still_allows_enrolment(node: Node) -> None:
    alice, clerk, bob = await create_admin_alice(node), await node.user("clerk"), await node.user("bob")
    assert (
        await node.post(
            f"{USERS}/{(await expect_success(await node.get(ME, clerk)))['id']}/staff",
            {"staff_of": ["hq"]},
            alice,
        )
    ).ok
    await expect_problem(
        await node.put(FACTOR_POLICY, {"required_of": "admins"}, alice), 403, "factor-setup-needed"
    )
    await enrol_app(node, alice)
    tokens = [await node.admin(), clerk, bob, await scoped_token(node, bob, "bookings:read")]
    for who, refused in {"admins": 1, "nobody": 0, "staff": 2, "everybody": 4}.items():
        assert (await node.put(FACTOR_POLICY, {"required_of": who}, alice)).ok
        assert [(await node.get("/history", each)).status for each in tokens] == [403] * refused + [200] * (
            4 - refused
        )
    bob = (await node.tokens("bob"))["access_token"]
    wish = {"seat": "A1", "date": "2026-12-01", "time": "10:00"}
    await expect_problem(await node.post("/book", wish, bob), 403, "factor-setup-needed")
    await enrol_app(node, bob)
    assert (await node.post("/book", wish, bob)).ok
    (factor,) = (await expect_success(await node.get(f"{ME}/factors", bob)))["items"]
    await expect_problem(await node.delete(f"{ME}/factors/{factor['id']}", bob), 409, "last-factor")


async def test_service_account_works_under_2fa_policy_but_cannot_make_admins(node: Node) -> None:
    alice, path = (
        (await enrol_app(node, await create_admin_alice(node))).token,
        "/api/v1/admin/service-accounts",
    )
    assert (await node.put(FACTOR_POLICY, {"required_of": "everybody"}, alice)).ok
    service = await expect_success(await node.post(path, {"login": "robot", "role": "admin"}, alice))
    made = await expect_success(
        await node.post(f"{path}/{service['id']}/tokens", {"name": "job", "scopes": ["admin:people"]}, alice)
    )
    bob = f"{USERS}/{await node.register('bob')}"
    await expect_problem(await node.post(f"{bob}/promote", {}, made["token"]), 403, "step-up-needed")
    assert (await node.get(bob, made["token"])).ok and (await node.post(f"{bob}/block", {}, made["token"])).ok


@pytest.fixture
async def issuer(node: Node):
    async with identity_provider(node, "") as idp:
        yield idp.issuer


@pytest.mark.slow
async def test_every_sensitive_route_requires_reauthentication(node: Node, issuer: str) -> None:
    alice, bob = await enrol_app(node, await create_admin_alice(node)), await node.register("bob")
    program = await scoped_token(node, alice.token, "admin:people", "admin:reports")
    setup = await expect_success(await node.post(f"{ME}/factor-setup", {"kind": "totp"}, alice.token))
    node.replica.advance(300)
    bodies = {
        "NewFactorBody": {"ticket": setup["ticket"], "name": "x", "code": next_code(node, setup["secret"])},
        "SettingsBody": {"backups": None},
        "HoldingsBody": {"to": "alice"},
        "ProviderBody": {"name": "x", "issuer": issuer, "client_id": "x"},
    }
    calls = {f"{call.method} {call.path}": call for call in API_ROUTES if call.step_up}
    assert len(calls) >= 40
    answers = {}
    for name, call in calls.items():
        path = re.sub(r"\{\w+\}", "n2", call.path.replace("{user_id}", bob))
        body = (
            {"role": "admin"}
            if path.endswith("/invitations")
            else call.body and bodies.get(call.body.__name__, call.example or {})
        )
        query = {each.name: each.schema["enum"][0] for each in call.query if each.required}
        answer = await node.client.request(
            call.method, path, params=query, json=body, headers={"Authorization": f"Bearer {alice.token}"}
        )
        answers[name] = await answer.text()
    assert {name: text for name, text in answers.items() if "step-up-needed" not in text} == {}
    assert (await node.post(f"{AUTH}/step-up", {"code": next_code(node, alice.secret)}, alice.token)).ok
    assert [
        (await node.post(f"{USERS}/{bob}/promote", {}, each)).status for each in (program, alice.token)
    ] == [403, 204]
    assert [
        (await node.get("/api/v1/admin/audit/export", each)).status for each in (program, alice.token)
    ] == [200, 200]


async def test_2fa_secrets_are_never_in_plaintext_and_are_erased_with_user(node: Node) -> None:
    alice = await enrol_app(node, await node.user())
    exported = await expect_success(await node.get(f"{ME}/export", alice.token))
    assert [(each["kind"], each["name"]) for each in exported["factors"]] == [("totp", "Phone")]
    (own,) = node.replica.state.accounts.factors.values()
    assert base64.b32decode(alice.secret) not in own.factors[0].seed
    assert not any(each in f"{exported} {own}" for each in (alice.secret, *alice.recovery))
    assert (
        await node.client.delete(
            ME, json={"password": PASSWORD}, headers={"Authorization": f"Bearer {alice.token}"}
        )
    ).ok
    assert not node.replica.state.accounts.factors


async def test_second_factors_still_work_after_cluster_secret_rotation(node: Node) -> None:
    alice, services, line = (
        await enrol_app(node, await node.user()),
        node.client.app[SERVICES],
        SECRET_LINE + ", and another",
    )
    services.secret = Keyring([line, SECRET_LINE])
    await maintain_keys(services)
    services.secret = Keyring([line])
    assert [
        (await log_in_with_code(node, each)).status
        for each in (next_code(node, alice.secret), alice.recovery[0])
    ] == [200, 200]


@pytest.mark.slow
async def test_client_prompts_once_when_concurrent_requests_need_reauthentication(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("deskraft.client._node_selection.NodeSelection.learn", lambda *_, **__: None)
    alice = await enrol_app(node, await create_admin_alice(node))
    async with Client(str(node.client.make_url("")), ask_code=alice.recovery.pop) as client:
        await client.login("alice", PASSWORD)
        node.replica.advance(300)
        ends = await asyncio.gather(
            *(client.stream_backup(client.servers[0], len) for _ in range(2)), return_exceptions=True
        )
    # Both calls passed the step-up. One may still get "overloaded", because a node serves one backup at a time.
    assert all(isinstance(each, int) or each.code == "overloaded" for each in ends), ends
    assert len(alice.recovery) == 8


@pytest.mark.slow
async def test_cli_manages_second_factors(
    node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    environment = {
        "DESKRAFT_SERVER": str(node.client.make_url("")),
        "XDG_CONFIG_HOME": str(tmp_path),
        "DESKRAFT_PASSWORD": PASSWORD,
    }
    # Disable node discovery, because the fake cluster's other members do not exist.
    monkeypatch.setattr("deskraft.client._node_selection.NodeSelection.learn", lambda *_, **__: None)
    monkeypatch.setattr(
        "deskraft.api.accounts.factors.manage.secrets",
        type("Fixed", (), {"token_bytes": bytes, "token_hex": str}),
    )
    secret = codes.secret_text(bytes(codes.SEED_BYTES))

    async def run(words: str, typed: str = "", status: int = 0, **more: str) -> str:
        result = await asyncio.to_thread(CliRunner().invoke, main, words.split(), typed, environment | more)
        assert result.exit_code == status, (result.output, result.exception)
        return result.output

    await create_admin_alice(node)
    await run("login alice")
    assert secret in await run("factor add Phone", next_code(node, secret))
    assert "DESKRAFT_CODE" in await run("login alice", status=2)
    await run("login alice", "wrong", 1)
    await run("login alice", DESKRAFT_CODE=next_code(node, secret))
    recovery = (await run("factor codes")).split()[0]
    node.replica.advance(300)
    await run("factor policy admins", status=2)
    assert "admins" in await run("factor policy admins", recovery)
    assert "left: 9" in await run("factor list")
    await run("factor reset admin")
    await run("factor policy nobody")
    await run("factor keep 16")
    await run("factor remove 16")
    await run("login alice")
