"""The cluster's clock: how far wrong clocks may move log time, and what late heartbeats do to it."""

from __future__ import annotations

import pytest

from deskraft.node.raft.cluster_clock import MAX_LEAP_DAYS, STEADY_SECONDS, ClusterClock, leap_days
from scripts.tools.members.harness import Table, real_clock_afterwards, register
from scripts.tools.members.virtual import EPOCH_MS

__all__ = ["real_clock_afterwards"]

DAY_MS = 86_400_000


def ahead(table: Table, days: int, *node_ids: str) -> None:
    """The wall clocks of these members jump; the others hear it with the next heartbeats."""
    for node_id in node_ids:
        core = table.core(node_id)
        core._wall_ms = core.clock._wall_ms = lambda: EPOCH_MS + int(table.now * 1000) + days * DAY_MS
    table.run(4.0)


@pytest.mark.parametrize("wrong", [("n1", "n2"), ("n1", "n2", "n3")])
def test_a_leap_that_no_absence_explains_is_refused(wrong: tuple[str, ...]) -> None:
    """The GPS week rolls over, or somebody types a wrong year, on a majority: nothing is stamped until the clocks are right again."""
    table = Table()
    table.bootstrapped("n1")
    before_ms = table.core("n1").state.now_ms
    ahead(table, 7_168, *wrong)
    leader = table.leader()
    assert leader is not None
    assert "7168 days ahead of the log" in leader.alarm
    node = table.nodes[leader.node_id]
    assert node.execute(50, register("ann"), timeout_seconds=60.0)
    table.run(3.0)
    assert leader.state.now_ms - before_ms < 10_000
    assert 50 not in node.answers
    ahead(table, 0, *wrong)
    assert table.run(5.0, lambda: 50 in node.answers)
    assert leader.alarm == ""


def test_a_cluster_that_was_switched_off_for_long_goes_on() -> None:
    """Its members cannot know how long that was: what may be an absence is believed."""
    table = Table()
    table.bootstrapped("n1")
    ahead(table, MAX_LEAP_DAYS - 1, "n1", "n2", "n3")
    assert table.execute("n1", 50, register("ann")).ok
    assert table.core("n1").state.now_ms > EPOCH_MS + (MAX_LEAP_DAYS - 1) * DAY_MS


def test_machines_without_a_clock_of_their_own_may_begin_in_1970() -> None:
    """A cluster that was born before they had asked for the time is not held back when they have."""
    assert leap_days(1_000, EPOCH_MS) == 0
    assert leap_days(0, EPOCH_MS) == 0
    assert leap_days(EPOCH_MS, EPOCH_MS + (MAX_LEAP_DAYS + 1) * DAY_MS) == MAX_LEAP_DAYS + 1


class Listener:
    """The clock of n1, which has heard n2 and n3 for a while. Its own wall clock is right."""

    def __init__(self) -> None:
        self.now = 0.0
        self.clock = ClusterClock("n1", ("n1", "n2", "n3"), lambda: self.now, self.true_ms)
        self.hear_for(2.0)

    def true_ms(self) -> int:
        return EPOCH_MS + round(self.now * 1000)

    def hear(self, wall_ms: int) -> None:
        self.clock.note("n2", wall_ms)
        self.clock.note("n3", wall_ms)

    def hear_for(self, seconds: float, ahead_ms: int = 0) -> None:
        for _ in range(round(seconds / 0.2)):
            self.now += 0.2
            self.hear(self.true_ms() + ahead_ms)

    @property
    def error_ms(self) -> int:
        return self.clock.now_ms() - self.true_ms()


@pytest.mark.parametrize("pause_seconds", [2, 6, 16, 600])
@pytest.mark.parametrize("drain_seconds", [0.0001, 0.05])
def test_heartbeats_buffered_during_a_pause_do_not_set_the_clock_back(
    pause_seconds: int, drain_seconds: float
) -> None:
    listener = Listener()
    sent_ms = listener.true_ms()
    listener.now += pause_seconds
    while (sent_ms := sent_ms + 200) <= listener.true_ms():
        listener.now += drain_seconds
        listener.hear(sent_ms)
        assert abs(listener.error_ms) <= 1_000
        assert not listener.clock.is_outlier()
    assert listener.clock.knows_majority()


def test_a_clock_that_visibly_went_back_counts_at_once() -> None:
    listener = Listener()
    listener.hear_for(0.2, ahead_ms=-60_000)
    assert listener.error_ms == pytest.approx(-60_000, abs=2)


def test_a_clock_that_was_set_back_during_an_absence_counts_once_it_is_steady() -> None:
    listener = Listener()
    listener.now += 120
    listener.hear_for(0.2, ahead_ms=-60_000)
    assert listener.error_ms == pytest.approx(0, abs=2)
    listener.hear_for(STEADY_SECONDS + 0.2, ahead_ms=-60_000)
    assert listener.error_ms == pytest.approx(-60_000, abs=2)
