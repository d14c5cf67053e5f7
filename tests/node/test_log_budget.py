"""A burst of writes postpones the snapshots that only shorten a restart, by a bounded amount of work."""

from itertools import count

import pytest

from deskraft.node.raft.log_budget import BURST_STEP_SECONDS, MIN_REPLAY_BUDGET, LogBudget
from deskraft.statemachine.state import State

TURNS_PER_SECOND = 10


@pytest.fixture
def budget() -> LogBudget:
    state = State()
    return LogBudget(lambda: state)


def work_at_first_snapshot(budget: LogBudget, work_per_second: int) -> int:
    turns = count()
    while not budget.replay_is_over_budget(0, next(turns) / TURNS_PER_SECOND):
        budget.replay_work += work_per_second // TURNS_PER_SECOND
    return budget.replay_work


@pytest.mark.parametrize("work_per_second", [1_000, 4_000, 100_000])
def test_replay_in_a_burst_is_bounded_by_work_at_any_rate(budget: LogBudget, work_per_second: int) -> None:
    assert work_at_first_snapshot(budget, work_per_second) == 40_000


@pytest.mark.parametrize("work_per_second", [10, 300])
def test_steady_writes_are_no_burst(budget: LogBudget, work_per_second: int) -> None:
    assert work_at_first_snapshot(budget, work_per_second) == pytest.approx(MIN_REPLAY_BUDGET, rel=0.06)


def test_postponed_snapshot_is_due_when_the_burst_ends(budget: LogBudget) -> None:
    budget.replay_work = MIN_REPLAY_BUDGET
    assert not budget.replay_is_over_budget(0, now=5.0)
    assert budget.replay_is_over_budget(0, now=5.0 + BURST_STEP_SECONDS)
