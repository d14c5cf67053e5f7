"""Tests of service accounts: no person can log in as one, and none counts as the last administrator."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.deletion import rules as deletion
from deskraft.statemachine.accounts.groups.model import PutGroup
from deskraft.statemachine.accounts.service_accounts import rules as service_accounts
from deskraft.statemachine.accounts.service_accounts.model import AddServiceAccount, RemoveServiceAccount
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.sso import model as sso
from deskraft.statemachine.accounts.sso_settings.model import PutProvider
from deskraft.statemachine.accounts.tokens.model import MakeToken, RevokeToken
from deskraft.statemachine.accounts.users.model import NO_PASSWORD, ResetPassword, SetBlocked, SetRole
from scripts.tools.model.builders import World
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.accounts import CORP

BOT = AddServiceAccount("bot", "bot", "bot", "admin", "")
OTHER = AddServiceAccount("other", "other", "other", "user", "")
TOKEN = MakeToken("t1", "Sync", bytes(32), ("admin:people",), 10**9, (), "bot")


@pytest.fixture
def world() -> World:
    world = World()
    for command in (BOT, TOKEN):
        assert world.do(command, session="s-root").ok
    return world


def test_nobody_can_log_in_as_service_account(world: World) -> None:
    assert world.do(OpenSession("s", "bot", NO_PASSWORD, "", 1000)).code == "passwords-off"
    assert world.do(ResetPassword("bot", "hash"), session="s-root").code == "forbidden"
    assert world.do(PutProvider(replace(CORP, first_login="approve")), session="s-root").ok
    world.do(
        sso.ProviderLogIn(
            "f", sso.Claims("a", CORP.issuer, "x", "", "bot", "bot", "", ("staff",)), "new", "s", 1000
        )
    )
    assert (
        world.do(sso.AnswerApplicant("new", True, "bot", "bot", True), session="s-root").code == "forbidden"
    )


def test_service_account_does_not_count_as_remaining_admin(world: World) -> None:
    assert world.do(SetRole("root", "user"), session="s-root").code == "last-administrator"


def test_service_token_cannot_manage_accounts_and_ends_with_account(world: World) -> None:
    assert world.do(PutGroup("g", "G", new=True), session="t1", scope="bot").ok
    for command in (OTHER, TOKEN, RevokeToken("t1", "bot"), RemoveServiceAccount("bot")):
        assert world.do(command, session="t1", scope="bot").code == "forbidden"
    assert differences(world.state) == []
    assert world.do(RemoveServiceAccount("bot"), session="s-root").ok
    assert not world.state.accounts.tokens and not world.state.accounts.services
    assert differences(world.state) == []


def test_invalid_service_account_commands_are_refused(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(service_accounts, "MAX_SERVICE_ACCOUNTS", 1)
    for command, code in (
        (BOT, "login-taken"),
        (OTHER, "too-many-users"),
        (RemoveServiceAccount("root"), "user-not-found"),
        (replace(TOKEN, service_id="root"), "user-not-found"),
        (RevokeToken("t1"), "token-not-found"),
        (SetBlocked("bot", True), "ok"),
        (replace(TOKEN, space_ids=("nowhere",)), "unknown-space"),
        (TOKEN, "person-blocked"),
    ):
        assert world.do(command, session="s-root").code == code


def test_service_account_without_tokens_does_not_expire(world: World) -> None:
    assert world.do(OTHER, session="s-root").ok
    assert deletion._is_kept(world.state, world.state.accounts.users["other"])
