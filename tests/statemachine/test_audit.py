"""Tests of the audit log: the order and numbering of records, and the size limit."""

import pytest

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.limits import MAX_AUDIT_DETAIL_CHARS, MAX_ID_CHARS
from deskraft.statemachine.state import State


def test_records_are_numbered_in_the_order_of_the_log() -> None:
    state = State()
    state.now_ms = 5
    audit.record(state, 7, 0, "root", "user-blocked", "ann")
    audit.record(state, 7, 3, "root", "user-promoted", "bob", "from user to admin")
    first, second = state.audit
    assert (first.number, first.index, first.position, first.at_ms) == (1, 7, 0, 5)
    assert (second.number, second.index, second.position) == (2, 7, 3)
    assert (second.actor, second.what, second.subject) == ("root", "user-promoted", "bob")


def test_oldest_record_is_evicted_and_numbering_continues(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(audit, "MAX_AUDIT_RECORDS", 3)
    state = State()
    for index in range(1, 9):
        audit.record(state, index, 0, "root", "user-blocked", f"u{index}")
    assert [record.number for record in state.audit] == [6, 7, 8]
    assert state.audit.count == 8


def test_actor_cannot_evict_audit_records_of_others(monkeypatch: pytest.MonkeyPatch) -> None:
    """The actor with the most records loses the oldest one. Actors with equally many records lose them in turn."""
    monkeypatch.setattr(audit, "MAX_AUDIT_RECORDS", 6)
    state = State()
    for index, actor in enumerate(["ann", "eve", "ann", *["eve"] * 50, "bob"], 1):
        audit.record(state, index, 0, actor, "user-blocked", "u1")
    assert [(record.number, record.actor) for record in state.audit] == [
        (1, "ann"), (3, "ann"), (51, "eve"), (52, "eve"), (53, "eve"), (54, "bob")
    ]  # fmt: skip
    audit.record(state, 60, 0, "bob", "user-blocked", "u1")
    audit.record(state, 61, 0, "bob", "user-blocked", "u1")
    assert [record.number for record in state.audit] == [3, 52, 53, 54, 55, 56]


def test_lookup_and_paging_skip_evicted_records(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(audit, "MAX_AUDIT_RECORDS", 4)
    state = State()
    for index, actor in enumerate(["ann", *["eve"] * 9], 1):
        audit.record(state, index, index % 2, actor, "user-blocked", "u1")
    numbers = [1, 8, 9, 10]
    assert [record.number for record in state.audit] == numbers
    for number in range(12):
        assert [each.number for each in state.audit.after(number, 2)] == [n for n in numbers if n > number][
            :2
        ]
        older = [n for n in reversed(numbers) if n < number]
        assert [each.number for each in state.audit.before(number, 2)] == older[:2]
        found = state.audit.at(number, number % 2)
        assert (found.number if found else None) == (number if number in numbers else None)
    assert state.audit.at(9, 0) is None


def test_overlong_audit_fields_are_truncated() -> None:
    state = State()
    audit.record(state, 1, 0, "a" * 1_000, "w" * 1_000, "s" * 1_000, "d" * 10_000)
    (record,) = state.audit
    assert (len(record.actor), len(record.what), len(record.subject)) == (MAX_ID_CHARS,) * 3
    assert len(record.detail) == MAX_AUDIT_DETAIL_CHARS
