"""Scheduled actions run exactly once, even across leader changes, and nothing is logged while no action is due."""

import pytest

from deskraft.node.raft.core import Core
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.booking.bookings.model import BookSeat, DayGrid
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist, WaitingEnded
from deskraft.statemachine.state import State
from scripts.tools.members.harness import Table
from scripts.tools.members.virtual import EPOCH_MS
from tests.node.support.stepped_clusters import execute_ok

# This 5-minute time slot starts 200 seconds after the simulated clock's start.
FIRST_CELL = EPOCH_MS // 300_000 + 1
GRID = ((FIRST_CELL, 14),)


def somebody_waits(table: Table) -> Core:
    """Bootstrap a cluster with one waitlist entry for a slot that starts in less than 200 seconds, and return the leader."""
    leader = table.bootstrapped("n1")
    execute_ok(table, leader, 2, OpenSession("s-root", "root", "hash-root", "", 10**10))
    execute_ok(table, leader, 5, RegisterUser("ann", "ann", "ann", "hash-ann"))
    execute_ok(table, leader, 6, OpenSession("s-ann", "ann", "hash-ann", "", 10**10))
    space = leader.state.spaces.by_id["hq"]
    grid = DayGrid(space.revision, space.slot_cells, GRID)
    execute_ok(table, leader, 3, BookSeat("b", "hq", "A1", FIRST_CELL, 1, grid), "root")
    execute_ok(table, leader, 4, JoinWaitlist("w", BookSeat("bw", "hq", "A1", FIRST_CELL, 1, grid)), "ann")
    assert table.run(2.0, table.agreed)
    assert leader.state.due_ms == FIRST_CELL * 300_000
    return leader


@pytest.fixture
def ends(monkeypatch: pytest.MonkeyPatch) -> list[tuple[int, int]]:
    """Return a live list with (`id(state)`, log index) for every `WaitingEnded` event that any member applies."""
    seen: list[tuple[int, int]] = []
    apply = State.apply

    def watched(self: State, index: int, payload: bytes) -> object:
        applied = apply(self, index, payload)
        seen.extend((id(self), index) for _, event in applied.events if isinstance(event, WaitingEnded))
        return applied

    monkeypatch.setattr(State, "apply", watched)
    return seen


def test_idle_cluster_appends_no_entries() -> None:
    table = Table()
    leader = somebody_waits(table)
    index = leader.applied_index
    table.run(5.0)
    assert [core.applied_index for core in table.cores()] == [index] * 3


@pytest.mark.slow
def test_due_scheduled_action_is_applied_by_one_log_entry(ends: list[tuple[int, int]]) -> None:
    table = Table()
    leader = somebody_waits(table)
    index = leader.applied_index
    table.now += 200.0
    assert table.run(5.0, lambda: len(ends) == 3 and table.agreed())
    assert {at for _, at in ends} == {ends[0][1]}
    assert all(core.state.due_ms is None and not core.state.waitlist.by_id for core in table.cores())
    index = max(core.applied_index for core in table.cores())
    table.run(5.0)
    assert [core.applied_index for core in table.cores()] == [index] * 3, "and nothing more"
    assert len(ends) == 3


@pytest.mark.parametrize("waits_seconds", [0.0, 0.02, 0.1, 0.5])
def test_due_action_runs_once_if_leader_crashes_at_due_time(
    ends: list[tuple[int, int]], waits_seconds: float
) -> None:
    """Whether the old or the new leader's entry commits, each member applies the action only once."""
    table = Table()
    leader = somebody_waits(table)
    table.now += 199.8
    table.run(0.2 + waits_seconds)
    table.crash(leader.node_id)
    assert table.run(
        10.0, lambda: all(not core.state.waitlist.by_id for core in table.cores()) and table.agreed()
    )
    table.restart(leader.node_id)
    table.heal()
    for other in table.ids:
        if other != leader.node_id:
            table.connect(leader.node_id)
            break
    assert table.run(10.0, lambda: len({id(core.state) for core in table.cores()}) == 3 and table.agreed())
    assert len({at for _, at in ends}) == 1, "one entry"
    for core in table.cores():
        assert sum(owner == id(core.state) for owner, _ in ends) <= 1
        assert not core.state.waitlist.by_id


def test_isolated_leader_does_not_run_due_action(ends: list[tuple[int, int]]) -> None:
    table = Table()
    leader = somebody_waits(table)
    table.isolate(leader.node_id)
    table.now += 200.0
    assert table.run(
        10.0,
        lambda: (now := table.leader()) is not None and now is not leader and not now.state.waitlist.by_id,
    )
    assert leader.state.waitlist.by_id, "nothing was committed there"
    table.heal()
    assert table.run(10.0, table.agreed)
    assert len({at for _, at in ends}) == 1
    assert len(ends) == 3
