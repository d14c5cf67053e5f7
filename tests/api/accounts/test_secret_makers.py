"""A former administrator cannot take the account back with a service account's secret."""

import asyncio

import pytest

from tests.api.conftest import PASSWORD, expect_problem
from tests.api.support.paths import SERVICE_ACCOUNTS
from tests.api.support.responses import expect_ok
from tests.client.support.shell import Shell

USERS = "/api/v1/admin/users"
SCOPES = {"HR": "admin:people", "List": "admin:staff-list", "Nightly": "admin:backup"}


@pytest.fixture
async def secrets(node, team):
    """Make Alice and Bob administrators, and return the secrets that Alice makes, by name."""
    for name in "alice", "bob":
        assert (await node.post(f"{USERS}/{team.ids[name]}/promote", {}, team.tokens["admin"])).ok
    service = await team.send("post", SERVICE_ACCOUNTS, {"login": "sync", "role": "admin"})
    path = f"{SERVICE_ACCOUNTS}/{service['id']}/tokens"
    made = {
        name: await team.send("post", path, {"name": name, "scopes": [scope]})
        for name, scope in SCOPES.items()
    }
    await team.mails()
    return {name: token["token"] for name, token in made.items()}


async def working(node, secrets):
    return [name for name, secret in secrets.items() if (await node.get("/api/v1/me", secret)).ok]


async def import_alice(node, token, status):
    body = {
        "what": "people",
        "csv": f"Login,Employee ID,Status\nalice,E1,{status}\n",
        "answers": {"block-1": "block"},
    }
    return await expect_ok(await node.post("/api/v1/admin/import", body, token))


@pytest.mark.parametrize("cause", ["block", "demote", "delete", "list", "own secret"])
async def test_secret_that_manages_people_ends_and_the_other_administrators_are_told(
    node, team, secrets, cause
):
    path, admin = f"{USERS}/{team.ids['alice']}", team.tokens["admin"]
    made = (await team.get(path, "admin"))["made_secrets"]
    assert {secret["name"]: secret["ends_with_role"] for secret in made} == {
        name: name == "HR" for name in SCOPES
    }
    if cause == "delete":
        assert (await node.delete(path, admin)).ok
    elif cause == "list":
        await import_alice(node, admin, "Terminated")
    elif cause == "own secret":
        assert (await node.post(f"{path}/block", {}, secrets["HR"])).ok
    else:
        assert (await node.post(f"{path}/{cause}", {}, admin)).ok
    assert await working(node, secrets) == ["List", "Nightly"]
    assert await team.mails() == {"bob": 1}
    assert all(f"sync: {name}" in team.last["bob"].body("plain") for name in SCOPES)
    (item,) = (await team.get("/api/v1/me/inbox", "bob"))["items"]
    assert (item["type"], item["data"]["ended_names"]) == ("deskraft.user.maker-left", ["sync: HR"])


@pytest.mark.slow
async def test_list_that_comes_with_the_makers_secret_leaves_the_maker_blocked(node, team, secrets):
    admin, path = team.tokens["admin"], f"{USERS}/{team.ids['alice']}"
    await import_alice(node, admin, "Terminated")
    report = await import_alice(node, secrets["List"], "Active")
    assert "administrator-stays-blocked" in [warning["code"] for warning in report["warnings"]]
    assert (await team.get(path, "admin"))["blocked_at"]
    await expect_problem(await node.post(f"{path}/unblock", {}, secrets["List"]), 403, "not-in-scope")
    await import_alice(node, admin, "Active")
    assert not (await team.get(path, "admin"))["blocked_at"]


@pytest.mark.slow
@pytest.mark.parametrize("command", [("block",), ("demote",), ("delete", "--yes")])
async def test_command_names_the_secrets_that_end_and_those_that_stay(node, secrets, tmp_path, command):
    shell = Shell(tmp_path, str(node.client.make_url("")))
    await asyncio.to_thread(shell, "login", "bob", DESKRAFT_PASSWORD=PASSWORD)
    result = await asyncio.to_thread(shell, "user", *command, "alice")
    ending, _, staying = result.stdout.partition("keep working")
    assert "sync: HR" in ending and "sync: List" in staying and "sync: Nightly" in staying, result.output
