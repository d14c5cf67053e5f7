"""Tests for single sign-on: accounts, roles, logout, break-glass access and encrypted client secrets."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner
from cryptography.hazmat.primitives.asymmetric import ec
from yarl import URL

from deskraft.api.accounts.sso.logout import LOGOUT_EVENT
from deskraft.api.accounts.sso.upkeep import reseal
from deskraft.api.app import SERVICES
from deskraft.console import main
from deskraft.node.config.keyring import Keyring
from deskraft.node.errors import StorageError
from deskraft.node.replica import UnavailableError
from deskraft.node.storage import backup
from deskraft.node.storage.backup_key import RecoveryKey
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import CONFIG, PASSWORD, SECRET_LINE, Node, expect_problem
from tests.api.identity_provider import CLIENT_SECRET, LINKS, OIDC, SSO, Idp, Visitor, identity_provider
from tests.api.support.accounts import create_token

pytestmark = pytest.mark.parametrize("request_seconds", [30.0], ids=[""])


@pytest.fixture
async def idp(node: Node) -> AsyncIterator[Idp]:
    async with identity_provider(node) as made:
        yield made
    assert differences(node.replica.state) == []


async def linked(node: Node) -> Visitor:
    """Register Alice with a password, link her account to the identity provider, and return her browser session."""
    await node.register("alice")
    visitor = Visitor(node)
    await visitor.by_password("alice")
    assert await visitor.finish(await visitor.begin(await visitor.link_path(node))) == "ok"
    return visitor


async def test_sso_account_is_created_at_first_login_and_can_be_erased(node: Node, idp: Idp) -> None:
    idp.userinfo, visitor = {"email": "ada@example.org", "email_verified": True}, Visitor(node)
    assert await visitor.log_in() == "ok"
    ada = await visitor.me()
    exported = await (await node.get("/api/v1/me/export", ada["token"])).json()
    assert (ada["login"], exported["identities"][0]["subject"], exported["notifications"]["address"]) == (
        "ada",
        "s-ada",
        "ada@example.org",
    )
    assert (await node.post("/api/v1/auth/reset", {"login": "ada"})).status == 202
    assert not node.replica.state.accounts.resets
    await expect_problem(await node.delete(f"{LINKS}/corp", ada["token"]), 403, "forbidden")

    async def erase() -> Any:
        headers = {"Authorization": f"Bearer {(await visitor.me())['token']}"}
        return await node.client.delete("/api/v1/me", json={"password": ""}, headers=headers)

    node.replica.advance(301)
    await expect_problem(await erase(), 403, "fresh-login-needed")
    idp.key = ec.generate_private_key(ec.SECP256R1())  # Simulate a signing key rotation at the provider.
    assert await visitor.log_in() == "ok"
    assert (await visitor.me())["id"] == ada["id"]
    assert (await erase()).status == 204
    assert not node.replica.state.sso.identities and not node.replica.state.sso.sessions


@pytest.mark.slow
async def test_first_sso_login_needs_approval_when_registration_is_closed(node: Node, idp: Idp) -> None:
    alice, admin, visitor = await node.register("alice"), await node.admin(), Visitor(node)
    assert (await node.patch("/api/v1/admin/settings", {"registration": "closed"}, admin)).ok
    assert [await visitor.log_in(), await visitor.log_in()] == ["sso-approval-needed"] * 2
    (waiting,) = (await (await node.get(SSO, admin)).json())["applicants"]
    path = f"{SSO}/applicants/{waiting['id']}/approve"
    await expect_problem(await node.post(path, {"login": "alice"}, admin), 409, "login-taken")
    assert (await node.post(path, {"login": "alice", "existing": True}, admin)).ok
    assert (await visitor.log_in(), (await visitor.me())["id"]) == ("ok", alice)
    assert (await node.post(f"/api/v1/admin/users/{alice}/block", {}, admin)).ok
    assert await visitor.log_in() == "user-blocked"
    await idp.configure(first_login="create", client_secret=None)
    idp.claims["sub"] = "another"
    assert await visitor.log_in() == "ok"


@pytest.mark.slow
async def test_role_groups_and_deactivation_follow_groups_claim(node: Node, idp: Idp) -> None:
    visitor = await linked(node)
    assert (await node.post("/api/v1/admin/groups", {"id": "dev", "name": "Dev"}, await node.admin())).ok
    await idp.configure(
        groups_claim="realm.roles", admin_group="root", required_group="staff", groups={"dev": "R&D"}
    )
    for roles, expected in ((["staff", "root", "R&D"], ("admin", 1)), ("staff", ("user", 0))):
        idp.claims["realm"] = {"roles": roles}
        assert await visitor.log_in() == "ok"
        me = await visitor.me()
        assert (me["role"], len(me["groups"])) == expected
    token = (await create_token(node, me["token"], "bookings:read"))["token"]
    idp.claims["realm"] = {"roles": "former staff"}
    assert await Visitor(node).log_in() == "sso-not-allowed"
    assert not await visitor.me() and (await node.get("/api/v1/me", token)).status == 401
    await expect_problem(
        await node.post("/api/v1/auth/login", {"login": "alice", "password": PASSWORD}),
        403,
        "sso-not-allowed",
    )
    idp.claims["realm"] = {"roles": ["staff"]}
    assert await visitor.log_in() == "ok"
    await node.tokens("alice")
    assert (await node.get("/api/v1/events?limit=100", await node.admin())).ok


async def test_activity_does_not_extend_sso_session_beyond_session_hours(node: Node, idp: Idp) -> None:
    idp.metadata = {"token_endpoint_auth_methods_supported": ["client_secret_post"]}
    await idp.configure(session_hours=48)
    visitor = Visitor(node)
    await visitor.log_in()
    for lives in (True, False):
        node.replica.advance(25 * 3600)
        assert bool(await visitor.me()) == lives


@pytest.mark.slow
@pytest.mark.parametrize("how", ["front", "sid", "sub"])
async def test_front_and_back_channel_logout_end_sso_sessions(node: Node, idp: Idp, how: str) -> None:
    by_password, one, other = await linked(node), Visitor(node), Visitor(node)
    await one.log_in()
    form = {"logout_token": idp.token(jti="1", events={LOGOUT_EVENT: {}}, **{how: idp.claims.get(how)})}
    idp.claims["sid"] = "sid-2"
    await other.log_in()
    for again in (False, True):
        if how == "front":
            answer = await node.get(f"{OIDC}/corp/frontchannel-logout?iss={idp.issuer}&sid=sid-1")
        else:
            answer = await node.client.post(f"{OIDC}/corp/backchannel-logout", data=form)
        assert (answer.status, answer.headers["Cache-Control"]) == (200, "no-store")
        assert [bool(await each.me()) for each in (one, other, by_password)] == [again, how != "sub", True]
        await one.log_in()


@pytest.mark.slow
@pytest.mark.parametrize("how", ["unlink", "reset", "remove"])
async def test_removing_identity_link_ends_its_sessions(node: Node, idp: Idp, how: str) -> None:
    visitor, admin = await linked(node), await node.admin()
    assert await visitor.finish(await visitor.begin(await visitor.link_path(node))) == "identity-taken"
    await visitor.log_in()
    me = await visitor.me()
    if how == "reset":
        assert (await node.post(f"/api/v1/admin/users/{me['id']}/reset-password", {}, admin)).ok
    else:
        path, token = (f"{LINKS}/corp", me["token"]) if how == "unlink" else (f"{SSO}/providers/corp", admin)
        assert (await node.delete(path, token)).ok
    assert not await visitor.me() and not node.replica.state.sso.identities


@pytest.mark.slow
async def test_sso_only_mode_disables_passwords_but_prevents_admin_lockout(node: Node, idp: Idp) -> None:
    alice, admin, path = await (await linked(node)).me(), await node.admin(), f"{SSO}/break-glass"
    await idp.configure(admin_group="root")
    await expect_problem(await node.put(path, {"logins": ["alice"]}, admin), 409, "last-way-in")
    assert (await node.put(path, {"logins": ["admin"]}, admin)).ok
    for call, login, code in (
        ("login", "alice", "passwords-off"),
        ("register", "bob", "registration-closed"),
    ):
        await expect_problem(
            await node.post(f"/api/v1/auth/{call}", {"login": login, "password": PASSWORD}), 403, code
        )
    await expect_problem(await node.delete(f"{LINKS}/corp", alice["token"]), 409, "last-way-in")
    await expect_problem(await node.delete(f"{SSO}/providers/corp", admin), 409, "last-way-in")
    alice_path = f"/api/v1/admin/users/{alice['id']}"
    assert (await node.post(f"{alice_path}/promote", {}, admin)).ok
    assert (await node.put(path, {"logins": ["alice"]}, admin)).ok
    for act in ("demote", "block"):
        await expect_problem(await node.post(f"{alice_path}/{act}", {}, admin), 409, "last-administrator")
    # Alice is not in the provider's admin group, but keeps her role as the break-glass admin.
    assert await Visitor(node).log_in() == "ok"
    assert (await node.put(path, {"logins": []}, (await node.tokens("alice"))["access_token"])).ok
    await node.user("bob")


async def test_sso_flow_first_redirects_to_public_url(node: Node, idp: Idp) -> None:
    services, public = node.client.app[SERVICES], "https://desks.example.org"
    services.config = replace(CONFIG, web=replace(CONFIG.web, public_url=public))
    moved = await Visitor(node).go(f"{OIDC}/corp/start")
    assert moved.startswith(public)
    answer = await Visitor(node).request("GET", moved.removeprefix(public))
    assert URL(answer.headers["Location"]).query["redirect_uri"] == f"{public}{OIDC}/corp/callback"
    cookie = answer.headers["Set-Cookie"]
    assert cookie.startswith("__Host-") and cookie.endswith("HttpOnly; SameSite=Lax; Secure")


async def test_sso_callback_without_raft_leader_redirects_with_unavailable_error(
    node: Node, idp: Idp
) -> None:
    visitor = Visitor(node)
    back = await visitor.begin()
    node.replica.failure = UnavailableError("no leader")
    assert await visitor.go(back) == "/#/sso?problem=unavailable&provider=corp"


@pytest.mark.slow
async def test_client_secret_survives_secret_rotation_and_restore(
    node: Node, idp: Idp, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    services, key, new = node.client.app[SERVICES], RecoveryKey.generate(), "n" * 40
    for lines in ([SECRET_LINE, new], [new, SECRET_LINE], [new]):
        services.secret = Keyring(lines, [key.backup_key])
        await reseal(services)
        assert await Visitor(node).log_in() == "ok"
    before = node.replica.applied_index
    await reseal(services)
    assert node.replica.applied_index == before
    assert (
        CLIENT_SECRET
        not in repr(node.replica.commands) + await (await node.get(SSO, await node.admin())).text()
    )
    file, config = tmp_path / "backup", replace(CONFIG, data_dir=tmp_path, secret_file=tmp_path / "secret")
    file.write_bytes(b"".join(backup.chunks(*node.replica.backup(), [key.backup_key])))
    with pytest.raises(StorageError, match="deskraft init"):
        backup.restore_cluster(file, config, key)
    services.secret = Keyring.create(config.secret_file)
    assert await Visitor(node).log_in() == "sso-failed"
    assert (await (await node.get(SSO, await node.admin())).json())["providers"][0]["secret"] == "lost"
    read = backup.read(file, key)
    # Make the restore use this state object, so that the test can continue with the restored state.
    monkeypatch.setattr(backup, "read", lambda *_: read)
    backup.restore_cluster(file, config, key)
    node.replica.state.sso.put_provider(read[1].sso.providers["corp"])
    assert await Visitor(node).log_in() == "ok"


@pytest.mark.slow
async def test_cli_sso_login_and_admin_commands(
    node: Node, idp: Idp, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    loop, visitor = asyncio.get_running_loop(), Visitor(node)
    environment = {
        "DESKRAFT_SERVER": str(visitor.origin),
        "XDG_CONFIG_HOME": str(tmp_path),
        "SECRET": CLIENT_SECRET,
    }
    # The test cluster's member addresses are fake, so disable the client's node discovery.
    monkeypatch.setattr("deskraft.client._node_selection.NodeSelection.learn", lambda *_, **__: None)

    async def browse(url: str) -> None:
        while url:
            url = (await visitor.request("GET", url)).headers.get("Location", "")
            idp.trouble = ""

    async def run(words: str, status: int = 0) -> str:
        result = await asyncio.to_thread(CliRunner().invoke, main, words.split(), env=environment)
        assert result.exit_code == status, (result.output, result.exception)
        return result.output

    monkeypatch.setattr("webbrowser.open", lambda url: asyncio.run_coroutine_threadsafe(browse(url), loop))
    monkeypatch.setattr("deskraft.client.sso.RETRY_SECONDS", (0.0,))
    await idp.configure(admin_group="root")
    idp.claims["groups"] = ["root"]
    # The provider fails only the first request; the CLI then restarts the flow automatically.
    idp.trouble = "down"
    assert "Logged in as ada" in await run("login --sso")
    assert "s-ada" in await run("sso links")
    assert "/corp/callback" in await run("sso set corp --first-login approve --secret-env SECRET")
    assert node.replica.state.sso.providers["corp"].admin_group == "root"
    idp.claims["sub"] = "s-bob"
    assert "administrator has to approve your account" in await run("login --sso", 1)
    (waiting,) = node.replica.state.sso.applicants.values()
    assert waiting.id in await run("sso show")
    await run(f"sso approve {waiting.id} bob --new")
    await run("sso passwords off --except admin")
    assert "Logged in as bob" in await run("login --sso --provider corp")
    await run("sso unlink corp --user ada")
    await run("erase --yes --sso")
    assert not node.replica.state.sso.identities
    idp.claims["nonce"] = "wrong"
    assert "sso-failed" in await run("login --sso", 1)
    await node.client.app[SERVICES].failures.flush()
    recorded = {
        (each.what, each.detail)
        for each in node.replica.state.security.records.values()
        if each.provider == "corp"
    }
    assert recorded >= {
        ("logged-in", ""),
        ("log-in-failed", "sso-failed"),
        ("log-in-failed", "sso-approval-needed"),
    }
    assert "corp" in await run("login --sso --provider other", 1)
