"""Registration abuse controls (the per-network limit and proof of work), and account deletion."""

import asyncio
from pathlib import Path

import pytest
from click.testing import CliRunner

from deskraft.client._proof_of_work import solve
from deskraft.console import main
from deskraft.statemachine.accounts.registration.model import RegistrationRule
from tests.api.conftest import PASSWORD, Node, expect_problem

REGISTER, SETTINGS = "/api/v1/auth/register", "/api/v1/admin/settings"
ADA = {"login": "ada", "password": PASSWORD}


async def test_per_network_registration_limit_exempts_invited_users(node: Node) -> None:
    admin = await node.admin()
    await expect_problem(await node.patch(SETTINGS, {"lapse_days": 3}, admin), 422, "invalid-body")
    assert (await node.patch(SETTINGS, {"registrations_per_network": 1}, admin)).ok
    await node.register("first")
    index, refused = node.replica.state.index, await node.post(REGISTER, ADA)
    await expect_problem(refused, 429, "too-many-registrations")
    assert (refused.headers["Retry-After"], node.replica.state.index) == ("86400", index)
    code = (await (await node.post("/api/v1/admin/invitations", None, admin)).json())["code"]
    assert (await node.post(REGISTER, ADA | {"invitation": code})).ok
    node.replica.advance(86_400)
    await node.register("later")


async def test_registration_proof_of_work_is_bound_to_username_and_expires(node: Node) -> None:
    assert (await node.patch(SETTINGS, {"proof_of_work_bits": 12}, await node.admin())).ok
    asked = await expect_problem(await node.post(REGISTER, ADA), 403, "proof-needed")
    good = ADA | {"proof": await solve(asked["challenge"], asked["bits"])}
    forged = await solve(f"{node.replica.now_ms()}.mac", 12)
    for wrong in ({"login": "bobby"}, {"proof": good["proof"] + "x"}, {"proof": forged}):
        await expect_problem(await node.post(REGISTER, good | wrong), 403, "proof-needed")
    # A retry with the same key succeeds without a proof, because a client first sends each request without one.
    for body in (good, ADA):
        assert (await node.post(REGISTER, body, Idempotency_Key="k")).status == 201
    node.replica.advance(901)
    await expect_problem(await node.post(REGISTER, good), 403, "proof-needed")
    node.replica.state.registration.rules = [RegistrationRule(by_mail=True, proof_bits=4)]
    path, mail = "/api/v1/auth/invitation", {"address": "bob@example.org"}
    asked = await expect_problem(await node.post(path, mail), 403, "proof-needed")
    assert (await node.post(path, mail | {"proof": await solve(asked["challenge"], 4)})).status == 202


@pytest.mark.slow
async def test_cli_manages_registration_user_deletion_and_security_log(
    node: Node, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Disable node discovery, because the fake cluster's other members do not exist.
    monkeypatch.setattr("deskraft.client._node_selection.NodeSelection.learn", lambda *_, **__: None)
    environment = {
        "DESKRAFT_SERVER": str(node.client.make_url("")),
        "XDG_CONFIG_HOME": str(tmp_path),
        "DESKRAFT_PASSWORD": PASSWORD,
    }

    async def run(words: str) -> str:
        result = await asyncio.to_thread(CliRunner().invoke, main, words.split(), env=environment)
        assert result.exit_code == 0, (result.output, result.exception)
        return result.output

    await node.post(f"/api/v1/admin/users/{await node.register('root')}/promote", None, await node.admin())
    await run("login root")
    assert "90 days" in await run("registration --proof-bits 8 --per-network 5 --lapse-days 90")
    await run("register ada")
    await run("login root")
    await run(f"security-log receipt {tmp_path}/receipt")
    await run("user delete ada --yes")
    assert node.replica.state.user_by_login_key("ada") is None
    assert "account-deleted" in await run("security-log show --user root --json")
    assert "127.0.0.1" in await run("security-log show --what logged-in")
    await run("security-log not-me 1")
    await run(f"security-log export {tmp_path}/log")
    for file in ("", tmp_path / "log"):
        assert "intact" in await run(f"security-log verify {file} --receipt {tmp_path}/receipt")
