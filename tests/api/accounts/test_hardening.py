"""Tests for logging out all users, for SSO freshness and initiation checks, and for `authentication` in cluster.yml."""

import asyncio
import hashlib
from dataclasses import replace
from pathlib import Path

import jwt
import pyotp
import pytest
from click.testing import CliRunner
from yarl import URL

from deskraft.api.accounts.sso.logout import LOGOUT_EVENT
from deskraft.api.app import SERVICES
from deskraft.console import main
from deskraft.node.config.authentication import is_breached, take_authentication
from deskraft.node.config.yaml_source import ConfigValueError
from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.api.identity_provider import OIDC, Visitor, identity_provider
from tests.api.support.accounts import create_admin_alice, scoped_token
from tests.api.support.paths import AUTH, FACTOR_POLICY, ME
from tests.api.support.responses import expect_success
from tests.api.support.second_factors import enrol_app, log_in_with_code, login_ticket, next_code

END_ALL, START = "/api/v1/admin/end-sessions", f"{OIDC}/corp/start"


@pytest.fixture
def request_seconds() -> float:
    return 30.0


def configure(node: Node, **settings: bool) -> None:
    services = node.client.app[SERVICES]
    web = replace(services.config.web, authentication=take_authentication("authentication", settings, Path()))
    services.config = replace(services.config, web=web)


def hashes(*passwords: str) -> list[str]:
    return sorted(hashlib.sha1(each.encode(), usedforsecurity=False).hexdigest() for each in passwords)


@pytest.mark.parametrize("tokens", [False, True])
async def test_end_sessions_logs_out_all_users_but_the_caller(node: Node, tokens: bool) -> None:
    alice, admin, browser = await node.user(), await node.admin(), Visitor(node)
    program = await scoped_token(node, admin, "admin:people", "admin:cluster")
    await browser.by_password("alice")
    await expect_problem(await node.post(END_ALL, {}, alice), 403, "forbidden")
    await expect_problem(await node.post(END_ALL, {}, program), 403, "not-in-scope")
    assert (await node.post(END_ALL, {"tokens": tokens}, admin)).status == 204
    assert [(await node.get(ME, each)).ok for each in (alice, admin, program)] == [False, True, not tokens]
    assert not await browser.me()
    assert "all-sessions-ended" in await (await node.get("/api/v1/admin/security-log", admin)).text()


async def test_cli_logout_all_ends_sessions_and_optionally_tokens(
    node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    environment = {
        "DESKRAFT_SERVER": str(node.client.make_url("")),
        "XDG_CONFIG_HOME": str(tmp_path),
        "DESKRAFT_PASSWORD": PASSWORD,
    }
    # The test cluster's member addresses are fake, so disable the client's node discovery.
    monkeypatch.setattr("deskraft.client._node_selection.NodeSelection.learn", lambda *_, **__: None)
    other = await create_admin_alice(node)
    program = await scoped_token(node, other, "admin:people")
    for words, typed, status, alive in (
        ("login alice", "", 0, [True, True]),
        ("user logout-all --tokens", "n", 1, [True, True]),
        ("user logout-all", "y", 0, [False, True]),
        ("user logout-all --tokens --yes", "", 0, [False, False]),
    ):
        result = await asyncio.to_thread(CliRunner().invoke, main, words.split(), typed, environment)
        assert result.exit_code == status, result.output
        assert [(await node.get(ME, each)).ok for each in (other, program)] == alive, words


async def test_ending_sessions_needs_step_up_when_mfa_is_required_of_all(node: Node) -> None:
    alice = await enrol_app(node, await create_admin_alice(node))
    assert (await node.put(FACTOR_POLICY, {"required_of": "everybody"}, alice.token)).ok
    node.replica.advance(300)
    change = {"old_password": PASSWORD, "new_password": "violet anchor pumpkin 7"}
    await expect_problem(await node.post(f"{ME}/password", change, alice.token), 403, "step-up-needed")
    await expect_problem(await node.delete(f"{ME}/sessions/1", alice.token), 403, "step-up-needed")
    await expect_problem(await node.post(f"{AUTH}/logout-everywhere", {}, alice.token), 403, "step-up-needed")
    assert (await node.post(f"{AUTH}/step-up", {"code": next_code(node, alice.secret)}, alice.token)).ok
    assert (await node.post(f"{AUTH}/logout-everywhere", {}, alice.token)).ok


async def test_strict_reauthentication_setting_requires_fresh_login(node: Node) -> None:
    alice = await enrol_app(node, await node.user())
    configure(node, strict_step_up=True)
    node.replica.advance(300)
    code = next_code(node, alice.secret)
    await expect_problem(
        await node.post(f"{AUTH}/step-up", {"code": code}, alice.token), 403, "fresh-login-needed"
    )
    new = (await expect_success(await log_in_with_code(node, code)))["access_token"]
    assert [(await node.post(f"{ME}/recovery-codes", {}, each)).status for each in (alice.token, new)] == [
        403,
        200,
    ]


@pytest.mark.parametrize("strict", [False, True])
async def test_strict_reauthentication_ends_previous_browser_session(node: Node, strict: bool) -> None:
    alice, browser, tokens = await enrol_app(node, await node.user()), Visitor(node), []
    configure(node, strict_step_up=strict)
    for right in (True, True, False):
        body = {
            "ticket": await login_ticket(node),
            "code": next_code(node, alice.secret) if right else "wrong",
        }
        assert (await browser.request("POST", f"{AUTH}/browser/factor", json=body)).ok == right
        tokens.append((await browser.me())["token"])
    assert [(await node.get(ME, each)).ok for each in (*tokens, alice.token)] == [
        not strict,
        True,
        True,
        True,
    ]


async def test_strict_totp_accepts_only_current_time_step(node: Node) -> None:
    alice = await enrol_app(node, await node.user())
    configure(node, strict_totp=True)
    node.replica.advance(90)
    step, app = node.replica.now_ms() // 30_000, pyotp.HOTP(alice.secret)
    assert [(await log_in_with_code(node, app.at(step + off))).status for off in (-1, 1, 0)] == [
        422,
        422,
        200,
    ]


@pytest.mark.slow
async def test_old_sso_auth_time_does_not_count_as_fresh_login(node: Node) -> None:
    async with identity_provider(node) as idp:
        visitor, now = Visitor(node), node.replica.now_ms() // 1000

        async def add_factor() -> int:
            return (
                await node.post(f"{ME}/factor-setup", {"kind": "totp"}, (await visitor.me())["token"])
            ).status

        idp.claims["auth_time"] = now - 3600
        assert (await visitor.log_in(), await add_factor()) == ("ok", 403)
        asked = URL(await visitor.go(f"{START}?fresh=1")).query
        assert (asked["prompt"], asked["max_age"]) == ("login", "60")
        for at in (now - 3600, now + 3600, "now", now):
            idp.claims["auth_time"] = at
            assert await visitor.finish(await visitor.begin(f"{START}?fresh=1")) == (
                "ok" if at == now else "sso-failed"
            )
        assert await add_factor() == 200


async def test_strict_sso_requires_recent_auth_time(node: Node) -> None:
    async with identity_provider(node) as idp:
        visitor, now = Visitor(node), node.replica.now_ms() // 1000
        assert "max_age" not in await visitor.go(START)
        configure(node, strict_sso=True)
        assert "max_age=86400" in await visitor.go(START)
        for at, result in ((None, "sso-failed"), (now - 90_000, "sso-failed"), (now - 3600, "ok")):
            idp.claims["auth_time"] = at
            assert await visitor.log_in() == result


@pytest.mark.parametrize("strict", [False, True])
async def test_backchannel_logout_checks_token_typ_header(node: Node, strict: bool) -> None:
    configure(node, strict_sso=strict)
    taken = {
        "logout+jwt": True,
        "application/Logout+JWT": True,
        "JWT": not strict,
        None: not strict,
        "at+jwt": False,
    }
    async with identity_provider(node) as idp:
        claims = jwt.decode(
            idp.token(sub="s-ada", jti="1", events={LOGOUT_EVENT: {}}), options={"verify_signature": False}
        )
        for kind, is_taken in taken.items():
            form = {"logout_token": jwt.encode(claims, idp.key, "ES256", headers={"typ": kind})}
            answer = await node.client.post(f"{OIDC}/corp/backchannel-logout", data=form)
            assert answer.status == (200 if is_taken else 400), kind


async def test_cross_site_sso_start_requires_confirmation(node: Node) -> None:
    async with identity_provider(node) as idp:
        visitor = Visitor(node)
        assert "confirm=1" in await visitor.go(f"{START}?retry=1")
        idp.trouble = "down"
        assert await visitor.finish(START) == "provider-unavailable"
        idp.trouble = ""
        assert (await visitor.go(f"{START}?retry=1")).startswith(idp.issuer)
        member = next(iter(node.client.app[SERVICES].config.nodes.values()))
        for site, referrer, starts in (
            ("none", "", True),
            ("same-origin", "", True),
            ("cross-site", f"http://{member.api}/", True),
            ("cross-site", "https://evil.example/", False),
            ("same-site", "", False),
        ):
            headers = {"Sec-Fetch-Site": site, "Referer": referrer}
            answer = await node.client.get(f"{START}?moved=1", headers=headers, allow_redirects=False)
            assert answer.headers["Location"].startswith(idp.issuer if starts else "/#/sso?confirm=1"), (
                headers
            )
            assert bool(answer.cookies) == starts


async def test_sso_retry_after_forged_failure_still_requires_user_confirmation(node: Node) -> None:
    async with identity_provider(node):
        visitor = Visitor(node)
        assert await visitor.finish(f"{START}?link=forged") == "sso-failed"
        callback = await visitor.begin(f"{START}?port=4000&challenge={'a' * 43}")
        assert "error=sso-failed" in await visitor.go(callback.update_query(error="access_denied"))
        assert "confirm=1" in await visitor.go(f"{START}?retry=1")


async def test_breached_password_is_rejected_and_missing_breach_list_fails_closed(
    node: Node, tmp_path: Path
) -> None:
    alice, leaked, path = await node.user(), "violet anchor pumpkin 7", tmp_path / "list"
    path.write_text("\n".join(hashes(leaked)))
    node.client.app[SERVICES].passwords.breached = path
    for answer in (
        await node.post(f"{AUTH}/register", {"login": "bob", "password": leaked}),
        await node.post(f"{ME}/password", {"old_password": PASSWORD, "new_password": leaked}, alice),
    ):
        assert "breach" in (await expect_problem(answer, 422, "weak-password"))["detail"]
    await expect_success(await node.post(f"{AUTH}/register", {"login": "bob", "password": PASSWORD}))
    path.unlink()
    await expect_problem(
        await node.post(f"{AUTH}/register", {"login": "eve", "password": leaked}), 503, "unavailable"
    )
    assert await node.tokens("alice")


@pytest.mark.parametrize("ending", ["\n", ":{}\r\n"])
def test_breach_lookup_matches_exactly_the_listed_passwords(tmp_path: Path, ending: str) -> None:
    lines = hashes(*map(str, range(200)))
    (tmp_path / "list").write_text("".join(each + ending.format(at**3) for at, each in enumerate(lines)))
    path = take_authentication("authentication", {"breached_passwords": "list"}, tmp_path).breached_passwords
    assert path is not None
    assert [each for each in range(900) if is_breached(path, str(each))] == list(range(200))


@pytest.mark.parametrize("text", ["", "hunter2\n", "\n".join(hashes("a", "b")[::-1])])
def test_malformed_breach_list_is_config_error(tmp_path: Path, text: str) -> None:
    (tmp_path / "list").write_text(text)
    with pytest.raises(ConfigValueError):
        take_authentication("authentication", {"breached_passwords": "list"}, tmp_path)
