"""Tests of account deletion, the expiry of unused accounts, and the registration limit per network."""

import pytest

from deskraft.node.storage.new_cluster import _end_sessions
from deskraft.statemachine.accounts.deletion.model import AccountLapsing, DeleteAccount
from deskraft.statemachine.accounts.registration.model import RegisterUser, RegistrationRule, SetRegistration
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.tokens.model import MakeToken
from deskraft.statemachine.accounts.users.model import EndSessions, SetBlocked, SetStaff
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.passes.model import AccountKey, Adjustment, AdjustPasses, Lot
from deskraft.statemachine.protocol import Command
from scripts.tools.model.builders import DAY_MS, FREE_CELL, World
from scripts.tools.model.snapshot_roundtrip import differences


@pytest.fixture
def world() -> World:
    """Return a world in which unused accounts expire after 30 days and Ann has logged out."""
    made = World()
    assert made.do(EndSessions(""), session="s-ann").ok
    set_rule(made, RegistrationRule(lapse_days=30))
    return made


def set_rule(world: World, rule: RegistrationRule) -> None:
    session = f"s{world.requests}"
    world.do(OpenSession(session, "root", "hash-root", "", 1))
    assert world.do(SetRegistration(rule), scope="root", session=session).ok
    after(world, 0)


def after(world: World, days: int) -> list[str]:
    """Advance the clock by `days`, run the due sweeps, and return the ids of the users warned of account expiry."""
    world.now_ms += days * DAY_MS
    warned = []
    while world.state.due_ms is not None and world.state.due_ms < world.now_ms + 60_000:
        world.now_ms = max(world.now_ms, world.state.due_ms)
        world.batch()
        warned += [each.user_id for _, each in world.applied.events if isinstance(each, AccountLapsing)]
    assert not differences(world.state)
    return warned


def logins(world: World) -> set[str]:
    return set(world.state.accounts.users_by_login)


def test_an_unused_account_is_warned_and_then_erased(world: World) -> None:
    assert [after(world, days) for days in (15, 1, 13)] == [[], ["ann"], []]
    assert "ann" in logins(world)
    after(world, 1)
    assert logins(world) == {"admin", "bob"}
    assert [each.what for each in world.state.security.of("ann")] == ["account-lapsed"]


def test_an_account_is_kept_until_its_passes_have_expired(world: World) -> None:
    grant = Adjustment("grant", AccountKey("ann", "", "day"), Lot(1, 1, world.now_ms + 100 * DAY_MS))
    world.do(OpenSession("granting", "root", "hash-root", "", 1))
    assert world.do(AdjustPasses((grant,)), scope="root", session="granting").ok
    assert "ann" not in after(world, 99) + after(world, 2)
    assert "ann" in after(world, 20)


def test_account_is_warned_before_erasure_and_login_keeps_it(world: World) -> None:
    assert after(world, 400) == ["ann"]
    after(world, 13)
    assert world.do(OpenSession("again", "ann", "hash-ann", "", 1)).ok
    after(world, 2)
    assert "ann" in logins(world)


@pytest.mark.parametrize("days", [0, 100])
def test_changing_expiry_period_cancels_warning(world: World, days: int) -> None:
    assert after(world, 16) == ["ann"]
    set_rule(world, RegistrationRule(lapse_days=days))
    after(world, 400)
    assert "ann" in logins(world)


@pytest.mark.parametrize("why", ["blocked", "staff", "token", "booking"])
def test_blocked_accounts_staff_accounts_and_active_accounts_never_expire(world: World, why: str) -> None:
    far = FREE_CELL + 300 * 288
    acts: dict[str, tuple[Command, str]] = {
        "blocked": (SetBlocked("bob", True), "s-root"),
        "staff": (SetStaff("bob", ("hq",)), "s-root"),
        "token": (MakeToken("t", "t", bytes(32), ("bookings:read",), 300 * DAY_MS), "s-bob"),
        "booking": (world.booking(start=far, grid=world.grid((far, 1))), "s-bob"),
    }
    assert world.do(acts[why][0], session=acts[why][1]).ok
    for number in range(12):  # Add enough users for a sweep of several steps.
        world.do(RegisterUser(f"u{number}", "u", f"u{number}", "hash"))
    for _ in range(4):
        after(world, 40)
    assert logins(world) == {"admin", "bob"}


def test_only_admin_can_delete_another_account(world: World) -> None:
    world.booked(user="bob")
    tries = (("ann", "s-bob"), ("root", "s-root"), ("bob", "s-root"), ("bob", "s-root"))
    assert [world.do(DeleteAccount(who), session=by).code for who, by in tries] == [
        "forbidden",
        "forbidden",
        "ok",
        "user-not-found",
    ]
    assert world.state.bookings.by_id["b1"].status == "cancelled"


def test_registrations_in_one_batch_respect_network_limit(world: World) -> None:
    set_rule(world, RegistrationRule(per_network=2))
    wishes = [RegisterUser(f"u{at}", "u", f"u{at}", "hash", network=each) for at, each in enumerate("aaab")]
    assert [each.code for each in world.batch(*map(world.envelope, wishes))] == [
        "ok",
        "ok",
        "too-many-registrations",
        "ok",
    ]


def test_booking_made_between_inactivity_checks_prevents_account_expiry(world: World) -> None:
    assert after(world, 16) == ["ann"]
    world.do(OpenSession("desk", "root", "hash-root", "", DAY_MS))
    cell = FREE_CELL + 16 * 288
    want = world.booking(start=cell, grid=world.grid((cell, 1)))
    assert world.do(BookFor("ann", "", "", want), scope="root", session="desk").ok
    after(world, 15)
    assert "ann" in logins(world)


def test_backup_restore_cancels_expiry_warning(world: World) -> None:
    assert after(world, 16) == ["ann"]
    _end_sessions(world.state, Cause.RESTORE)
    after(world, 15)
    assert "ann" in logins(world)
