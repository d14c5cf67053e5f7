"""Tests of the expiry, erasure and identity unlinking rules that differ between rules versions."""

import pytest
from msgspec.structs import replace

from deskraft.statemachine.accounts.login_throttle.model import CountLogIns
from deskraft.statemachine.accounts.login_throttle.rules import PURGE_MS
from deskraft.statemachine.accounts.password_recovery.model import AddressReplaced
from deskraft.statemachine.accounts.registration.model import Invite
from deskraft.statemachine.accounts.sessions.model import CloseSession, OpenSession, RotateSession
from deskraft.statemachine.accounts.sso.model import Claims, ProviderLogIn
from deskraft.statemachine.accounts.sso_settings.model import PutProvider, RemoveProvider
from deskraft.statemachine.accounts.users.model import ERASED, EraseAccount, SetRole
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from deskraft.statemachine.event_log import BEGINNING
from deskraft.statemachine.limits import (
    ADMINISTRATOR_SESSION_MS,
    EXPIRED_ROWS_PER_ENTRY,
    MAX_CELL,
    MAX_KEYS_COUNTED,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, Review, ReviseSpace, SpaceRules
from deskraft.statemachine.state import restore
from scripts.tools.benchmarks.worst.accounts import PROVIDER
from scripts.tools.model.builders import DAY_MS, HOUR_MS, World
from scripts.tools.small_limits import limited

LIMITS = "deskraft.statemachine.limits"


def log_in(session_id: str, user_id: str, lifetime_ms: int = DAY_MS) -> OpenSession:
    return OpenSession(session_id, user_id, f"hash-{user_id}", "", lifetime_ms)


def run_after_anns_session_ends(world: World, command: Command, session: str = "") -> Outcome:
    """In one entry, promote Ann, refresh her old session, which moves its end into the past, and run the command."""
    world.now_ms += ADMINISTRATOR_SESSION_MS + HOUR_MS
    assert world.do(log_in("s-root", "root")).ok
    promoted, refreshed, outcome = world.batch(
        world.envelope(SetRole("ann", "admin"), session="s-root"),
        world.envelope(RotateSession("s-ann", 0, DAY_MS)),
        world.envelope(command, session=session),
    )
    assert promoted.ok and refreshed.result.expires_at_ms < world.now_ms
    return outcome


@pytest.mark.parametrize(("version", "code"), [(3, "ok"), (4, "unauthenticated")])
def test_expired_session_is_refused_before_its_deletion_from_rules_version_4(version: int, code: str) -> None:
    assert run_after_anns_session_ends(World(version=version), CloseSession(), "s-ann").code == code


@pytest.mark.parametrize(("version", "sessions"), [(3, ["s-ann", "new"]), (4, ["new"])])
def test_login_deletes_the_users_expired_sessions_from_rules_version_4(
    version: int, sessions: list[str]
) -> None:
    world = World(version=version)
    assert run_after_anns_session_ends(world, log_in("new", "ann")).ok
    assert world.state.accounts.sessions_by_user["ann"] == sessions


@pytest.mark.parametrize(("version", "is_due"), [(2, False), (3, True)])
def test_expired_session_schedules_cleanup_entry_from_rules_version_3(version: int, is_due: bool) -> None:
    world = World(version=version)
    assert run_after_anns_session_ends(world, log_in("new", "bob")).ok
    assert (world.state.due_ms == world.now_ms) == is_due


@pytest.mark.parametrize(("version", "code"), [(2, "ok"), (3, "busy"), (4, "ok")])
def test_commands_get_busy_error_until_expired_sessions_are_deleted_only_in_rules_version_3(
    version: int, code: str
) -> None:
    with limited({f"{LIMITS}.EXPIRED_SESSIONS_PER_ENTRY": 1}):
        world = World(version=version)
        for session_id in ("first", "second"):
            assert world.do(log_in(session_id, "ann", 1_000)).ok
        world.now_ms += 1_000
        assert world.book(user="bob").code == code


@pytest.mark.parametrize(("version", "left"), [(3, 0), (4, 1)])
def test_expired_login_failure_counters_are_deleted_in_batches_from_rules_version_4(
    version: int, left: int
) -> None:
    world = World(version=version)
    attempts = tuple((f"a{number}", 1) for number in range(EXPIRED_ROWS_PER_ENTRY + 1))
    for start in range(0, len(attempts), MAX_KEYS_COUNTED):
        assert world.do(CountLogIns(attempts[start : start + MAX_KEYS_COUNTED])).ok
    world.now_ms += PURGE_MS
    world.batch()
    assert len(world.state.accounts.login_failures) == left
    assert (world.state.due_ms == world.now_ms) == bool(left)


def test_leftover_expired_invitations_schedule_another_cleanup_entry() -> None:
    with limited({f"{LIMITS}.EXPIRED_ROWS_PER_ENTRY": 1}):
        world = World(version=4)
        for name in "ab":
            invitation = Invite(name, name.encode() * 32, "user", (), 1, HOUR_MS, "", "en")
            assert world.do(invitation, session="s-root").ok
        world.now_ms += HOUR_MS
        world.batch()
        assert (len(world.state.registration.invitations), world.state.due_ms) == (1, world.now_ms)
        world.batch()
        assert not world.state.registration.invitations


def erase_ann_after_a_change_of_address(world: World) -> None:
    for command in (
        SetNotifications("old@example.org", "en", (), 0),
        ConfirmAddress("old@example.org"),
        SetNotifications("new@example.org", "en", (), 0),
        EraseAccount("hash-ann"),
    ):
        assert world.do(command, session="s-ann").ok


def replaced_addresses(world: World) -> list[str]:
    events = [event for *_, event in world.state.feed.after(BEGINNING, 100)]
    return [event.address for event in events if isinstance(event, AddressReplaced)]


@pytest.mark.parametrize(("version", "address"), [(3, "old@example.org"), (4, "")])
def test_account_erasure_removes_previous_email_address_from_rules_version_4(
    version: int, address: str
) -> None:
    world = World(version=version)
    erase_ann_after_a_change_of_address(world)
    assert replaced_addresses(world) == [address]


def test_upgrade_to_rules_version_4_removes_addresses_of_previously_erased_users() -> None:
    world = World(version=3)
    erase_ann_after_a_change_of_address(world)
    for _ in range(6):
        # `scripts.tools.pinned_rules` raises the version two thirds through a test's log, which must be after the erasure.
        world.batch()
    assert replaced_addresses(world) == ["old@example.org"]
    assert world.do(RaiseVersion(4)).ok
    assert replaced_addresses(world) == [""]


@pytest.mark.parametrize(("version", "author", "reason"), [(3, "ann", "repairs"), (4, ERASED, "")])
def test_erasure_anonymises_author_of_pending_space_change_from_rules_version_4(
    version: int, author: str, reason: str
) -> None:
    world = World(version=version)
    assert world.do(SetRole("ann", "admin"), session="s-root").ok
    space = world.state.spaces.by_id["hq"]
    consent = ChangeConsent("", "cancel", "repairs", Review(0, "", world.now_ms))
    closure = ReviseSpace(
        "hq", space.revision, "HQ", space.timezone, 60, SpaceRules("hq"), ((0, MAX_CELL),), MAX_CELL, consent
    )
    commands = (closure, EraseAccount("hash-ann"))
    outcomes = world.batch(*(world.envelope(command, session="s-ann") for command in commands))
    assert [outcome.code for outcome in outcomes] == ["ok", "ok"]
    (change,) = world.state.pending_changes.by_revision.values()
    assert (change.by_user_id, change.reason) == (author, reason)


@pytest.mark.parametrize(("version", "has_identities"), [(2, False), (3, True)])
def test_snapshot_may_hold_identities_of_removed_sso_provider_from_rules_version_3(
    version: int, has_identities: bool
) -> None:
    with limited({f"{LIMITS}.ENTRY_WORK": 5}):
        world = World(version=version)
        assert world.do(PutProvider(replace(PROVIDER, first_login="create")), session="s-root").ok
        for name in ("carl", "dora", "emil"):
            claims = Claims(PROVIDER.id, PROVIDER.issuer, name, "", name, name, "", ())
            assert world.do(ProviderLogIn(f"flow-{name}", claims, name, f"s-{name}", HOUR_MS)).ok
        assert world.do(RemoveProvider(PROVIDER.id), session="s-root").ok
        assert bool(restore(world.state.freeze().chunks()).sso.identities) == has_identities
