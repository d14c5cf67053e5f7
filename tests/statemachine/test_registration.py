"""Tests of registration: the registration setting, invitations, and sign-up requests that reveal nothing about an address."""

import pytest

from deskraft.statemachine.accounts.groups.model import PutGroup, RemoveGroup
from deskraft.statemachine.accounts.registration.model import (
    AskToRegister,
    Invitation,
    Invite,
    Invited,
    RegisterUser,
    Registration,
    RegistrationRule,
    SetRegistration,
    WithdrawInvitation,
)
from deskraft.statemachine.accounts.users.model import Role, SetBlocked, SetRole, User
from deskraft.statemachine.delivery.address_consent.model import DeclineAddress
from deskraft.statemachine.delivery.address_consent.rules import mailbox_of
from deskraft.statemachine.delivery.notifications.model import USUAL_KINDS
from deskraft.statemachine.limits import ASKED_INVITATION_MS, MAX_CODES_PER_ADDRESS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import World
from tests.statemachine.support.accounts import secret_hash
from tests.statemachine.support.worlds import assert_valid

DAY_MS = 24 * 3_600_000


def a_world(registration: Registration = "invitation", *domains: str, by_mail: bool = False) -> World:
    world = World()
    rule = RegistrationRule(registration, domains, by_mail)
    assert world.do(SetRegistration(rule), session="s-root").ok
    return world


def invite(
    world: World,
    name: str = "i1",
    role: Role = "user",
    groups: tuple[str, ...] = (),
    uses: int = 1,
    address: str = "",
) -> Outcome:
    command = Invite(name, secret_hash(name), role, groups, uses, 7 * DAY_MS, address, "en")
    return world.do(command, session="s-root")


def register(world: World, login: str, invitation: str = "") -> Outcome:
    command = RegisterUser(
        login, login, login, "hash", invitation=secret_hash(invitation) if invitation else b""
    )
    return world.do(command, scope=f"login:{login}")


def request(world: World, address: str, name: str = "a1") -> Outcome:
    return world.do(AskToRegister(name, secret_hash(name), address, "ru", "c1"), scope="x")


def test_registration_is_open_until_admin_closes_it() -> None:
    world = World()
    assert register(world, "carl").ok
    rule = RegistrationRule("closed")
    assert world.do(SetRegistration(rule), session="s-ann").code == "forbidden"
    assert world.do(SetRegistration(rule), session="s-root").ok
    assert world.do(SetRegistration(rule), session="s-root").ok
    assert world.applied.events == [], "it is so already"
    assert [(each.what, each.detail) for each in world.state.audit] == [("registration-changed", "closed")]
    assert register(world, "dora").code == "registration-closed"
    assert register(world, "ann").code == "registration-closed", (
        "whether a login is taken is nobody's business"
    )
    assert invite(world).code == "registration-closed"
    assert_valid(world)
    assert world.do(SetRegistration(RegistrationRule()), session="s-root").ok
    assert world.state.registration.rules == []
    assert register(world, "dora").ok
    assert (
        needed(SetRegistration(rule), 1) == needed(RegisterUser("a", "a", "a", "h", invitation=b"x"), 1) == 2
    )
    assert needed(RegisterUser("a", "a", "a", "h"), 1) == 1


def test_invitation_grants_role_and_groups_and_has_limited_uses() -> None:
    world = a_world()
    assert world.do(PutGroup("founders", "Founders", new=True), session="s-root").ok
    assert world.do(PutGroup("guests", "Guests", new=True), session="s-root").ok
    assert register(world, "carl").code == "invitation-needed"
    assert register(world, "carl", "none").code == "invitation-ended"
    outcome = invite(world, groups=("guests", "founders"), uses=2)
    assert isinstance(outcome.result, Invitation)
    assert_valid(world)
    assert world.do(RemoveGroup("guests"), session="s-root").ok
    for login in ("carl", "dora"):
        assert register(world, login, "i1").ok
        assert world.state.accounts.groups_of(login) == ("founders",)
    assert register(world, "emil", "i1").code == "invitation-ended"
    assert invite(world, "i2", role="admin").ok
    made = register(world, "emil", "i2")
    assert isinstance(made.result, User) and made.result.role == "admin"
    used = [
        (each.actor, each.subject, each.detail)
        for each in world.state.audit
        if each.what == "invitation-used"
    ]
    assert used == [("root", "carl", "i1"), ("root", "dora", "i1"), ("root", "emil", "i2")]
    assert_valid(world)


def test_invitation_ends_on_withdrawal_expiry_or_creator_demotion() -> None:
    """An invitation is invalid while its creator is demoted or blocked."""
    world = a_world()
    for name in ("i1", "i2"):
        assert invite(world, name).ok
    assert invite(world, "boss", role="admin").ok
    assert register(world, "zoe", "boss").ok
    assert world.do(WithdrawInvitation("i1"), session="s-root").ok
    assert world.do(WithdrawInvitation("i1"), session="s-root").code == "invitation-not-found"
    assert register(world, "carl", "i1").code == "invitation-ended"
    assert world.do(SetRole("ann", "admin"), session="s-root").ok
    assert world.do(Invite("i3", secret_hash("i3"), "user", (), 1, DAY_MS, "", "en"), session="s-ann").ok
    assert world.do(SetRole("ann", "user"), session="s-root").ok
    assert register(world, "carl", "i3").code == "invitation-ended"
    assert world.do(SetRole("ann", "admin"), session="s-root").ok
    assert world.do(SetBlocked("ann", blocked=True), session="s-root").ok
    assert register(world, "carl", "i3").code == "invitation-ended"
    world.now_ms += 7 * DAY_MS
    assert register(world, "carl", "i2").code == "invitation-ended"
    assert not world.state.registration.invitations
    assert not world.state.registration.by_hash
    assert_valid(world)


@pytest.mark.parametrize(
    "command",
    [
        Invite("i1", b"short", "user", (), 1, DAY_MS, "", "en"),
        Invite("i1", secret_hash("i1"), "admin", (), 2, DAY_MS, "", "en"),
        Invite("i1", secret_hash("i1"), "user", (), 2, DAY_MS, "a@b.example", "en"),
        Invite("i1", secret_hash("i1"), "user", (), 0, DAY_MS, "", "en"),
        Invite("i1", secret_hash("i1"), "user", (), 1, 0, "", "en"),
        Invite("i1", secret_hash("i1"), "user", (), 1, DAY_MS, "no address", "en"),
        SetRegistration(RegistrationRule("domain")),
        SetRegistration(RegistrationRule("domain", ("Example.org",))),
        SetRegistration(RegistrationRule("domain", ("a b",))),
    ],
    ids=str,
)
def test_invalid_invitation_or_registration_rule_is_malformed(command: Command) -> None:
    assert a_world().do(command, session="s-root").code == "malformed"


def test_address_in_allowed_domain_gets_invitation() -> None:
    world = a_world("domain", "example.org")
    assert register(world, "carl").code == "invitation-needed"
    assert request(world, "Carl@Example.org").ok
    assert [event for _, event in world.applied.events] == [Invited("a1", "", world.now_ms)]
    assert register(world, "carl", "a1").ok
    settings = world.state.notifications.settings["carl"]
    assert (settings.address, settings.language, settings.confirmed, settings.kinds) == (
        "Carl@Example.org",
        "ru",
        True,
        USUAL_KINDS,
    )
    assert register(world, "dora", "a1").code == "invitation-ended"
    assert_valid(world)
    assert request(world, "dora@example.org", "a2").ok
    assert world.do(SetRegistration(RegistrationRule("domain", ("other.org",))), session="s-root").ok
    assert register(world, "dora", "a2").code == "invitation-ended", "the setting has changed"
    assert request(world, "dora@other.org", "a3").ok
    world.now_ms += ASKED_INVITATION_MS
    assert register(world, "dora", "a3").code == "invitation-ended"


def test_invited_user_has_no_reminders_by_default() -> None:
    world = a_world("domain", "example.org")
    assert request(world, "carl@example.org").ok
    assert register(world, "carl", "a1").ok
    assert world.state.notifications.settings["carl"].remind_minutes == 0


def test_sign_up_request_does_not_reveal_address_status() -> None:
    """Accepted, rate-limited and declined addresses all get the same outcome and one event, so neither reveals the difference."""
    world = a_world("open", by_mail=True)
    assert world.do(DeclineAddress("x", mailbox_of("no@example.org")), scope="not-me").ok
    wanted = [*["often@example.org"] * (MAX_CODES_PER_ADDRESS + 1), "no@example.org", "yes@example.org"]
    seen = set()
    for number, address in enumerate(wanted):
        outcome = request(world, address, f"a{number}")
        seen.add((outcome.code, outcome.position, outcome.result, len(world.applied.events)))
    assert seen == {("ok", 0, None, 1)}
    kept = [each.address for each in world.state.registration.invitations.values()]
    assert kept == [*["often@example.org"] * MAX_CODES_PER_ADDRESS, "yes@example.org"]
