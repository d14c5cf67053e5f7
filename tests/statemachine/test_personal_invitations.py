"""Tests of personal invitation links, each of which sets the first password of an imported account once."""

import pytest

from deskraft.statemachine.accounts.personal_invitations.model import (
    AcceptInvitation,
    InvitePeople,
    PersonalLink,
)
from deskraft.statemachine.imports.model import ImportPeople, NewPerson
from deskraft.statemachine.outcomes import Outcome
from scripts.tools.model.builders import DAY_MS, World
from tests.statemachine.support.accounts import secret_hash
from tests.statemachine.support.worlds import assert_valid


@pytest.fixture
def world() -> World:
    world = World()
    people = (NewPerson("kim", "kim", "kim", address="kim@example.org"),)
    assert world.do(ImportPeople(people), session="s-root").ok
    return world


def invite(world: World, name: str, user_id: str = "kim", *, by_mail: bool = False) -> Outcome:
    command = InvitePeople(name, (PersonalLink(user_id, secret_hash(name)),), DAY_MS, by_mail, "en")
    return world.do(command, session="s-root")


def accept(world: World, name: str, password_hash: str = "first") -> str:
    return world.do(AcceptInvitation(secret_hash(name), password_hash)).code


@pytest.mark.parametrize("by_mail", [False, True])
def test_invitation_link_works_once_and_confirms_address_only_if_sent_by_email(
    world: World, by_mail: bool
) -> None:
    assert invite(world, "link", by_mail=by_mail).ok
    assert accept(world, "link") == "ok"
    assert accept(world, "link", "second") == "invitation-ended"
    assert world.state.accounts.users["kim"].password_hash == "first"
    assert world.state.notifications.settings["kim"].confirmed == by_mail
    assert "confirmed" in world.state.notifications.settings["kim"].kinds
    assert_valid(world)


def test_inviting_again_voids_the_earlier_link(world: World) -> None:
    assert invite(world, "old").ok
    assert invite(world, "new").ok
    assert [accept(world, "old"), accept(world, "new")] == ["invitation-ended", "ok"]
    assert_valid(world)


def test_personal_link_expires(world: World) -> None:
    assert invite(world, "link").ok
    world.now_ms += DAY_MS + 1
    assert accept(world, "link") == "invitation-ended"


def test_account_that_has_a_password_gets_no_invitation_link(world: World) -> None:
    assert invite(world, "link", "ann").ok
    assert accept(world, "link") == "invitation-ended"
    assert world.state.accounts.users["ann"].password_hash == "hash-ann"
