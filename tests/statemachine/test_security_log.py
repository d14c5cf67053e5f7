"""Tests of the security log: size limits and retention."""

import pytest

from deskraft.statemachine.accounts.security_log import rules as security_log
from deskraft.statemachine.accounts.security_log.model import DisownRecord, Failure, NoteFailures, Origin
from deskraft.statemachine.accounts.sessions.model import OpenSession, RotateSession
from deskraft.statemachine.accounts.users.model import EraseAccount, SetBlocked
from deskraft.statemachine.limits import SECURITY_LOG_DAYS
from scripts.tools.model.builders import DAY_MS, TODAY, World
from scripts.tools.model.snapshot_roundtrip import differences

HOME = Origin("203.0.113.7", "Firefox, Linux", "salt")
GUESS = NoteFailures((Failure("log-in-failed", "ann", "wrong-credentials", "", 1, HOME),))


@pytest.fixture
def world() -> World:
    return World()


def log_in(world: World, user: str) -> str:
    return world.do(OpenSession(f"s{world.requests}", user, f"hash-{user}", "", DAY_MS), origin=HOME).code


def test_retried_or_refused_command_writes_no_security_record(world: World) -> None:
    for session in ("s-bob", "s-root", "s-root"):
        world.do(SetBlocked("ann", True), session=session, key="k", origin=HOME)
    assert [(it.chain, it.what, it.actor) for it in world.state.security.records.values()] == [
        ("admin", "user-blocked", "root")
    ]


def test_flood_of_security_records_does_not_evict_other_records(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    limits = {
        "MAX_EXPENDABLE_RECORDS": 2,
        "RECORDS_PER_USER_AND_DAY": 3,
        "ACCOUNT_RECORDS_PER_DAY": 5,
        "ADMIN_RECORDS_PER_DAY": 1,
    }
    for name, value in limits.items():
        monkeypatch.setattr(security_log, name, value)
    for user in ("ann", *["bob"] * 9, "ann", "root", "ann", "root"):
        log_in(world, user)
        world.do(GUESS)
    log = world.state.security
    assert {
        chain: [log.records[each].actor for each in numbers] for chain, numbers in log.chains.items()
    } == {
        "admin": ["root"],
        "account": ["ann", "bob", "bob", "bob", "ann"],
        "overflow": ["ann", "root"],
        "anonymous": ["", ""],
    }
    world.now_ms += DAY_MS
    log_in(world, "bob")
    assert log.records[log.count].chain == "account"
    assert not differences(world.state)


def test_records_expire_in_idle_cluster_and_hash_chain_continues(world: World) -> None:
    log_in(world, "ann")
    log, due_ms = world.state.security, (TODAY + 1 + SECURITY_LOG_DAYS) * DAY_MS
    first = log.records[1]
    assert world.state.due_ms == due_ms
    for now_ms, kept in ((due_ms - 1, 1), (due_ms, 0)):
        world.now_ms = now_ms
        world.batch()
        assert len(log.records) == kept
    assert not differences(world.state)
    log_in(world, "ann")
    assert log.records[2].previous_hash == first.hash


def test_erasure_removes_origins_from_earlier_and_later_records(world: World) -> None:
    log_in(world, "ann")
    world.do(GUESS)
    assert world.do(EraseAccount("hash-ann"), session="s-ann", origin=HOME).ok
    world.do(GUESS)
    assert [each.origin for each in world.state.security.records.values()] == [None] * 4
    assert not differences(world.state)


def test_user_can_report_only_own_security_log_records_as_not_theirs(world: World) -> None:
    log_in(world, "ann")
    assert world.do(DisownRecord(1), session="s-bob").code == "forbidden"
    assert world.do(DisownRecord(1), session="s-ann", origin=HOME).ok
    assert world.state.accounts.sessions_by_user["ann"] == ["s-ann"]


def test_security_records_without_actor_count_against_affected_users_quota(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(security_log, "RECORDS_PER_USER_AND_DAY", 1)
    for session in ("s-bob", "s-ann"):
        for generation in (0, 1, 0):
            world.do(RotateSession(session, generation, DAY_MS), origin=HOME)
    assert [(it.what, it.chain) for it in world.state.security.records.values()] == [
        ("refresh-token-reused", "account")
    ] * 2
