"""Tests for naming a person by login, email address or full name."""

import asyncio
from pathlib import Path
from urllib.parse import quote

import pytest

from deskraft.api.auth.person_lookup import people_named
from deskraft.client._async_client import Client
from deskraft.client.errors import Refused
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import PASSWORD, Node, expect_problem
from tests.api.identity_provider import SSO, Visitor, identity_provider
from tests.api.support.invitations import ADA, ada_joins, import_people, invite_people, try_log_in
from tests.api.support.paths import ACCEPT_INVITATION, USERS
from tests.client.support.shell import Shell

DEPUTIES = "/api/v1/me/deputies"


async def test_login_address_and_full_name_find_the_same_person(node: Node) -> None:
    admin = await node.admin()
    await import_people(node, admin)
    for text in ("OLEG", "Oleg@Example.com", "Олег Титов", " титов,  олег"):
        assert (await (await node.get(f"/api/v1/people/{quote(text)}", admin)).json())["login"] == "oleg"
    assert people_named(node.replica.state, "Олег") == people_named(node.replica.state, "") == []
    assert differences(node.replica.state) == []


async def test_namesakes_and_a_login_that_imitates_an_address_are_ambiguous(node: Node) -> None:
    admin = await node.admin()
    await import_people(node, admin, "login,name,email\njo1,Jo March,jo@example.com\njo2,Jo March,\n")
    await node.register("jo@example.com")
    for text in ("Jo March", "jo@example.com"):
        await expect_problem(await node.put(DEPUTIES, {"logins": [text]}, admin), 409, "ambiguous-person")


async def test_address_and_name_find_only_people_whom_the_directory_shows(node: Node) -> None:
    admin, bob = await node.admin(), await node.user("bob")
    await import_people(node, admin)
    for directory, status, found in (("known", 404, 0), ("everyone", 204, 1)):
        assert (await node.patch("/api/v1/admin/settings", {"directory": directory}, admin)).status == 200
        assert len((await (await node.get(f"/api/v1/invitees?search={ADA}", bob)).json())["items"]) == found
        for text in (ADA, "Ada Lovelace"):
            assert (await node.put(DEPUTIES, {"logins": [text]}, bob)).status == status


@pytest.mark.slow
async def test_command_line_names_deputies_by_address_and_full_name(node: Node, tmp_path: Path) -> None:
    await ada_joins(node, await node.admin())
    bob, ada = await node.user("bob"), (await node.tokens(ADA))["access_token"]
    await node.put(DEPUTIES, {"logins": ["bob"]}, ada)
    shell = Shell(tmp_path, str(node.client.make_url("")))
    await asyncio.to_thread(shell, "login", "bob", DESKRAFT_PASSWORD=PASSWORD)
    for text in (ADA.upper(), "Lovelace, Ada"):
        await node.put(DEPUTIES, {"logins": ["ada.lovelace", "oleg"]}, bob)
        for args in (("history", "--of", text), ("deputies", "--remove", text)):
            result = await asyncio.to_thread(shell, *args)
            assert result.exit_code == 0, result.output
        assert result.stdout.startswith("Can book for you: oleg\n") and result.stdout.count("Ada") == 1


async def test_client_finds_a_name_with_a_comma_and_reports_namesakes(node: Node) -> None:
    admin = await node.admin()
    await import_people(node, admin, 'login,name\njo1,Jo March\njo2,Jo March\nida,"Falk, Ida"')
    async with Client(str(node.client.make_url("")), token=admin) as client:
        for text in ("Ida Falk", "Ida, Falk"):
            assert await client.people.find(text) == node.replica.state.accounts.users_by_login["ida"]
        with pytest.raises(Refused, match="jo1") as refusal:
            await client.people.find("Jo March")
    assert refusal.value.code == "ambiguous-person"


async def test_break_glass_administrator_is_named_by_address_or_full_name(node: Node) -> None:
    admin = await node.admin()
    await ada_joins(node, admin)
    ada_id = node.replica.state.accounts.users_by_login["ada.lovelace"]
    await node.post(f"{USERS}/{ada_id}/promote", {}, admin)
    async with identity_provider(node):
        for text in (ADA, "Ada Lovelace"):
            assert (await node.put(f"{SSO}/break-glass", {"logins": [text]}, admin)).status == 204
            assert list(node.replica.state.sso.break_glass) == [ada_id]


async def test_guesses_by_login_and_by_address_share_one_throttle(node: Node) -> None:
    await ada_joins(node, await node.admin())
    for name in ("ada.lovelace", ADA) * 3:
        assert await try_log_in(node, name, "a wrong guess") == 401
    assert await try_log_in(node, ADA) == 401
    node.replica.advance(60)
    assert [await try_log_in(node, name) for name in (ADA, "ada.lovelace")] == ["ada.lovelace"] * 2


@pytest.mark.parametrize("address", [ADA, "nobody@example.com"])
@pytest.mark.parametrize("order", [1, -1])
async def test_throttle_does_not_show_whose_address_was_guessed(node: Node, address: str, order: int) -> None:
    await ada_joins(node, await node.admin())
    first, second = (address, "ada.lovelace")[::order]
    statuses = [await try_log_in(node, name, "a wrong guess") for name in (*[first] * 6, second)]
    assert statuses == [401] * 5 + [429, 401]


async def test_own_address_is_refused_as_a_password(node: Node) -> None:
    admin, address = await node.admin(), "q7zx.vk3w@wq9x-zt.example"
    await import_people(node, admin, f"login,email\nada,{address}\n")
    code = (await invite_people(node, admin))["ada"]["code"]
    await expect_problem(
        await node.post(ACCEPT_INVITATION, {"code": code, "password": address.upper()}), 422, "weak-password"
    )


@pytest.mark.parametrize(("verified", "result"), [(True, "ok"), (False, "sso-approval-needed")])
async def test_trusted_provider_opens_an_imported_account_only_for_a_verified_address(
    node: Node, verified: bool, result: str
) -> None:
    await import_people(node, await node.admin())
    async with identity_provider(node, "") as idp:
        await idp.configure("corp", trusted_domains=["example.com"])
        idp.claims |= {"email": ADA, "email_verified": verified}
        visitor = Visitor(node)
        assert await visitor.log_in() == result
        assert not verified or (await visitor.me())["login"] == "ada.lovelace"
