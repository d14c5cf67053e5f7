"""Tests for the warnings about an address that is one account's login and another's email address."""

import asyncio
import shlex

import pytest

from tests.api.support.imports import import_table, run_job
from tests.api.support.invitations import import_people
from tests.client.support.shell import Shell

JO = "jo@example.com"
BOOKING = "Desk,Date,Time,{}\nA1,2031-03-10,9:00-11:00,{}\n"


@pytest.fixture
def request_seconds():
    return 30.0


@pytest.fixture
async def ids(node):
    """Return the ids of the account whose login is `JO`, and of `march`, whose address it is."""
    await import_people(node, await node.admin(), f"login,email\nmarch,{JO}\nida,ida@example.com\n")
    await node.register(JO)
    await node.register(f"mo{JO}")
    by_login = node.replica.state.accounts.users_by_login
    return by_login[JO], by_login["march"]


@pytest.fixture
def run(node, tmp_path):
    shell = Shell(tmp_path, str(node.client.make_url("")))

    async def run(line, token, typed=None):
        return await asyncio.to_thread(shell, *shlex.split(line), typed=typed, DESKRAFT_TOKEN=token)

    return run


def warning_of(ids, text=JO):
    return (
        f"Warning: {text} is one account's login and another's email address. "
        f"This command uses {JO} ({ids[0]}), not march ({ids[1]}).\n"
    )


async def test_administrators_commands_keep_the_login_and_warn_with_both_ids(node, ids, run):
    admin = await node.admin()
    assert (await node.post("/api/v1/admin/groups", {"id": "sales", "name": "Sales"}, admin)).ok
    for line in ("user show {} --json", "user bookings {}", "group add sales {}", "user promote {}"):
        result = await run(line.format(JO.upper()), admin)
        assert result.exit_code == 0, result.output
        assert result.stderr.startswith(warning_of(ids, JO.upper())) and ids[1] not in result.stdout
    assert [node.replica.state.accounts.users[user_id].role for user_id in ids] == ["admin", "user"]
    for who in ("ida@example.com", f"mo{JO}", "march", ids[0]):
        result = await run(f"user show {who}", admin)
        assert (result.exit_code, result.stderr) == (0, "")


async def test_user_delete_warns_before_its_only_question(node, ids, run):
    result = await run(f"user delete {JO}", await node.admin(), typed="y\n")
    assert result.stderr.startswith(f"{warning_of(ids)}Delete {JO} and") and result.stderr.count("?") == 1
    logins = node.replica.state.accounts.users_by_login
    assert JO not in logins and "march" in logins


@pytest.mark.parametrize("directory", ["everyone", "known"])
async def test_member_is_warned_only_of_an_account_that_the_directory_shows(node, ids, run, directory):
    bob = await node.user("bob")
    assert (await node.patch("/api/v1/admin/settings", {"directory": "known"}, await node.admin())).ok
    assert (await node.put("/api/v1/me/deputies", {"logins": [JO]}, bob)).ok
    assert (await node.patch("/api/v1/admin/settings", {"directory": directory}, await node.admin())).ok
    result = await run(f"deputies --remove {JO}", bob)
    assert result.exit_code == 0 and JO not in result.stdout
    assert result.stderr == (warning_of(ids) if directory == "everyone" else "")


@pytest.mark.parametrize(
    ("what", "table"),
    [
        ("bookings", BOOKING),
        ("assignments", "Desk,{}\nA1,{}\n"),
        ("passes", "Amount,{}\n5,{}\n"),
    ],
)
async def test_imports_keep_their_choice_and_warn_with_both_ids(node, ids, what, table):
    accounts = {JO: f"{JO} ({ids[0]})", "march": f"march ({ids[1]})"}
    for heading, chosen, other in (("Login", JO, "march"), ("Email", "march", JO)):
        view = await import_table(node, what, table.format(heading, JO), dry=True)
        (warning,) = (line for line in view["warnings"] if line["code"] == "two-accounts")
        assert view["preview"][0]["values"]["login"] == chosen
        assert (warning["line"], warning["column"]) == (2, heading)
        assert warning["value"] == f"{accounts[chosen]}, {accounts[other]}"
    for headings, cells in (("Login,Email", f"march,{JO}"), ("Email", "ida@example.com")):
        view = await import_table(node, what, table.format(headings, cells), dry=True)
        assert view["preview"] and "two-accounts" not in str(view["warnings"])


@pytest.mark.slow
@pytest.mark.usefixtures("ids")
async def test_history_job_warns_once_for_many_rows(node):
    table = "Desk,Date,Time,Who\n" + "".join(f"A1,2020-03-{day},9:00-11:00,{JO}\n" for day in range(10, 20))
    job = await run_job(node, table, history=True)
    assert job["result"]["added"] == 10
    assert [line["code"] for line in job["result"]["warnings"]].count("two-accounts") == 1


async def test_import_command_prints_the_warning(node, ids, run, tmp_path):
    file = tmp_path / "passes.csv"
    file.write_text(f"login,amount\n{JO},5\n")
    result = await run(f"import passes {file}", await node.admin())
    assert result.exit_code == 0 and f"the first of {JO} ({ids[0]}), march ({ids[1]})" in result.stderr
