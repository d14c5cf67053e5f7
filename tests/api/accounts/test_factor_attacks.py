"""Attempts to bypass the second factor with idempotency keys and old login tickets, and the operator's recovery code."""

import asyncio
import json
import logging
from pathlib import Path
from types import SimpleNamespace

import pytest
from click.testing import CliRunner
from yarl import URL

from deskraft.api.accounts.factors import operator_codes
from deskraft.api.app import SERVICES
from deskraft.console import main
from deskraft.node.config.keyring import Keyring
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import PASSWORD, SECRET_LINE, Node, expect_problem
from tests.api.examples import example_of
from tests.api.identity_provider import Visitor, identity_provider
from tests.api.support.accounts import create_admin_alice
from tests.api.support.paths import AUTH, ME, USERS
from tests.api.support.responses import expect_success
from tests.api.support.second_factors import (
    Authenticator,
    enrol_app,
    enrol_passkey,
    log_in_with_code,
    log_in_with_passkey,
    login_ticket,
    next_code,
    passkey_challenge,
)

pytestmark = pytest.mark.parametrize("request_seconds", [30.0], ids=[""])


async def test_leaked_idempotency_key_does_not_replay_passkey_login(node: Node) -> None:
    device, forger = await enrol_passkey(node, await node.user()), Authenticator()
    forger.user = device.user
    assert await log_in_with_passkey(node, device.get(await passkey_challenge(node))) == 200
    body = {"passkey": forger.get(await passkey_challenge(node))}
    keys = [each.key for each in node.replica.state.idempotency.outcomes.values()]
    assert {(await node.post(f"{AUTH}/factor", body, Idempotency_Key=key)).status for key in keys} == {422}


async def test_idempotent_login_retry_is_rejected_after_2fa_enrolment(node: Node) -> None:
    await node.register("alice")
    body = {"login": "alice", "password": PASSWORD}
    await enrol_app(
        node,
        (await expect_success(await node.post(f"{AUTH}/login", body, Idempotency_Key="1")))["access_token"],
    )
    await expect_problem(await node.post(f"{AUTH}/login", body, Idempotency_Key="1"), 403, "factor-needed")


async def test_passkey_login_retry_is_replayed_for_only_five_minutes(node: Node) -> None:
    device = await enrol_passkey(node, await node.user())
    body = {"passkey": device.get(await passkey_challenge(node))}
    for status in (200, 200, 403):
        assert (await node.post(f"{AUTH}/factor", body, Idempotency_Key="1")).status == status
        node.replica.advance(150)


@pytest.mark.parametrize("path", [f"{ME}/recovery-codes", f"{ME}/tokens", USERS + "/{}/reset-password"])
async def test_idempotent_retry_that_returns_secret_requires_recent_authentication(
    node: Node, path: str
) -> None:
    alice, path = (
        await enrol_app(node, await create_admin_alice(node)),
        path.format(await node.register("bob")),
    )
    body = {"name": "job", "scopes": ["admin:backup"]} if path.endswith("tokens") else {}
    first = await expect_success(await node.post(path, body, alice.token, Idempotency_Key="1"))
    node.replica.advance(300)
    await expect_problem(await node.post(path, body, alice.token, Idempotency_Key="1"), 403, "step-up-needed")
    assert (await node.post(f"{AUTH}/step-up", {"code": next_code(node, alice.secret)}, alice.token)).ok
    assert await expect_success(await node.post(path, body, alice.token, Idempotency_Key="1")) == first
    assert (await node.post(f"{AUTH}/logout", {}, alice.token)).ok
    assert (await node.post(path, body, alice.token, Idempotency_Key="1")).status == 401


async def test_expired_idempotency_key_cannot_regenerate_same_recovery_codes(node: Node) -> None:
    alice, state, path = await enrol_app(node, await node.user()), node.replica.state, f"{ME}/recovery-codes"
    assert (await node.post(path, {}, alice.token, Idempotency_Key="1")).ok
    # Simulate the idempotency key expiring after a day.
    state.idempotency.purge(list(state.accounts.factors))
    await expect_problem(await node.post(path, {}, alice.token, Idempotency_Key="1"), 422, "key-reused")


async def test_notification_settings_need_step_up_only_for_address_change(node: Node) -> None:
    alice, path = await enrol_app(node, await node.user()), f"{ME}/notifications"
    body = example_of("PUT", "/api/v1/me/notifications")
    await expect_success(await node.put(path, body, alice.token))
    node.replica.advance(300)
    await expect_success(await node.put(path, body | {"language": "ru"}, alice.token))
    for other in ("thief@example.org", None):
        await expect_problem(
            await node.put(path, body | {"address": other}, alice.token), 403, "step-up-needed"
        )


async def test_reporting_suspicious_activity_invalidates_login_awaiting_second_factor(node: Node) -> None:
    alice = await enrol_app(node, await node.user())
    body = {"ticket": await login_ticket(node), "code": next_code(node, alice.secret)}
    number = (await expect_success(await node.get(f"{ME}/security-log", alice.token)))["items"][0]["number"]
    assert (await node.post(f"{ME}/security-log/{number}/not-me", {}, alice.token)).ok
    await expect_problem(await node.post(f"{AUTH}/factor", body), 403, "ticket-ended")
    assert (await log_in_with_code(node, body["code"])).ok


@pytest.mark.slow
async def test_sso_login_awaiting_second_factor_fails_after_user_leaves_required_group(node: Node) -> None:
    async def ticket() -> str:
        return URL((await visitor.go(await visitor.begin())).removeprefix("/#")).query["ticket"]

    async with identity_provider(node) as idp:
        await idp.configure(required_group="staff")
        visitor, idp.claims["groups"] = Visitor(node), ["staff"]
        await visitor.log_in()
        ada = await enrol_app(node, (await visitor.me())["token"], "")
        body = {"ticket": await ticket(), "code": ada.recovery[0]}
        idp.claims["groups"] = []
        assert await visitor.log_in() == "sso-not-allowed"
        await expect_problem(await node.post(f"{AUTH}/factor", body), 403, "ticket-ended")
        idp.claims["groups"] = ["staff"]
        assert (await node.post(f"{AUTH}/factor", body | {"ticket": await ticket()})).ok


@pytest.mark.slow
async def test_malformed_factor_is_rejected_and_no_secret_is_logged(
    node: Node, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.DEBUG, "deskraft")
    alice = await enrol_app(node, await node.user())
    ticket, state = await login_ticket(node), node.replica.state
    assert (
        await node.post(f"{AUTH}/factor", {"ticket": ticket, "code": alice.recovery[0]}, Idempotency_Key="1")
    ).ok
    values = ("1e999", "9" * 400, '"\\ud800"', "[" * 900 + "]" * 900, "[" * 9000 + "]" * 9000)
    for field in (*(f'"passkey":{{"id":{each}}}' for each in values), '"code":"١٢٣٤٥٦"', '"code":"\\u0000"'):
        for key in "12":
            headers = {"Content-Type": "application/json", "Idempotency-Key": key}
            answer = await node.client.post(
                f"{AUTH}/factor", data=f'{{"ticket":"{ticket}",{field}}}', headers=headers
            )
            assert 400 <= answer.status < 500, field[:30]
    await node.client.app[SERVICES].failures.flush()
    written = f"{caplog.text} {node.replica.commands} {list(state.feed.after((0, 0), len(state.feed)))}"
    assert not any(each in written for each in (alice.secret, ticket, *alice.recovery))
    assert (await node.delete(f"{USERS}/{next(iter(state.accounts.factors))}", await node.admin())).ok
    await expect_problem(await node.post(f"{AUTH}/factor/options", {"ticket": ticket}), 403, "ticket-ended")
    assert differences(state) == []


@pytest.mark.slow
async def test_recovery_code_issued_by_cluster_operator_logs_admin_in_only_once(
    node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    await enrol_app(node, await create_admin_alice(node))
    node.replica.advance(3600)
    now_ms, secret, file = node.replica.now_ms(), Keyring([SECRET_LINE]), tmp_path / "secret"
    for wrong in (
        operator_codes.make(Keyring([SECRET_LINE + "x"]), "alice", now_ms),
        operator_codes.make(secret, "admin", now_ms),
        *(
            operator_codes.make(secret, "alice", now_ms + sign * (operator_codes.VALID_MS + 1))
            for sign in (1, -1)
        ),
    ):
        await expect_problem(await log_in_with_code(node, wrong), 422, "wrong-factor")
    monkeypatch.setattr("deskraft.offline.recovery_code.time", SimpleNamespace(time=lambda: now_ms / 1000))
    words = ["cluster", "recovery-code", "Alice", "--secret-file", str(file), "--json"]
    assert "it is missing" in CliRunner().invoke(main, words).output
    file.touch(0o600)
    file.write_text(SECRET_LINE)
    code = json.loads(CliRunner().invoke(main, words).stdout)["code"]
    await expect_problem(await node.post(f"{AUTH}/factor", {"code": code}), 422, "wrong-factor")
    token = (await expect_success(await log_in_with_code(node, code)))["access_token"]
    await expect_problem(await log_in_with_code(node, code), 422, "wrong-factor")
    assert ("factor-accepted", "operator-code") in {
        (each.what, each.detail) for each in node.replica.state.security.records.values()
    }
    (lost,) = (await expect_success(await node.get(f"{ME}/factors", token)))["items"]
    assert (await node.delete(f"{ME}/factors/{lost['id']}", token)).ok
    await enrol_app(node, token)
    await expect_problem(await log_in_with_code(node, code), 422, "wrong-factor")


async def test_operator_recovery_code_is_rejected_for_non_admin(node: Node) -> None:
    await enrol_app(node, await node.user())
    code = operator_codes.make(Keyring([SECRET_LINE]), "alice", node.replica.now_ms() + 1)
    await expect_problem(await log_in_with_code(node, code), 422, "wrong-factor")


@pytest.mark.slow
async def test_cli_sso_login_prompts_for_second_factor(
    node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    loop, visitor = asyncio.get_running_loop(), Visitor(node)
    environment = {"DESKRAFT_SERVER": str(visitor.origin), "XDG_CONFIG_HOME": str(tmp_path)}

    async def browse(url: str) -> None:
        while url:
            url = (await visitor.request("GET", url)).headers.get("Location", "")

    monkeypatch.setattr("deskraft.client._node_selection.NodeSelection.learn", lambda *_, **__: None)
    monkeypatch.setattr("webbrowser.open", lambda url: asyncio.run_coroutine_threadsafe(browse(url), loop))
    async with identity_provider(node):
        await visitor.log_in()
        ada = await enrol_app(node, (await visitor.me())["token"], "")
        for typed, response in (
            ("", "DESKRAFT_CODE"),
            ("x", "not accepted"),
            (next_code(node, ada.secret), "Logged in as ada"),
        ):
            result = await asyncio.to_thread(CliRunner().invoke, main, ["login", "--sso"], typed, environment)
            assert response in result.output
    assert len(node.replica.state.sso.sessions) == 2
