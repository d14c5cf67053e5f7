"""Tests of the account and revocation rules that differ between rules versions."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.choices.model import Follow, SetDeputies, ShowTo
from deskraft.statemachine.accounts.password_recovery.model import AskReset
from deskraft.statemachine.accounts.registration.model import (
    Invite,
    RegisterUser,
    RegistrationRule,
    SetRegistration,
)
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.sso.model import Claims, ProviderLogIn, UnlinkIdentity
from deskraft.statemachine.accounts.sso_settings.model import PutProvider
from deskraft.statemachine.accounts.users.admission import is_admitted
from deskraft.statemachine.accounts.users.model import (
    EndSessionsOf,
    EraseAccount,
    SetBlocked,
    SetRole,
    SetStaff,
)
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from deskraft.statemachine.limits import ADDRESS_TRUSTED_AFTER_MS
from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules
from scripts.tools.model.builders import DAY_MS, HOUR_MS, World
from tests.statemachine.support.accounts import CORP, SEALED
from tests.statemachine.support.bookings import join_waitlist, waitlist_status
from tests.statemachine.support.worlds import send_ok


@pytest.mark.parametrize(("version", "has_link"), [(2, True), (3, False)])
def test_logging_out_a_user_without_sessions_ends_their_reset_link_from_rules_version_3(
    version: int, has_link: bool
) -> None:
    world = World(version=version)
    send_ok(world, SetNotifications("ann@example.org", "en", (), 0))
    send_ok(world, ConfirmAddress("ann@example.org"))
    send_ok(world, EndSessionsOf("ann"), "root")
    world.now_ms += ADDRESS_TRUSTED_AFTER_MS
    assert world.do(AskReset("reset", b"r" * 32, "ann", "")).ok
    assert "ann" in world.state.accounts.resets
    # The first session of the administrator has expired meanwhile.
    assert world.do(OpenSession("s-again", "root", "hash-root", "", HOUR_MS), scope="login:root").ok

    assert world.do(EndSessionsOf("ann"), scope="root", session="s-again").ok

    assert ("ann" in world.state.accounts.resets) == has_link


@pytest.mark.parametrize(("version", "deputies"), [(2, {"ann": None}), (3, None)])
def test_blocking_a_user_removes_their_deputies_from_rules_version_3(
    version: int, deputies: dict[str, None] | None
) -> None:
    world = World(version=version)
    send_ok(world, SetDeputies(("bob",)))

    send_ok(world, SetBlocked("ann", True), "root")

    assert world.state.accounts.represents.get("bob") == deputies


def test_promoting_author_in_rules_version_3_deletes_invitation_suspended_in_version_2() -> None:
    world = World(version=2)
    send_ok(world, SetRole("ann", "admin"), "root")
    send_ok(world, Invite("invitation", b"i" * 32, "user", (), 1, DAY_MS, "", "en"))
    send_ok(world, SetRole("ann", "user"), "root")
    # `scripts.tools.pinned_rules` upgrades two thirds through a test's log, which is this point.
    assert world.do(RaiseVersion(3)).ok
    assert "invitation" in world.state.registration.invitations

    send_ok(world, SetRole("ann", "admin"), "root")

    assert not world.state.registration.invitations
    for name in ("cat", "dan", "eve"):
        outcome = world.do(RegisterUser(name, name, name, "hash", invitation=b"i" * 32))
        assert outcome.code == "invitation-ended"


@pytest.mark.parametrize(("version", "blocked"), [(2, False), (3, True)])
def test_unlinking_a_deactivated_user_blocks_them_from_rules_version_3(version: int, blocked: bool) -> None:
    world = World(version=version)
    send_ok(world, PutProvider(replace(CORP, secret=SEALED)), "root")
    claims = Claims(CORP.id, CORP.issuer, "subject", "", "cat", "cat", "", ("staff",))
    assert world.do(ProviderLogIn("first", claims, "cat", "s-cat", HOUR_MS)).ok
    without_groups = ProviderLogIn("second", replace(claims, groups=()), "unused", "s-unused", HOUR_MS)
    assert world.do(without_groups).code == "sso-not-allowed"

    send_ok(world, UnlinkIdentity("cat", CORP.id), "root")

    assert is_blocked(world.state, "cat") == blocked


@pytest.mark.parametrize(("version", "is_waiting"), [(2, True), (3, False)])
def test_waitlisted_user_made_staff_gets_seat_at_short_notice_from_rules_version_3(
    version: int, is_waiting: bool
) -> None:
    world = World(version=version)
    assert world.set_rules(SpaceRules("hq", policy=Policy(notice_minutes=90))).ok
    world.booked(user="bob")
    assert join_waitlist(world, "w1").ok
    world.now_ms += HOUR_MS
    assert world.cancel("b1", user="bob").ok
    assert waitlist_status(world) == "waiting"

    send_ok(world, SetStaff("ann", ("hq",)), "root")

    assert (waitlist_status(world) == "waiting") == is_waiting


@pytest.mark.parametrize(("version", "order"), [(2, ["bob", "root"]), (3, ["root", "bob"])])
def test_erasure_updates_followers_before_deputy_lists_from_rules_version_3(
    version: int, order: list[str]
) -> None:
    """A changed row moves to the end of its table, so the order shows which was changed first."""
    world = World(version=version)
    for user in ("ann", "bob", "root"):
        send_ok(world, ShowTo("everybody"), user)
    send_ok(world, SetDeputies(("ann",)), "bob")
    send_ok(world, Follow(("ann",)), "root")

    send_ok(world, EraseAccount("hash-ann"))

    assert list(world.state.accounts.choices) == order


@pytest.mark.parametrize(("version", "is_named"), [(4, True), (5, False)])
def test_open_registration_is_recorded_from_rules_version_5(version: int, is_named: bool) -> None:
    world = World(version=version)
    assert world.do(RegisterUser("eve", "eve", "eve", "hash")).ok
    assert not is_admitted(world.state, "eve")

    send_ok(world, SetRegistration(RegistrationRule("invitation")), "root")

    assert is_admitted(world.state, "eve") == is_named
