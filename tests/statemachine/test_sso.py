"""Tests of single sign-on commands in random order: no exception, lossless snapshots, limits hold, and an administrator remains."""

from random import Random
from typing import get_args

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.sso import model as sso
from deskraft.statemachine.accounts.sso import store
from deskraft.statemachine.accounts.sso.model import SsoCommand
from deskraft.statemachine.accounts.sso_settings.model import (
    PutProvider,
    RemoveProvider,
    ResealSecret,
    SeedProviders,
    SetBreakGlass,
    SsoSettingsCommand,
)
from deskraft.statemachine.accounts.users.model import EraseAccount, ResetPassword, SetBlocked, SetRole
from deskraft.statemachine.accounts.users.rules import is_active_administrator
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.state import SnapshotError, restore
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import World
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.accounts import CORP, SEALED


def any_command(world: World, rng: Random, name: str) -> Command:
    user = rng.choice(list(world.state.accounts.users.values()))
    provider, subject, sid = rng.choice("ab"), rng.choice("stuvwx"), rng.choice(("", "1", "2"))
    groups, yes = tuple(rng.sample(("root", "staff", "other"), 2)), rng.random() < 0.5
    claims = sso.Claims(provider, CORP.issuer, subject, sid, subject, subject, "a@example.org", groups)
    applicant = next((each.id for each in world.state.sso.applicants.values()), "")
    commands: list[Command] = [
        *[sso.ProviderLogIn(name, claims, f"u{name}", name, 10**7)] * 6,
        *[PutProvider(replace(CORP, id=provider, secret=SEALED, first_login="create" if yes else "approve"))]
        * 3,
        *[OpenSession(name, user.id, user.password_hash, "", 10**7)] * 2,
        RemoveProvider("b"),
        SeedProviders((CORP,)),
        ResealSecret(provider, SEALED, replace(SEALED, recovery=b"r")),
        SetBreakGlass((user.id,) if yes else ()),
        sso.ProviderLogOut(provider, subject, sid, name),
        sso.LinkIdentity(name, claims),
        sso.UnlinkIdentity(user.id, provider),
        sso.AnswerApplicant(applicant, True, subject, subject, yes),
        SetRole(user.id, "admin" if yes else "user"),
        SetBlocked(user.id, yes),
        ResetPassword(user.id, name),
        EraseAccount(user.password_hash),
    ]
    return rng.choice(commands)


@pytest.mark.system
def test_random_sso_commands_keep_invariants(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(store, "MAX_APPLICANTS", 2)
    monkeypatch.setattr(store, "MAX_USED_FLOWS", 5)
    done = set()
    for seed in range(20):
        world, rng = World(), Random(seed)
        state = world.state
        for step in range(150):
            command = any_command(world, rng, f"n{step}")
            assert needed(command, 1) == (2 if isinstance(command, SsoCommand | SsoSettingsCommand) else 1)
            if world.do(command, session=rng.choice(["", *state.accounts.sessions])).ok:
                done.add(type(command))
            assert any(
                is_active_administrator(state, each)
                for each in state.sso.break_glass or state.accounts.administrators
            )
            assert len(state.sso.applicants) <= 2 and len(state.sso.used) <= 5
            for origin in state.sso.sessions.values():
                assert (
                    origin.provider_id
                    in state.sso.by_user[state.accounts.sessions[origin.session_id].user_id]
                )
        assert differences(state) == [], seed
    assert done >= set(get_args(SsoCommand | SsoSettingsCommand))


def test_removed_sso_provider_is_not_recreated_from_configuration() -> None:
    world = World()
    for command in (
        SeedProviders((CORP,)),
        RemoveProvider("a"),
        SeedProviders((CORP,)),
    ):
        assert world.do(command, session="s-root").ok
    assert not world.state.sso.providers


def test_snapshot_with_orphaned_provider_session_is_rejected() -> None:
    world = World()
    claims = sso.Claims("a", CORP.issuer, "carl", "1", "carl", "carl", "carl@example.org", ("staff",))
    assert world.do(SeedProviders((CORP,))).ok
    assert world.do(sso.ProviderLogIn("flow", claims, "carl", "s-carl", 10**7)).ok
    (origin,) = world.state.sso.sessions.values()
    world.state.sso.add_session(replace(origin, session_id="gone"))
    with pytest.raises(SnapshotError, match="provider record for an unknown session"):
        restore(world.state.freeze().chunks())
