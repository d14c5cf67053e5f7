"""Tests of self-service account commands, account administration, erasure and login throttling."""

import msgspec
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.audit.model import NoteAct
from deskraft.statemachine.accounts.login_throttle import rules as login_throttle
from deskraft.statemachine.accounts.login_throttle.model import CountLogIns
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import (
    CloseSession,
    OpenSession,
    RotateSession,
    SessionEnded,
)
from deskraft.statemachine.accounts.users import erasure
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.accounts.users.model import (
    ERASED,
    AccountErased,
    BookingsErased,
    ChangePassword,
    EndSessions,
    EndSessionsOf,
    EraseAccount,
    ResetPassword,
    SetBlocked,
    SetRole,
    SetStaff,
)
from deskraft.statemachine.booking.bookings.model import BookingCancelled, CancelBooking
from deskraft.statemachine.booking.series.model import BookSeries
from deskraft.statemachine.event_log import BEGINNING
from deskraft.statemachine.protocol import KEEP_CLIENT_KEY_MS, Command
from deskraft.statemachine.snapshot.codec import table_checksums
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, PutSeat, SeatDetails
from deskraft.statemachine.spaces.spaces.rules import affected_by_seat, token_of
from deskraft.statemachine.state import State, restore
from scripts.tools.model.builders import DAY_MS, FREE_CELL, HOUR, HOUR_MS, MONTH_MS, OPEN_CELL, World
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences


def log_in(user: str, session: str = "", verified: str = "", clear_keys: tuple[str, ...] = ()) -> OpenSession:
    return OpenSession(session or f"s-{user}", user, verified or f"hash-{user}", "", MONTH_MS, clear_keys)


def same(world: World) -> None:
    """Assert that the state survives a snapshot round trip and that its derived indexes and invariants are intact."""
    restored = restore(world.state.freeze().chunks())
    assert restored.checksum() == world.state.checksum()
    assert differences(world.state) == []
    assert complaints(world.state) == []


def audited(world: World) -> list[tuple[str, str, str]]:
    return [(record.actor, record.what, record.subject) for record in world.state.audit]


# --- Self-service commands --------------------------------------------------------------------------------------


def test_a_changed_password_ends_all_other_sessions() -> None:
    world = World()
    world.do(log_in("ann", "s-2"), scope="login:ann")
    assert world.do(ChangePassword("hash-ann", "newer"), session="s-ann").ok
    assert list(world.state.accounts.sessions) == ["s-root", "s-ann", "s-bob"]
    assert world.state.accounts.users["ann"].password_hash == "newer"
    assert world.do(log_in("ann", "s-3"), scope="login:ann").code == "credentials-changed"
    assert world.do(log_in("ann", "s-3", "newer"), scope="login:ann").ok
    assert world.do(ChangePassword("hash-ann", "newest"), session="s-ann").code == "credentials-changed"
    assert world.do(ChangePassword("newer", ""), session="s-ann").code == "malformed"
    assert world.do(ChangePassword("newer", "x" * 513), session="s-ann").code == "malformed"
    same(world)


def test_user_can_end_one_session_or_all() -> None:
    world = World()
    for number in range(3):
        world.do(log_in("ann", f"t{number}"), scope="login:ann")
    assert world.do(EndSessions("t1"), session="s-ann").ok
    assert world.do(EndSessions("t1"), session="s-ann").code == "session-not-found"
    assert world.do(EndSessions("s-bob"), session="s-ann").code == "session-not-found", "another user's"
    assert [session.id for session in world.state.user_sessions("ann")] == ["s-ann", "t0", "t2"]
    assert world.do(EndSessions(""), session="s-ann").ok
    assert world.state.user_sessions("ann") == []
    assert [event.reason for _, event in world.applied.events if isinstance(event, SessionEnded)] == [
        "logged-out-everywhere"
    ] * 3
    assert world.do(CancelBooking("b1"), session="s-ann").code == "unauthenticated"


def test_command_scope_must_match_session_user() -> None:
    """A command with one user's idempotency scope and another user's session is unauthenticated."""
    world = World()
    assert world.do(world.booking(), scope="bob", session="s-ann").code == "unauthenticated"
    assert not world.state.bookings.by_id


# --- Administrator commands -------------------------------------------------------------------------------------


def test_blocked_user_is_logged_out_and_can_log_in_after_unblock() -> None:
    world = World()
    world.booked("b1")
    assert world.do(SetBlocked("ann", blocked=True), session="s-root").ok
    assert world.state.user_sessions("ann") == []
    assert world.book("b2", "A2").code == "unauthenticated"
    assert world.do(RotateSession("s-ann", 0, MONTH_MS), scope="session:s-ann").code == "unauthenticated"
    assert world.do(log_in("ann", "s-2"), scope="login:ann").code == "user-blocked"
    old = OpenSession("s-2", "ann", "hash-ann", "", MONTH_MS)
    assert world.do(old, scope="login:ann").code == "user-blocked"
    assert world.state.bookings.by_id["b1"].status == "confirmed", "what was booked stays"
    assert world.do(SetBlocked("ann", blocked=True), session="s-root").ok, "it is so already"
    same(world)
    assert world.do(SetBlocked("ann", blocked=False), session="s-root").ok
    assert not world.state.accounts.statuses
    assert world.do(log_in("ann"), scope="login:ann").ok
    assert audited(world) == [("root", "user-blocked", "ann"), ("root", "user-unblocked", "ann")]


def test_one_time_password_allows_only_password_change() -> None:
    world = World()
    assert world.do(ResetPassword("ann", "once"), session="s-root").ok
    assert world.state.user_sessions("ann") == []
    assert world.do(log_in("ann", "s-ann", "once"), scope="login:ann").ok
    same(world)
    assert world.book().code == "password-change-needed"
    assert world.do(NoteAct("x", "y", ""), session="s-ann").code == "password-change-needed"
    assert world.do(ChangePassword("once", "own"), session="s-ann").ok
    assert world.book().ok
    assert not world.state.accounts.statuses["ann"].must_change
    assert audited(world) == [("root", "password-reset", "ann")]


def test_one_time_password_expires_after_a_day() -> None:
    world = World()
    assert world.do(ResetPassword("ann", "once"), session="s-root").ok
    world.now_ms += limits.ONE_TIME_PASSWORD_MS - 1
    assert world.do(log_in("ann", "s-ann", "once"), scope="login:ann").ok
    world.now_ms += 1
    assert world.do(log_in("ann", "s-2", "once"), scope="login:ann").code == "one-time-password-ended"
    assert world.do(ChangePassword("once", "own"), session="s-ann").ok, "who is in may still choose another"
    assert world.do(log_in("ann", "s-3", "own"), scope="login:ann").ok


def test_logging_out_everywhere_clears_known_devices() -> None:
    world = World()
    assert world.do(EndSessions(""), session="s-ann").ok
    assert world.state.accounts.statuses["ann"].strange_before_ms == world.now_ms
    same(world)


def test_last_admin_cannot_be_demoted_blocked_or_erased() -> None:
    world = World()
    assert world.do(SetRole("root", "user"), session="s-root").code == "last-administrator"
    assert world.do(SetBlocked("root", blocked=True), session="s-root").code == "last-administrator"
    assert world.do(EraseAccount("hash-root"), session="s-root").code == "last-administrator"
    assert world.do(SetRole("ann", "admin"), session="s-root").ok
    assert world.do(SetRole("ann", "admin"), session="s-root").ok, "it is so already"
    assert world.do(SetBlocked("ann", blocked=True), session="s-root").ok
    assert world.do(SetRole("root", "user"), session="s-root").code == "last-administrator", "ann is blocked"
    assert world.do(SetBlocked("ann", blocked=False), session="s-root").ok
    assert world.do(SetRole("root", "user"), session="s-root").ok
    assert world.do(SetRole("root", "admin"), session="s-root").code == "forbidden"
    assert [what for _, what, _ in audited(world)] == [
        "user-promoted",
        "user-blocked",
        "user-unblocked",
        "user-demoted",
    ]
    same(world)


def test_an_administrator_logs_a_user_out_everywhere() -> None:
    """The user can log in again. If there is no session to end, no audit record is written."""
    world = World()
    world.do(log_in("ann", "t1"), scope="login:ann")
    assert world.do(EndSessionsOf("ann"), session="s-root").ok
    assert [event.reason for _, event in world.applied.events if isinstance(event, SessionEnded)] == [
        "ended-by-administrator"
    ] * 2
    assert world.state.user_sessions("ann") == []
    assert world.do(EndSessionsOf("ann"), session="s-root").ok
    assert [(each.what, each.subject) for each in world.state.audit] == [("sessions-ended", "ann")]
    assert world.do(log_in("ann", "t2"), scope="login:ann").ok
    assert world.do(EndSessionsOf("root"), session="s-root").ok, "oneself too"
    assert world.do(NoteAct("a", "b", "c"), session="s-root").code == "unauthenticated"


@pytest.mark.parametrize(
    "command",
    [
        SetBlocked("bob", blocked=True),
        EndSessionsOf("bob"),
        ResetPassword("bob", "h"),
        SetRole("bob", "admin"),
        SetStaff("bob", ("hq",)),
        NoteAct("a", "b", "c"),
    ],
    ids=lambda command: type(command).__name__,
)
def test_admin_commands_are_forbidden_for_regular_user(command: Command) -> None:
    world = World()
    before = world.state.accounts.users, world.state.accounts.sessions.copy()
    assert world.do(command, session="s-ann").code == "forbidden"
    assert (world.state.accounts.users, world.state.accounts.sessions) == before
    assert not len(world.state.audit)
    if not isinstance(command, NoteAct):
        nobody = msgspec.structs.replace(command, user_id="nobody")
        assert world.do(nobody, session="s-root").code == "user-not-found"


def test_audit_record_can_be_written_for_action_performed_outside_state_machine() -> None:
    world = World()
    assert world.do(NoteAct("member-removed", "n3", "why not"), session="s-root").ok
    (record,) = world.state.audit
    assert (record.actor, record.what, record.subject, record.detail) == (
        "root",
        "member-removed",
        "n3",
        "why not",
    )
    assert (record.index, record.position) == (world.state.index, 0)
    same(world)


# --- Erasure ----------------------------------------------------------------------------------------------------


def everything_of(world: World) -> None:
    """Create the user "walburga" with past, cancelled, recurring and live bookings, a session and stored idempotency keys."""
    keys = {"keep_ms": KEEP_CLIENT_KEY_MS, "fingerprint": b"f" * 16}
    register = RegisterUser("u-17", "Walburga", "walburga", "argon2-of-walburga")
    assert world.do(register, scope="login:walburga", key="k1", **keys).ok
    login = OpenSession("s-u-17", "u-17", "argon2-of-walburga", "", MONTH_MS, ())
    assert world.do(login, scope="login:walburga", key="k2", **keys).ok
    rotate = RotateSession("s-u-17", 0, MONTH_MS)
    assert world.do(rotate, scope="session:s-u-17", key="k3", **keys).ok
    assert world.booked("live", "A1", FREE_CELL + 4 * HOUR, user="u-17")
    assert world.booked("over", "A2", FREE_CELL, user="u-17")
    assert world.booked("cancelled", "A3", user="u-17")
    assert world.cancel("cancelled", user="u-17").ok
    assert world.do(world.booking("keyed", "A4"), session="s-u-17", key="k4", **keys).ok
    assert world.cancel("keyed", user="root").ok, "by an administrator: it has a history"
    assert "keyed" in world.state.bookings.steps_by_booking
    weekly = (world.booking("weekly", "A5", FREE_CELL + 8 * HOUR),)
    assert world.do(BookSeries("series-1", "FREQ=WEEKLY;COUNT=1", True, weekly), session="s-u-17").ok
    world.now_ms += 4 * HOUR_MS
    world.batch()


def test_an_erased_user_leaves_no_personal_data() -> None:
    world = World()
    everything_of(world)
    written = b"".join(world.state.freeze().chunks())
    assert b"walburga" in written
    assert world.do(EraseAccount("argon2-of-walburga"), session="s-u-17").ok
    cancelled = [event for _, event in world.applied.events if isinstance(event, BookingCancelled)]
    assert [(event.booking.id, event.booking.user_id, event.by_user_id) for event in cancelled] == [
        ("weekly", ERASED, ERASED),
        ("live", ERASED, ERASED),
    ]
    (over,) = [event for _, event in world.applied.events if isinstance(event, BookingsErased)]
    assert sorted(over.booking_ids) == ["cancelled", "keyed", "over"]
    assert any(isinstance(event, AccountErased) for _, event in world.applied.events)
    written = b"".join(world.state.freeze().chunks())
    for text in (b"Walburga", b"walburga", b"argon2-of-walburga", b"s-u-17", b"series-1"):
        assert text not in written, text
    events = [event for _, _, event in world.state.feed.after(BEGINNING, 1_000)]
    mine = [event for event in events if b"u-17" in msgspec.msgpack.encode(event)]
    assert {type(event) for event in mine} == {SessionEnded, AccountErased}, "those of the erasure itself"
    assert {booking.user_id for booking in world.state.bookings.by_id.values()} == {ERASED}
    assert world.state.bookings.by_id["over"].status == "confirmed", "still counted"
    assert world.state.seat_cells("hq", "A1", FREE_CELL // 288) == 0, "the live one is free again"
    assert audited(world) == [("root", "booking-cancelled", "u-17"), (ERASED, "account-erased", "u-17")]
    same(world)
    world.now_ms += DAY_MS
    world.batch()
    same(world)
    assert not world.state.idempotency.outcomes


def test_erased_login_can_be_reused_but_user_id_cannot() -> None:
    world = World()
    assert world.do(EraseAccount("hash-bob"), session="s-ann").code == "credentials-changed"
    assert world.do(EraseAccount("hash-ann"), session="s-ann").ok
    assert world.do(RegisterUser("ann", "ann", "ann", "h"), scope="login:ann").code == "duplicate-id"
    assert world.do(log_in("ann", "s-2", ""), scope="login:ann").code == "credentials-changed"
    empty = OpenSession("s-2", "ann", "", "", MONTH_MS, ())
    assert world.do(empty, scope="login:ann").code == "credentials-changed"
    assert world.do(SetBlocked("ann", blocked=True), session="s-root").code == "user-not-found"
    assert world.do(RegisterUser("ann2", "ann", "ann", "h"), scope="login:ann").ok
    same(world)


def test_retried_erasure_returns_stored_outcome() -> None:
    world = World()
    terms: dict[str, object] = {"key": "k", "keep_ms": KEEP_CLIENT_KEY_MS, "session": "s-ann"}
    first = world.do(EraseAccount("hash-ann"), **terms)
    assert first.ok
    assert world.do(EraseAccount("hash-ann"), **terms) == first


def test_erasing_many_bookings_takes_several_entries(monkeypatch: pytest.MonkeyPatch) -> None:
    """The account is deleted at once, and its bookings follow, newest first. A restored state resumes the erasure."""
    monkeypatch.setattr(erasure, "ERASE_STEP", 3)
    world = World()
    for number in range(8):
        seat, hour = f"A{number % 4 + 1}", number // 4 * HOUR
        world.booked(f"b{number}", seat, FREE_CELL + hour)
    world.booked("bob1", "A5", user="bob")
    world.do(EraseAccount("hash-bob"), session="s-bob")
    assert not world.state.accounts.erasing
    world.do(EraseAccount("hash-ann"), session="s-ann")
    assert list(world.state.accounts.erasing) == ["ann"]
    other = World(restore(world.state.freeze().chunks()), populated=False)
    for left in (2, 0, 0):
        for each in (world, other):
            each.batch()
        assert len(world.state.bookings.by_user.get("ann", ())) == left
        assert world.state.checksum() == other.state.checksum()
        assert world.state.digest == other.state.digest
        same(world)
    assert {booking.status for booking in world.state.bookings.by_id.values()} == {"cancelled"}


@pytest.mark.parametrize("step", [1, 2, 3, 500])
def test_erased_user_is_named_only_in_the_erasure_event(step: int, monkeypatch: pytest.MonkeyPatch) -> None:
    """This holds for any step size, even if a seat change emits an event for a booking that is not anonymised yet."""
    monkeypatch.setattr(erasure, "ERASE_STEP", step)
    world = World()
    world.booked("b0", "A1")  # The oldest booking is anonymised last.
    for number in range(1, 10):
        world.booked(f"b{number}", f"A{number % 5 + 2}", FREE_CELL + number // 5 * HOUR)
    world.do(EraseAccount("hash-ann"), session="s-ann")
    details = SeatDetails("hq", "A1", "A1", retired=True)
    touched = affected_by_seat(world.state, details, world.now_ms)
    consent = ChangeConsent(token_of(touched), "keep", "for Ann")
    assert world.do(
        PutSeat(world.state.spaces.by_id["hq"].revision, False, details, consent), session="s-root"
    ).ok
    assert len(touched) == (step < 10)
    while world.state.accounts.erasing:
        world.batch()
    rows = world.state.feed.after((0, 0), 1_000)
    naming = [event for index, _, event in rows if "'ann'" in repr(event)]
    assert AccountErased("ann", world.now_ms) in naming
    if step < 10:  # If the erasure fits into one entry, the other events of that entry name the user too.
        assert len(naming) == 1


def test_snapshot_in_progress_is_unaffected_by_later_erasure() -> None:
    world = World()
    everything_of(world)
    before = world.state.checksum()
    frozen = world.state.freeze()
    chunks = frozen.chunks()
    first = next(chunks)
    world.do(EraseAccount("argon2-of-walburga"), session="s-u-17")
    world.now_ms += 2 * DAY_MS
    world.batch()
    assert restore([first, *chunks]).checksum() == before


# --- Failed logins ----------------------------------------------------------------------------------------------


def test_login_delay_doubles_up_to_cap() -> None:
    assert [login_throttle.delay_ms("n1", count) for count in range(4, 12)] == [
        0, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000
    ]  # fmt: skip
    assert login_throttle.delay_ms("l1", 19) == 0
    assert [login_throttle.delay_ms("l1", count) for count in (20, 21, 30, 1_000)] == [
        1_000,
        2_000,
        15_000,
        15_000,
    ]
    assert login_throttle.delay_ms("d1", 1_000) == 60_000


def test_login_failures_accumulate_and_successful_login_clears_them() -> None:
    world = World()
    assert world.do(CountLogIns((("n1", 4), ("l1", 4)))).ok
    world.now_ms += 1_000
    assert world.do(CountLogIns((("n1", 2),))).ok
    assert (
        world.state.accounts.login_failures["n1"].count,
        world.state.accounts.login_failures["n1"].last_ms,
    ) == (6, world.now_ms)
    assert list(world.state.accounts.login_failures) == ["l1", "n1"], (
        "those that are quiet for longest stand first"
    )
    same(world)
    assert world.do(log_in("ann", "s-2", clear_keys=("n1", "l1", "d1")), scope="login:ann").ok
    assert not world.state.accounts.login_failures
    assert world.do(log_in("ann", "s-3", clear_keys=("n1",) * 9), scope="login:ann").code == "malformed"


def test_login_failures_expire_by_log_time() -> None:
    world = World()
    world.do(CountLogIns((("n1", 4),)))
    world.now_ms += login_throttle.PURGE_MS - 1
    world.do(CountLogIns((("n2", 4),)))
    world.now_ms += 1
    world.batch()
    assert list(world.state.accounts.login_failures) == ["n2"]


def test_login_failure_table_evicts_least_recently_used(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(login_throttle, "MAX_FAILURE_ROWS", 3)
    world = World()
    for number in range(9):
        world.do(CountLogIns(((f"n{number}", 1), ("l-victim", 1))))
    assert list(world.state.accounts.login_failures) == ["n7", "n8", "l-victim"], (
        "who is attacked all the time stays"
    )


@pytest.mark.parametrize(
    "failures",
    [(), (("n1", 0),), (("x1", 1),), (("n", 1),), (("n" * 65, 1),), (("n1", 1_001),), (("n1", 1),) * 65],
    ids=str,
)
def test_invalid_login_failure_counts_are_malformed(failures: tuple[tuple[str, int], ...]) -> None:
    assert len(failures) <= limits.MAX_KEYS_COUNTED + 1
    world = World()
    assert world.do(CountLogIns(failures)).code == "malformed"
    assert not world.state.accounts.login_failures


# --- Random command sequences -----------------------------------------------------------------------------------

_PEOPLE = st.sampled_from(["root", "ann", "bob", "nobody"])
_HASHES = st.sampled_from([f"hash-{user}" for user in ("root", "ann", "bob")] + ["newer"])
_SESSIONS = st.sampled_from(["s-root", "s-root", "s-ann", "s-bob", "t1", "t2"])
_KEYS = st.sampled_from(["n1", "n2", "l1", "d1"])
_COMMANDS = st.one_of(
    st.builds(
        lambda sid, user, h: OpenSession(sid, user, h, "", MONTH_MS, ("n1",)), _SESSIONS, _PEOPLE, _HASHES
    ),
    st.builds(ChangePassword, _HASHES, st.just("newer")),
    st.builds(EndSessions, st.sampled_from(["", "t1", "t2", "s-ann"])),
    st.builds(SetBlocked, _PEOPLE, st.booleans()),
    st.builds(EndSessionsOf, _PEOPLE),
    st.builds(ResetPassword, _PEOPLE, st.just("newer")),
    st.builds(SetRole, _PEOPLE, st.sampled_from(["user", "admin"])),
    st.builds(EraseAccount, _HASHES),
    st.builds(lambda key, count: CountLogIns(((key, count),)), _KEYS, st.integers(1, 9)),
    st.builds(NoteAct, st.just("member-added"), st.just("n4"), st.just("")),
    st.builds(lambda user: RegisterUser(f"{user}2", user, user, f"hash-{user}"), _PEOPLE),
    st.builds(CancelBooking, st.sampled_from(["b0", "b1", "b2"])),
    st.just(CloseSession()),
    # A tuple stands for a booking; the test builds the command, which needs the world's grid.
    st.tuples(st.integers(0, 3), st.integers(1, 3)).map(lambda place: place),
)


@pytest.mark.system
@settings(max_examples=30, deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.data())
def test_random_commands_keep_replicas_equal_and_one_admin_active(data: st.DataObject) -> None:
    """Apply random commands for three users to two states, one of which is restored before some entries.

    Digests and tables must stay equal, retries must change nothing, and an unblocked administrator must always exist.
    """
    one = World()
    other = World(restore(one.state.freeze().chunks()), populated=False)
    other.requests = one.requests
    booked = 0
    for number in range(data.draw(st.integers(3, 14), label="entries")):
        command = data.draw(_COMMANDS, label="command")
        session = data.draw(_SESSIONS, label="session")
        living = one.state.accounts.sessions.get(session)
        scope = living.user_id if living is not None else "ann"
        if isinstance(command, tuple):
            start = FREE_CELL + command[0] * HOUR
            command = one.booking(f"b{booked}", f"A{command[1]}", start, grid=one.grid((OPEN_CELL, 14)))
            booked += 1
        if data.draw(st.booleans(), label="restored"):
            other.state = restore(other.state.freeze().chunks())
        terms: dict[str, object] = {"scope": scope, "session": session, "key": f"k{number}"}
        first = one.do(command, **terms)
        events = one.applied.events
        assert other.do(command, **terms) == first
        assert other.applied.events == events
        assert one.state.digest == other.state.digest
        assert one.state.checksum() == other.state.checksum()
        assert complaints(one.state) == []
        assert any(
            user.role == "admin" and not users.is_blocked(one.state, user.id)
            for user in one.state.accounts.users.values()
        )
        for blocked in one.state.accounts.statuses.values():
            assert not (blocked.blocked_at_ms and one.state.user_sessions(blocked.user_id))
        if first.ok:
            before = table_checksums(one.state)
            again = one.do(command, **terms)
            other.do(command, **terms)
            assert again == first
            assert not one.applied.events
            assert table_checksums(one.state) == before


def test_empty_state_has_no_administrators() -> None:
    assert not State().accounts.administrators
