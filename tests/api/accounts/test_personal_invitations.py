"""Tests for onboarding from a staff list: the import, personal invitations, and logging in by email address."""

import asyncio
import csv
from pathlib import Path

import pytest

from deskraft import AsyncClient
from deskraft.api.app import SERVICES
from deskraft.statemachine.accounts.password_recovery.model import AskReset
from deskraft.statemachine.limits import MAX_CODES_PER_ADDRESS
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.api.support.accounts import change_settings, register_with_trusted_address
from tests.api.support.delivery import open_mail_sink
from tests.api.support.invitations import (
    ADA,
    STAFF,
    ada_joins,
    import_people,
    invite_people,
    people_by_login,
    try_log_in,
)
from tests.api.support.paths import ACCEPT_INVITATION, CHECK_INVITATION, INVITE_PEOPLE, USERS
from tests.api.support.responses import post_ok
from tests.client.support.shell import Shell

OTHER_PASSWORD = "a quite different phrase"


async def test_staff_list_import_creates_users_and_groups_idempotently(node: Node) -> None:
    admin = await node.admin()
    preview = await import_people(node, admin, query="?dry_run=true")
    assert (preview["new_groups"], preview["warnings"]) == (["Research", "Отдел продаж"], [])
    assert not node.replica.state.accounts.groups
    assert (await import_people(node, admin))["added"] == 3
    assert {
        login: (person["display_name"], person["email"], person["groups"][0]["id"], person["joined"])
        for login, person in (await people_by_login(node, admin)).items()
    } == {
        "ada.lovelace": ("Ada Lovelace", "Ada.Lovelace@example.com", "research", False),
        "oleg": ("Олег Титов", "oleg@example.com", "otdel-prodazh", False),
        "jo.march": ("Jo March", "jo@example.com", "research", False),
    }
    again = await import_people(node, admin)
    assert (again["unchanged"], again["new_groups"], again["warnings"]) == (3, [], [])
    assert differences(node.replica.state) == []


async def test_generated_username_gets_number_suffix_if_already_taken(node: Node) -> None:
    admin = await node.admin()
    await node.register("ada")
    await register_with_trusted_address(node, "bob")
    admin = await node.admin()
    table = "Name,Email\nAda A,ada@a.example\nAda B,Ada B <ada@b.example>\nBob,BOB@example.org\nNo Address,\n"
    result = await import_people(node, admin, table)
    assert [line["value"] for line in result["warnings"] if line["code"] == "login-numbered"] == [
        "ada2",
        "ada3",
    ]
    assert {login: person["email"] for login, person in (await people_by_login(node, admin)).items()} == {
        "ada": None,
        "bob": None,  # Bob entered his address himself, so it stays private.
        "ada2": "ada@a.example",
        "ada3": "ada@b.example",
        "no.address": None,
    }
    assert (await import_people(node, admin, table))["unchanged"] == 4


@pytest.mark.parametrize(
    ("table", "errors", "warnings"),
    [
        ("Name,Email\nAda,ada at example.com", [], ["invalid-email"]),
        ("Name,Email\nAda,a@example.com\nBob,A@example.com", ["person-twice"], []),
        ("login,email\nada,ask her", [], ["invalid-email"]),
        ("login,email\nada,none", [], []),
        ("login,email\nada,a@example.com\nbob,a@example.com", [], ["email-taken"]),
        ("email,groups\nada@example.com,Sales", ["unknown-group"], []),
    ],
)
async def test_invalid_cells_in_user_import_produce_errors_or_warnings(
    node: Node, table: str, errors: list[str], warnings: list[str]
) -> None:
    result = await import_people(node, await node.admin(), table, "?dry_run=true")
    assert [[line["code"] for line in result[key]] for key in ("lines", "warnings")] == [errors, warnings]


async def test_user_import_creates_missing_groups_only_if_create_groups_is_set(node: Node) -> None:
    admin = await node.admin()
    result = await import_people(node, admin, create_groups=False)
    assert [(line["code"], line["column"]) for line in result["warnings"]] == [("cells-ignored", "Team")]
    await import_people(node, admin, "login,groups\neve,Sales", create_groups=True)
    assert list(node.replica.state.accounts.groups) == ["sales"]


@pytest.mark.slow
async def test_invitation_link_sets_first_password_once(node: Node) -> None:
    admin = await node.admin()
    await import_people(node, admin)
    await change_settings(node, admin, registration="closed")
    first = await post_ok(node, INVITE_PEOPLE, {}, admin, Idempotency_Key="k")
    assert await post_ok(node, INVITE_PEOPLE, {}, admin, Idempotency_Key="k") == first
    assert (len(first["items"]), first["remaining"], await invite_people(node, admin)) == (3, 0, {})
    link = first["items"][0]
    assert link["url"].endswith(f"/#/join?invitation={link['code']}")
    assert (await post_ok(node, CHECK_INVITATION, {"code": link["code"]}))["login"] == "ada.lovelace"
    await expect_problem(
        await node.post(ACCEPT_INVITATION, {"code": link["code"], "password": "ada"}), 422, "weak-password"
    )
    body = {"code": link["code"], "password": PASSWORD}
    for _ in range(2):
        assert (await post_ok(node, ACCEPT_INVITATION, body, Idempotency_Key="a"))["login"] == "ada.lovelace"
    await expect_problem(await node.post(ACCEPT_INVITATION, body), 403, "invitation-ended")
    assert [await try_log_in(node, name) for name in ("ada.lovelace", f" {ADA.upper()}")] == [
        "ada.lovelace"
    ] * 2
    assert not node.replica.state.notifications.settings[link["user_id"]].confirmed
    assert list(await people_by_login(node, admin, "?joined=no")) == ["oleg", "jo.march"]
    assert await invite_people(node, admin, user_ids=[link["user_id"]]) == {}
    assert list(await invite_people(node, admin, again=True)) == ["oleg", "jo.march"]
    assert differences(node.replica.state) == []


@pytest.mark.parametrize(
    "cause", ["again", "block", "reset-password", "address", "delete", "time", "withdraw"]
)
async def test_invitation_link_is_invalid_after_expiry_or_account_change(node: Node, cause: str) -> None:
    admin = await node.admin()
    await import_people(node, admin)
    link = (await invite_people(node, admin))["oleg"]
    path = f"{USERS}/{link['user_id']}"
    if cause == "again":
        await invite_people(node, admin, user_ids=[link["user_id"]])
    elif cause == "address":
        assert (await import_people(node, admin, "login,email\noleg,titov@example.com"))["changed"] == 1
    elif cause == "delete":
        await node.delete(path, admin)
    elif cause == "time":
        node.replica.advance(14 * 24 * 3600 + 1)
    elif cause == "withdraw":
        invitation_id = (await people_by_login(node, admin))["oleg"]["invitation"]["id"]
        await node.delete(f"/api/v1/admin/invitations/{invitation_id}", admin)
    else:
        await node.post(f"{path}/{cause}", {}, admin)
        await node.post(f"{path}/unblock", {}, admin)
    response = await node.post(ACCEPT_INVITATION, {"code": link["code"], "password": PASSWORD})
    await expect_problem(response, 403, "invitation-ended")


async def test_personal_and_general_invitations_are_not_interchangeable(node: Node) -> None:
    admin = await node.admin()
    await import_people(node, admin)
    personal = (await invite_people(node, admin))["oleg"]["code"]
    general = (await (await node.post("/api/v1/admin/invitations", {}, admin)).json())["code"]
    assert (await post_ok(node, CHECK_INVITATION, {"code": general}))["login"] is None
    await expect_problem(
        await node.post(ACCEPT_INVITATION, {"code": general, "password": PASSWORD}), 403, "invitation-ended"
    )
    body = {"login": "eve", "password": PASSWORD, "invitation": personal}
    await expect_problem(await node.post("/api/v1/auth/register", body), 403, "invitation-ended")
    await expect_problem(await node.post(INVITE_PEOPLE, {}, await node.user("eve")), 403, "forbidden")


async def test_emailed_invitation_link_is_hidden_from_admin_and_using_it_confirms_address(node: Node) -> None:
    admin = await node.admin()
    await open_mail_sink(node)
    await import_people(node, admin, STAFF + "No,Address,,\n")
    links = await invite_people(node, admin)
    assert [(link["mailed"], link["url"] is None) for link in links.values()] == [(True, True)] * 3 + [
        (False, False)
    ]
    for _ in range(MAX_CODES_PER_ADDRESS):
        last = (await invite_people(node, admin, user_ids=[links["oleg"]["user_id"]]))["oleg"]
    assert (last["mailed"], last["url"] is None) == (False, False)
    ada = (await people_by_login(node, admin))["ada.lovelace"]
    code = node.client.app[SERVICES].invitation_secrets.new(ada["invitation"]["id"])
    await post_ok(node, ACCEPT_INVITATION, {"code": code, "password": PASSWORD})
    await node.post("/api/v1/auth/reset", {"login": ADA})
    assert isinstance(node.replica.commands[-1], AskReset)
    assert ada["id"] in node.replica.state.accounts.resets
    result = await import_people(node, admin, "login,email\nada.lovelace,eve@example.com")
    assert result["changed"] == 1
    assert [await try_log_in(node, address) for address in (ADA, "eve@example.com")] == ["ada.lovelace", 401]


async def test_self_entered_address_works_as_login_only_once_confirmed(node: Node) -> None:
    token = await node.user("eve")
    await node.put("/api/v1/me/notifications", {"address": "eve@example.org", "language": "en"}, token)
    await register_with_trusted_address(node, "alice")
    assert [await try_log_in(node, f"{name}@example.org") for name in ("eve", "alice")] == [401, "alice"]


async def test_known_and_unknown_addresses_fail_and_are_throttled_alike(node: Node) -> None:
    await ada_joins(node, await node.admin())
    statuses = [
        [await try_log_in(node, name, OTHER_PASSWORD) for _ in range(8)]
        for name in (ADA, "unknown@example.com")
    ]
    assert statuses[0] == statuses[1]
    assert (statuses[0][0], statuses[0][-1]) == (401, 429)
    assert await try_log_in(node, ADA.upper()) == 429


@pytest.mark.slow
async def test_registering_victims_email_as_username_neither_locks_out_victim_nor_resets_throttle(
    node: Node,
) -> None:
    await ada_joins(node, await node.admin())
    response = await node.post("/api/v1/auth/register", {"login": ADA, "password": OTHER_PASSWORD})
    assert response.status == 201, "a refusal would reveal the address"
    assert [await try_log_in(node, ADA), await try_log_in(node, ADA, OTHER_PASSWORD)] == ["ada.lovelace", ADA]
    for _ in range(8):
        status = await try_log_in(node, ADA, "a wrong guess")
        assert await try_log_in(node, ADA, OTHER_PASSWORD) == ADA
    assert status == 429


@pytest.mark.slow
async def test_cli_imports_people_sends_and_accepts_invitations(node: Node, tmp_path: Path) -> None:
    await node.user("boss")
    boss = node.replica.state.accounts.users_by_login["boss"]
    assert (await node.post(f"{USERS}/{boss}/promote", {}, await node.admin())).ok
    shell = Shell(tmp_path / "home", str(node.client.make_url("")))

    async def run(*args: str) -> str:
        result = await asyncio.to_thread(shell, *args, DESKRAFT_PASSWORD=PASSWORD)
        assert result.exit_code == 0, result.output
        return str(result.output)

    staff, sheet = tmp_path / "staff.csv", tmp_path / "links.csv"
    staff.write_text(STAFF + "=Eve,,eve@example.com,\n")
    await run("login", "boss")
    output = await run("import", "people", str(staff), "--invite", "--links", str(sheet))
    assert "New groups: Research, Отдел продаж." in output and "4 personal links" in output
    rows = list(csv.DictReader(sheet.read_text("utf-8-sig").splitlines()))
    assert (rows[-1]["name"], sheet.stat().st_mode & 0o777) == ("'=Eve", 0o600)
    assert "deskraft login ada.lovelace" in await run("invitation", "accept", rows[0]["link"])
    assert "No one was invited" in await run("invitation", "send")
    assert (await run("invitation", "send", "--again")).count("#/join?invitation=") == 3
    assert "ada.lovelace" in await run("login", ADA)


@pytest.mark.nightly
async def test_import_job_keeps_logins_and_groups_unique_across_batches(node: Node) -> None:
    await node.user("boss")
    accounts = node.replica.state.accounts
    assert (await node.post(f"{USERS}/{accounts.users_by_login['boss']}/promote", {}, await node.admin())).ok
    table = "Email,Team\n" + "".join(
        f"info@firm{number}.example,Team {number % 3}\n" for number in range(1001)
    )
    async with AsyncClient([str(node.client.make_url(""))], deadline_seconds=60) as client:
        await client.login("boss", PASSWORD)
        result = await client.import_table("people", table)
        assert (result.added, result.new_groups) == (1001, ["Team 0", "Team 1", "Team 2"])
        invitations = await client.people.invite_people()
    assert len({invitation.login for invitation in invitations}) == 1001
    assert [len(members) for members in accounts.members.values()] == [334, 334, 333]
