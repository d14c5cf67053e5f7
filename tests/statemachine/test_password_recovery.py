"""Tests of password reset: one expiring link, sent only to a trusted address, with no account information leaked to the requester."""

import hashlib

from deskraft.statemachine.accounts.password_recovery.model import (
    AddressReplaced,
    AskReset,
    FinishReset,
    ResetAsked,
)
from deskraft.statemachine.accounts.tokens.model import MakeToken
from deskraft.statemachine.accounts.users.model import (
    ChangePassword,
    EndSessions,
    EraseAccount,
    PasswordChanged,
    SetBlocked,
)
from deskraft.statemachine.delivery.notifications.model import ConfirmAddress, SetNotifications
from deskraft.statemachine.limits import ADDRESS_TRUSTED_AFTER_MS, MAX_RESETS_PER_USER, RESET_MS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.versions import needed
from scripts.tools.model.builders import World
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences

DAY_MS = 24 * 3_600_000


def secret(name: str) -> bytes:
    return hashlib.sha256(name.encode()).digest()


def request(world: World, name: str = "r1", user: str = "ann", network: str = "c1") -> Outcome:
    return world.do(AskReset(name, secret(name), user, network), scope="reset:x")


def finish(world: World, name: str = "r1") -> Outcome:
    return world.do(FinishReset(secret(name), "hash-new"), scope="reset:y")


def assert_valid(world: World) -> None:
    assert complaints(world.state) == []
    assert differences(world.state) == []


def a_world(*, trusted: bool = True) -> World:
    """Create a world in which Ann has a confirmed address and Bob has none."""
    world = World()
    assert world.do(SetNotifications("ann@example.com", "en", (), 0), session="s-ann").ok
    assert world.do(ConfirmAddress("ann@example.com"), session="s-ann").ok
    if trusted:
        world.now_ms += ADDRESS_TRUSTED_AFTER_MS
    return world


def test_reset_link_works_once_and_revokes_sessions_and_tokens() -> None:
    world = a_world()
    assert world.do(MakeToken("t1", "x", secret("t1"), ("bookings:read",), DAY_MS), session="s-ann").ok
    assert request(world).ok
    assert_valid(world)
    assert finish(world, "another").code == "reset-ended"
    assert finish(world).ok
    assert PasswordChanged("ann", world.now_ms) in [event for _, event in world.applied.events]
    assert world.state.accounts.users["ann"].password_hash == "hash-new"
    assert world.state.user_sessions("ann") == []
    assert not world.state.accounts.tokens
    assert finish(world).code == "reset-ended"
    assert_valid(world)
    assert needed(AskReset("r", b"", "", ""), 1) == needed(FinishReset(b"", "h"), 1) == 2


def test_reset_link_ends_on_expiry_new_link_or_password_change() -> None:
    world = a_world()
    assert request(world).ok and request(world, "r2").ok
    assert finish(world).code == "reset-ended"
    world.now_ms += RESET_MS
    assert finish(world, "r2").code == "reset-ended"
    endings: tuple[Command, ...] = (ChangePassword("hash-ann", "hash-2"), EndSessions(""))
    for number, ending in enumerate(endings):
        assert request(world, f"e{number}").ok
        assert world.state.accounts.resets
        assert world.do(ending, session="s-ann").ok
        assert not world.state.accounts.resets
    assert_valid(world)


def test_reset_request_does_not_reveal_account_status() -> None:
    """The outcome and the event have the same form for a valid user, a user without an address, a blocked user and an unknown login."""
    world = a_world(trusted=False)
    assert world.do(SetBlocked("bob", blocked=True), session="s-root").ok
    world.now_ms += ADDRESS_TRUSTED_AFTER_MS
    seen = set()
    for number, user in enumerate(["ann"] * (MAX_RESETS_PER_USER + 1) + ["bob", "root", ""]):
        outcome = request(world, f"r{number}", user)
        seen.add((outcome.code, outcome.position, outcome.result))
        assert [event for _, event in world.applied.events] == [ResetAsked(user, world.now_ms)]
    assert seen == {("ok", 0, None)}
    assert [each.id for each in world.state.accounts.resets.values()] == [f"r{MAX_RESETS_PER_USER - 1}"]
    assert_valid(world)


def test_stolen_session_cannot_redirect_reset_link_at_once() -> None:
    """A new address is trusted only after a waiting period, and the previous address is notified of the change."""
    world = a_world()
    assert world.do(SetNotifications("thief@example.com", "en", (), 0), session="s-ann").ok
    assert world.state.notifications.settings["ann"].address == "ann@example.com", (
        "the new one is not confirmed"
    )
    assert world.do(ConfirmAddress("thief@example.com"), session="s-ann").ok
    events = [event for _, event in world.applied.events]
    assert AddressReplaced("ann", "ann@example.com", "en", world.now_ms) in events
    assert request(world, "r2").ok and not world.state.accounts.resets, "the waiting period has not passed"
    world.now_ms += ADDRESS_TRUSTED_AFTER_MS
    assert world.do(SetNotifications("thief@example.com", "ru", (), 0), session="s-ann").ok
    assert request(world, "r3").ok and world.state.accounts.resets
    assert_valid(world)


def test_erasing_account_deletes_reset_link() -> None:
    world = a_world()
    assert request(world).ok
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert not world.state.accounts.resets
    assert finish(world).code == "reset-ended"
    assert_valid(world)
