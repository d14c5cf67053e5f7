"""Tests of cluster bootstrap, registration and sessions."""

import pytest

from deskraft.statemachine import limits
from deskraft.statemachine.accounts.display_names.model import SetDisplayName
from deskraft.statemachine.accounts.registration import rules as registration
from deskraft.statemachine.accounts.registration.model import RegisterUser, UserRegistered
from deskraft.statemachine.accounts.sessions.model import (
    CloseSession,
    OpenSession,
    PasswordRehashed,
    RotateSession,
    Session,
    SessionEnded,
    SessionOpened,
    SessionRotated,
)
from deskraft.statemachine.accounts.users.model import SetRole
from deskraft.statemachine.cluster.bootstrap.model import BirthCluster, ClusterBorn
from deskraft.statemachine.spaces.spaces.model import NewSpace, Seat, SpaceCreated
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import (
    DAY_MS,
    HOUR_MS,
    MONTH_MS,
    NOW_MS,
    World,
    bootstrap_command,
    new_space,
)


def test_bootstrap_creates_admin_and_spaces() -> None:
    world = World(populated=False)
    assert not world.state.bootstrapped
    outcome = world.do(bootstrap_command(new_space("hq"), new_space("loft", 30)))
    assert outcome.ok
    assert world.state.bootstrapped
    assert world.state.accounts.users["root"].role == "admin"
    assert list(world.state.spaces.by_id) == ["hq", "loft"]
    assert [type(event) for _, event in world.applied.events] == [
        UserRegistered,
        SpaceCreated,
        SpaceCreated,
        ClusterBorn,
    ]
    assert [position for position, _ in world.applied.events] == [0, 1, 2, 3]
    assert [space.revision for space in world.state.spaces.by_id.values()] == ["1.1", "1.2"]
    assert (outcome.index, outcome.position) == (1, 3)


def test_second_bootstrap_is_refused() -> None:
    world = World()
    before = world.state.spaces.by_id.copy()
    assert world.do(bootstrap_command(new_space("other"))).code == "already-born"
    assert world.state.spaces.by_id == before


def test_commands_are_refused_before_bootstrap() -> None:
    world = World(populated=False)
    command = RegisterUser("ann", "ann", "ann", "hash")
    assert world.do(command, key="k").code == "not-born"
    assert world.do(bootstrap_command()).ok
    assert world.do(command, key="k").ok, "not-born is not remembered"


@pytest.mark.parametrize(
    "space",
    [
        new_space("", 60),
        new_space("x" * 65, 60),
        new_space("hq", 0),
        new_space("hq", 7),
        new_space("hq", 1445),
        new_space("hq", 60, ()),
        new_space("hq", 60, ("A1", "A1")),
        new_space("hq", 60, tuple(f"S{i}" for i in range(limits.MAX_SEATS_PER_SPACE + 1))),
        NewSpace("hq", "HQ", "Europe/Moscow", -1, 600, 60, (Seat("A1", "A1"),)),
        NewSpace("hq", "HQ", "Europe/Moscow", 0, 1441, 60, (Seat("A1", "A1"),)),
    ],
)
def test_bootstrap_with_invalid_space_is_malformed(space: NewSpace) -> None:
    world = World(populated=False)
    assert world.do(bootstrap_command(space)).code == "malformed"
    assert world.do(bootstrap_command(new_space("hq"), new_space("hq"))).code == "malformed"
    assert not world.state.bootstrapped
    assert not world.state.accounts.users


def test_bootstrap_without_admin_is_malformed() -> None:
    world = World(populated=False)
    assert world.do(BirthCluster("", "Admin", "admin", "hash", (new_space(),))).code == "malformed"
    assert world.do(BirthCluster("root", "Admin", "admin", "", (new_space(),))).code == "malformed"


def test_registered_user_is_found_by_login() -> None:
    world = World()
    outcome = world.do(RegisterUser("eve", "Ève", "eve", "hash"))
    assert outcome.ok
    user = world.state.user_by_login_key("eve")
    assert user is not None
    assert user == outcome.result
    assert (user.login, user.role, user.created_at_ms) == ("Ève", "user", NOW_MS)
    assert user.revision == f"{outcome.index}.{outcome.position}"
    assert world.state.user_by_login_key("nobody") is None


def test_duplicate_login_or_user_id_is_refused() -> None:
    world = World()
    assert world.do(RegisterUser("other", "ANN", "ann", "hash")).code == "login-taken"
    assert world.do(RegisterUser("ann", "Ann2", "ann2", "hash")).code == "duplicate-id"
    assert len(world.state.accounts.users) == 3


def test_number_of_users_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(registration, "MAX_USERS", 3)
    assert World().do(RegisterUser("eve", "eve", "eve", "hash")).code == "too-many-users"


def test_only_admin_can_register_admin() -> None:
    world = World()
    command = RegisterUser("eve", "eve", "eve", "hash", "admin")
    assert world.do(command).code == "unauthenticated"
    assert world.do(command, session="s-ann").code == "unauthenticated"
    assert world.do(command, session="s-root").ok


def test_a_user_without_a_name_is_malformed() -> None:
    world = World()
    assert world.do(RegisterUser("eve", "", "eve", "hash")).code == "malformed"
    assert world.do(RegisterUser("eve", "eve", "eve", "h" * 513)).code == "malformed"


def test_login_creates_session_that_expires() -> None:
    world = World()
    outcome = world.do(OpenSession("s1", "ann", "hash-ann", "", HOUR_MS))
    session = outcome.result
    assert isinstance(session, Session)
    assert session == Session("s1", "ann", 0, NOW_MS, NOW_MS, NOW_MS + HOUR_MS, f"{outcome.index}.0")
    assert isinstance(world.applied.events[0][1], SessionOpened)
    assert world.state.session("s1", NOW_MS + HOUR_MS - 1) == session
    assert world.state.session("s1", NOW_MS + HOUR_MS) is None
    world.now_ms += HOUR_MS
    assert world.do(CloseSession(), session="s1").code == "unauthenticated"
    assert "s1" not in world.state.accounts.sessions


def test_login_with_outdated_password_hash_is_refused() -> None:
    world = World()
    assert world.do(OpenSession("s1", "ann", "old-hash", "", HOUR_MS)).code == "credentials-changed"
    assert world.do(OpenSession("s1", "nobody", "hash", "", HOUR_MS)).code == "credentials-changed"


def test_login_can_replace_password_hash() -> None:
    world = World()
    outcome = world.do(OpenSession("s1", "ann", "hash-ann", "newer", HOUR_MS))
    assert [type(event) for _, event in world.applied.events] == [PasswordRehashed, SessionOpened]
    user = world.state.accounts.users["ann"]
    assert (user.password_hash, user.revision) == ("newer", f"{outcome.index}.0")
    assert outcome.position == 1
    assert world.do(OpenSession("s2", "ann", "hash-ann", "", HOUR_MS)).code == "credentials-changed"


@pytest.mark.parametrize(("version", "name"), [(3, ""), (VERSION, "Ann Lee")])
def test_password_rehash_keeps_display_name_from_rules_version_4(version: int, name: str) -> None:
    world = World(version=version)
    assert world.do(SetDisplayName("ann", "Ann Lee"), session="s-ann").ok
    assert world.do(OpenSession("s1", "ann", "hash-ann", "newer", HOUR_MS)).ok
    assert world.state.accounts.users["ann"].display_name == name


def test_duplicate_session_id_is_refused() -> None:
    assert World().do(OpenSession("s-bob", "ann", "hash-ann", "", HOUR_MS)).code == "duplicate-id"


@pytest.mark.parametrize("lifetime_ms", [0, -1, limits.MAX_SESSION_LIFETIME_MS + 1])
def test_invalid_session_lifetime_is_malformed(lifetime_ms: int) -> None:
    world = World()
    assert world.do(OpenSession("s1", "ann", "hash-ann", "", lifetime_ms)).code == "malformed"
    assert world.do(RotateSession("s-ann", 0, lifetime_ms)).code == "malformed"
    assert world.do(OpenSession("", "ann", "hash-ann", "", HOUR_MS)).code == "malformed"
    assert world.do(OpenSession("s1", "ann", "hash-ann", "x" * 513, HOUR_MS)).code == "malformed"


def test_oldest_session_is_evicted_at_session_limit() -> None:
    world = World()
    for number in range(limits.MAX_SESSIONS_PER_USER - 1):
        assert world.do(OpenSession(f"s{number}", "ann", "hash-ann", "", MONTH_MS)).ok
    assert world.do(RotateSession("s-ann", 0, MONTH_MS)).ok, "a rotation makes nobody younger"
    outcome = world.do(OpenSession("last", "ann", "hash-ann", "", MONTH_MS))
    assert outcome.ok
    assert world.applied.events[0][1] == SessionEnded("s-ann", "ann", "displaced", NOW_MS)
    assert outcome.position == 1
    assert "s-ann" not in world.state.accounts.sessions
    assert "s0" in world.state.accounts.sessions
    assert len(world.state.accounts.sessions_by_user["ann"]) == limits.MAX_SESSIONS_PER_USER


def test_token_refresh_increments_generation_but_keeps_maximum_lifetime() -> None:
    world = World()
    world.now_ms += DAY_MS
    outcome = world.do(RotateSession("s-ann", 0, MONTH_MS))
    session = world.state.accounts.sessions["s-ann"]
    assert outcome.result == session
    assert (session.generation, session.rotated_at_ms) == (1, world.now_ms)
    assert session.created_at_ms == NOW_MS
    assert isinstance(world.applied.events[0][1], SessionRotated)
    assert session.expires_at_ms == NOW_MS + limits.SESSION_MS, "however often it is used"
    world.now_ms = session.expires_at_ms
    world.batch()
    assert "s-ann" not in world.state.accounts.sessions


def test_token_refresh_extends_session() -> None:
    world = World()
    assert world.do(OpenSession("s1", "ann", "hash-ann", "", HOUR_MS)).ok
    world.now_ms += HOUR_MS // 2
    assert world.do(RotateSession("s1", 0, HOUR_MS)).ok
    world.now_ms += HOUR_MS - 1
    world.batch()
    assert "s1" in world.state.accounts.sessions
    world.now_ms += 1
    world.batch()
    assert "s1" not in world.state.accounts.sessions


def test_admin_session_lifetime_is_capped() -> None:
    world = World()
    assert world.do(OpenSession("r1", "root", "hash-root", "", MONTH_MS)).ok
    assert world.state.accounts.sessions["r1"].expires_at_ms == NOW_MS + limits.ADMINISTRATOR_SESSION_MS
    world.now_ms += HOUR_MS
    assert world.do(RotateSession("r1", 0, MONTH_MS)).ok
    assert world.state.accounts.sessions["r1"].expires_at_ms == NOW_MS + limits.ADMINISTRATOR_SESSION_MS
    assert world.do(SetRole("ann", "admin"), scope="root", session="r1").ok
    assert world.state.accounts.sessions["s-ann"].expires_at_ms == NOW_MS + limits.ADMINISTRATOR_SESSION_MS


def test_concurrent_refreshes_do_not_end_session() -> None:
    """Within the grace period, a second refresh with the same token gets the same result as the first."""
    world = World()
    first = world.do(RotateSession("s-ann", 0, MONTH_MS))
    world.now_ms += limits.REFRESH_GRACE_MS
    second = world.do(RotateSession("s-ann", 0, MONTH_MS))
    assert second.ok and second.result == first.result
    world.now_ms += 1
    assert world.do(RotateSession("s-ann", 0, MONTH_MS)).code == "refresh-reused"


def test_token_refresh_with_shorter_lifetime_shortens_session() -> None:
    world = World()
    assert world.do(RotateSession("s-ann", 0, HOUR_MS)).ok
    world.now_ms += HOUR_MS
    world.batch()
    assert "s-ann" not in world.state.accounts.sessions
    world.now_ms += MONTH_MS
    world.batch()


def test_reused_refresh_token_ends_session() -> None:
    world = World()
    assert world.do(RotateSession("s-ann", 0, MONTH_MS)).ok
    world.now_ms += limits.REFRESH_GRACE_MS + 1
    outcome = world.do(RotateSession("s-ann", 0, MONTH_MS))
    assert outcome.code == "refresh-reused"
    assert world.applied.events[0][1] == SessionEnded("s-ann", "ann", "refresh-reused", world.now_ms)
    assert world.do(RotateSession("s-ann", 1, MONTH_MS)).code == "unauthenticated"


@pytest.mark.parametrize(("session_id", "generation"), [("s-ann", 1), ("s-ann", -1), ("nobody", 0)])
def test_refresh_token_that_was_never_issued_is_refused(session_id: str, generation: int) -> None:
    world = World()
    assert world.do(RotateSession(session_id, generation, MONTH_MS)).code == "unauthenticated"
    assert "s-ann" in world.state.accounts.sessions


def test_logout_invalidates_session() -> None:
    world = World()
    assert world.do(CloseSession(), session="s-ann").ok
    assert world.applied.events == [(0, SessionEnded("s-ann", "ann", "logged-out", NOW_MS))]
    assert world.state.session("s-ann", NOW_MS) is None
    assert world.do(CloseSession(), session="s-ann").code == "unauthenticated"
    assert world.book(user="ann").code == "unauthenticated"
    assert world.cancel("b1").code == "unauthenticated"


@pytest.mark.slow
def test_ended_sessions_do_not_accumulate_in_expiry_queue() -> None:
    world = World()
    for number in range(1_500):
        world.batch(
            world.envelope(OpenSession(f"s{number}", "ann", "hash-ann", "", MONTH_MS)),
            world.envelope(CloseSession(), scope="ann", session=f"s{number}"),
        )
    assert len(world.state.accounts.sessions) == 3
    assert sum(map(len, world.state.accounts.session_ends.heaps())) < 1_100
