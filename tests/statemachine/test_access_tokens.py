"""Tests of access tokens: the user they act for, the commands they cannot run, and their revocation and expiry."""

import pytest

from deskraft.statemachine.accounts.groups.model import PutGroup
from deskraft.statemachine.accounts.sessions.model import CloseSession, RotateSession
from deskraft.statemachine.accounts.tokens.model import (
    AccessToken,
    MakeToken,
    NoteTokenUse,
    RevokeToken,
    TokenMade,
    TokenRevoked,
)
from deskraft.statemachine.accounts.users.model import (
    ChangePassword,
    EndSessions,
    EndSessionsOf,
    EraseAccount,
    ResetPassword,
    SetBlocked,
)
from deskraft.statemachine.booking.bookings.model import Booking, CancelBooking
from deskraft.statemachine.delivery.notifications.model import SetNotifications
from deskraft.statemachine.limits import MAX_TOKENS_PER_USER
from deskraft.statemachine.protocol import KEEP_CLIENT_KEY_MS, Command
from deskraft.statemachine.snapshot.codec import table_checksums
from deskraft.statemachine.store import idempotency
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import DAY_MS, World
from tests.statemachine.support.accounts import make_token
from tests.statemachine.support.worlds import assert_valid


@pytest.fixture
def world() -> World:
    world = World()
    assert isinstance(make_token(world).result, AccessToken)
    assert [event for _, event in world.applied.events] == [TokenMade("ann", "t1", world.now_ms)]
    return world


def test_token_acts_only_for_its_owner(world: World) -> None:
    outcome = world.do(world.booking("b1"), scope="ann", session="t1")
    assert isinstance(outcome.result, Booking) and outcome.result.user_id == "ann"
    assert world.do(CancelBooking("b1"), scope="bob", session="t1").code == "unauthenticated", (
        "not for others"
    )
    assert world.do(CancelBooking("b1"), scope="ann", session="t1").ok
    assert_valid(world)
    assert needed(MakeToken("t", "n", b"", ("x",), 1), 1) == 2


@pytest.mark.parametrize(
    "command",
    [
        ChangePassword("hash-ann", "new"),
        CloseSession(),
        EndSessions(""),
        EndSessions("t1"),
        EraseAccount("hash-ann"),
        SetNotifications("thief@example.com", "en", (), 0),
        RevokeToken("t1"),
        MakeToken("t2", "more", bytes(32), ("bookings:write",), DAY_MS),
    ],
    ids=str,
)
def test_token_cannot_manage_account_or_credentials(world: World, command: Command) -> None:
    before = table_checksums(world.state)
    assert world.do(command, scope="ann", session="t1").code == "forbidden"
    assert "t1" in world.state.accounts.tokens
    assert table_checksums(world.state) == before


def test_access_token_cannot_be_used_as_login_session(world: World) -> None:
    assert world.do(RotateSession("t1", 0, DAY_MS), scope="session:t1").code == "unauthenticated"
    assert world.do(EndSessions("t1"), session="s-ann").code == "session-not-found"
    assert [each.id for each in world.state.user_sessions("ann")] == ["s-ann"]


@pytest.mark.parametrize(
    ("command", "session", "lives"),
    [
        (RevokeToken("t1"), "s-ann", False),
        (EndSessions(""), "s-ann", False),
        (EndSessionsOf("ann"), "s-root", False),
        (SetBlocked("ann", blocked=True), "s-root", False),
        (ResetPassword("ann", "once"), "s-root", False),
        (EraseAccount("hash-ann"), "s-ann", False),
        (ChangePassword("hash-ann", "new"), "s-ann", False),
        (CloseSession(), "s-ann", True),
    ],
    ids=str,
)
def test_security_commands_revoke_token_but_logout_does_not(
    world: World, command: Command, session: str, lives: bool
) -> None:
    assert world.do(command, session=session).ok
    assert (TokenRevoked("ann", "t1", world.now_ms) in [event for _, event in world.applied.events]) == (
        not lives
    )
    assert world.do(world.booking("b1"), scope="ann", session="t1").ok == lives
    assert_valid(world)


def test_admin_revokes_tokens_of_user_without_sessions(world: World) -> None:
    assert world.do(CloseSession(), session="s-ann").ok
    assert world.do(EndSessionsOf("ann"), session="s-root").ok
    assert not world.state.accounts.tokens


def test_token_expires(world: World) -> None:
    assert make_token(world, "t2", days=60).ok
    world.now_ms += 30 * DAY_MS
    assert world.do(world.booking("b1"), scope="ann", session="t1").code == "unauthenticated"
    assert list(world.state.accounts.tokens) == ["t2"]
    assert_valid(world)


def test_token_use_is_recorded_once_per_day(world: World) -> None:
    """Reads add no log entries, and a node that reports a token's use too often changes nothing."""
    first = world.now_ms
    for hours, noted in ((0, first), (23, first), (24, first + DAY_MS)):
        world.now_ms = first + hours * 3_600_000
        assert world.do(NoteTokenUse("t1"), scope="token-use").ok
        assert world.applied.events == []
        assert world.state.accounts.tokens["t1"].used_at_ms == noted
    assert world.do(NoteTokenUse("gone"), scope="token-use").ok
    assert_valid(world)


def test_audit_record_names_the_token_used() -> None:
    world = World()
    assert make_token(world, "t1", "root").ok
    assert world.do(PutGroup("one", "One", new=True), scope="root", session="t1").ok
    assert world.do(PutGroup("two", "Two", new=True), session="s-root").ok
    assert [(each.actor, each.subject, each.token) for each in world.state.audit] == [
        ("root", "one", "t1"),
        ("root", "two", ""),
    ]
    assert_valid(world)


def test_refused_token_command_does_not_leak_into_next_audit_record(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Otherwise a node that restored a snapshot between the two commands would write a different audit record from its peers."""
    monkeypatch.setattr(idempotency, "MAX_CLIENT_KEYS", 0)
    lasting = KEEP_CLIENT_KEY_MS
    assert world.do(world.booking("b1"), scope="ann", session="t1", keep_ms=lasting).code == "too-many-keys"
    assert world.do(PutGroup("one", "One", new=True), session="s-root").ok
    assert [each.token for each in world.state.audit] == [""]


def test_invalid_and_excess_tokens_are_refused(world: World) -> None:
    assert make_token(world, "t1").code == "malformed", "there is one of this id"
    assert make_token(world, "t2", days=400).code == "malformed"
    assert world.do(RevokeToken("t1"), session="s-bob").code == "token-not-found"
    for number in range(2, MAX_TOKENS_PER_USER + 1):
        assert make_token(world, f"t{number}").ok
    assert make_token(world, "more").code == "too-many-tokens"
    assert make_token(world, "his", "bob").ok
