"""Tests of the cluster clock: how far wrong wall clocks can move log time, and the effect of delayed heartbeats."""

from itertools import product
from statistics import median_low

import pytest

from deskraft.node.raft.cluster_clock import (
    CLOCKLESS_BEFORE_MS,
    FRESH_SECONDS,
    LATENESS_MS,
    MAX_LEAP_DAYS,
    SAMPLES,
    STEADY_SECONDS,
    TOLERATED_SKEW_MS,
    ClusterClock,
    leap_days,
)
from scripts.tools.members.harness import Table, register
from scripts.tools.members.virtual import EPOCH_MS

DAY_MS = 86_400_000


def ahead(table: Table, days: int, *node_ids: str) -> None:
    """Set the wall clocks of `node_ids` to `days` ahead of true time, and run until heartbeats have reported the change to the peers."""
    for node_id in node_ids:
        core = table.core(node_id)
        core._wall_ms = core.clock._wall_ms = lambda: EPOCH_MS + int(table.now * 1000) + days * DAY_MS
    table.run(4.0)


@pytest.mark.system
@pytest.mark.parametrize("wrong", [("n1", "n2"), ("n1", "n2", "n3")])
def test_implausible_clock_jump_blocks_writes_until_corrected(wrong: tuple[str, ...]) -> None:
    """A majority of clocks jumps by years (GPS week rollover or a mistyped year). No entry is timestamped until the clocks are corrected."""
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


def test_gap_to_log_time_is_measured_only_against_a_majority_of_clocks():
    clock = ClusterClock("n1", ["n1", "n2", "n3"], lambda: 0.0, lambda: EPOCH_MS)
    assert clock.behind_ms(EPOCH_MS + DAY_MS) == 0
    clock.note("n2", EPOCH_MS)
    assert clock.behind_ms(EPOCH_MS + DAY_MS) == DAY_MS
    assert clock.behind_ms(EPOCH_MS - DAY_MS) == 0


@pytest.mark.parametrize("peers", [("n2", "n3"), ("n2", "n3", "n4", "n5")])
def test_cut_off_node_keeps_the_majoritys_time_instead_of_its_own_fast_clock(peers):
    """Its own clock would make it refuse every valid token as expired."""
    seconds = 0.0
    clock = ClusterClock(
        "n1", ["n1", *peers], lambda: seconds, lambda: EPOCH_MS + int(seconds * 1000) + DAY_MS
    )
    clock.refresh()
    assert clock.now_ms() == EPOCH_MS + DAY_MS  # It knows no other clock yet.
    for peer_id in peers:
        clock.note(peer_id, EPOCH_MS)
    seconds = 60.0
    clock.refresh()
    assert (clock.knows_majority(), clock.now_ms()) == (False, EPOCH_MS + 60_000)
    for peer_id in peers:
        clock.note(peer_id, EPOCH_MS + 70_000)
    assert clock.now_ms() == EPOCH_MS + 70_000


@pytest.mark.slow
def test_cluster_resumes_after_long_shutdown() -> None:
    """Members cannot measure their downtime, so a clock jump below `MAX_LEAP_DAYS` is accepted."""
    table = Table()
    table.bootstrapped("n1")
    ahead(table, MAX_LEAP_DAYS - 1, "n1", "n2", "n3")
    assert table.execute("n1", 50, register("ann")).ok
    assert table.core("n1").state.now_ms > EPOCH_MS + (MAX_LEAP_DAYS - 1) * DAY_MS


def test_clock_jump_from_1970_is_accepted() -> None:
    """Machines without a hardware clock may bootstrap a cluster before they synchronise their time. The later jump must not block writes."""
    assert leap_days(1_000, EPOCH_MS) == 0
    assert leap_days(0, EPOCH_MS) == 0
    assert leap_days(EPOCH_MS, EPOCH_MS + (MAX_LEAP_DAYS + 1) * DAY_MS) == MAX_LEAP_DAYS + 1


class Listener:
    """The cluster clock of n1 after two seconds of heartbeats from n2 and n3. The wall clock of n1 is correct."""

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


def test_peer_clock_set_back_updates_cluster_time_at_once() -> None:
    listener = Listener()
    listener.hear_for(0.2, ahead_ms=-60_000)
    assert listener.error_ms == pytest.approx(-60_000, abs=2)


def test_peer_clock_set_back_during_silence_is_believed_after_consistent_heartbeats() -> None:
    listener = Listener()
    listener.now += 120
    listener.hear_for(0.2, ahead_ms=-60_000)
    assert listener.error_ms == pytest.approx(0, abs=2)
    listener.hear_for(STEADY_SECONDS + 0.2, ahead_ms=-60_000)
    assert listener.error_ms == pytest.approx(-60_000, abs=2)


def test_clock_jump_over_limit_is_refused_unless_clock_was_never_set() -> None:
    too_far_ms = (MAX_LEAP_DAYS + 1) * DAY_MS
    assert leap_days(CLOCKLESS_BEFORE_MS, CLOCKLESS_BEFORE_MS + too_far_ms) == MAX_LEAP_DAYS + 1
    assert leap_days(CLOCKLESS_BEFORE_MS, CLOCKLESS_BEFORE_MS + too_far_ms - 1) == 0
    assert leap_days(CLOCKLESS_BEFORE_MS - 1, CLOCKLESS_BEFORE_MS + too_far_ms) == 0


class Clocks:
    """The cluster clock of node 0 in simulated time.

    Clock errors are in milliseconds ahead of true time. Tests advance time in binary fractions of a second to avoid rounding.
    """

    def __init__(self, voters: int, own_error_ms: int = 0) -> None:
        self.now = 64.0
        voter_ids = [str(number) for number in range(voters)]
        self.clock = ClusterClock("0", voter_ids, lambda: self.now, lambda: self.true_ms + own_error_ms)

    @property
    def true_ms(self) -> int:
        return EPOCH_MS + int(self.now * 1000)

    @property
    def error_ms(self) -> int:
        return self.clock.now_ms() - self.true_ms

    def heartbeat(self, peer: int, error_ms: int, after_seconds: float = 0.0) -> None:
        self.now += after_seconds
        self.clock.note(str(peer), self.true_ms + error_ms)


def following_one_peer() -> Clocks:
    """Return the clocks of a learner with a single voter, so that the cluster clock equals the estimate of that voter's clock."""
    clocks = Clocks(0, own_error_ms=DAY_MS)
    clocks.clock.count(["1"])
    clocks.heartbeat(1, 0)
    return clocks


@pytest.mark.parametrize("voters", [1, 2, 3, 4, 5])
def test_cluster_time_is_lower_median_of_known_clocks(voters: int) -> None:
    """With an even number of clocks, the upper median would let one fast clock out of two advance log time irreversibly."""
    majority = voters // 2 + 1
    for known in range(1, voters + 1):
        for errors in product([-DAY_MS, 0, 40, DAY_MS], repeat=known):
            clocks = Clocks(voters, own_error_ms=errors[0])
            for peer in range(1, known):
                clocks.heartbeat(peer, errors[peer])
            median = median_low(errors)
            assert clocks.error_ms == median
            assert clocks.clock.skew_ms() == errors[0] - median
            assert clocks.clock.knows_majority() == (known >= majority)
            outliers = [known > majority and abs(error - median) > TOLERATED_SKEW_MS for error in errors]
            assert clocks.clock.is_outlier() == outliers[0]
            assert [clocks.clock.peer_is_outlier(str(peer)) for peer in range(1, voters)] == [
                *outliers[1:],
                *[False] * (voters - known),
            ]


@pytest.mark.parametrize("sign", [1, -1])
@pytest.mark.parametrize("excess_ms", [0, 1])
def test_clock_is_an_outlier_only_beyond_the_tolerated_skew(sign: int, excess_ms: int) -> None:
    error_ms = sign * (TOLERATED_SKEW_MS + excess_ms)
    clocks = Clocks(5, own_error_ms=error_ms)
    for peer, peer_error_ms in enumerate([error_ms, 0, 0, 0], 1):
        clocks.heartbeat(peer, peer_error_ms)
    assert clocks.clock.is_outlier() == clocks.clock.peer_is_outlier("1") == bool(excess_ms)


def test_only_current_voters_affect_cluster_time() -> None:
    clocks = Clocks(1)
    clocks.heartbeat(1, -DAY_MS)
    clocks.heartbeat(2, DAY_MS)
    assert clocks.error_ms == 0
    clocks.clock.count(["2"])
    assert clocks.error_ms == DAY_MS
    clocks.clock.count(["3"])
    assert clocks.error_ms == 0, "without a voter's sample, the local clock is used"


def test_silent_peer_clock_is_ignored_once_its_last_sample_is_stale() -> None:
    clocks = Clocks(3)
    clocks.heartbeat(1, -500)
    clocks.heartbeat(1, -500, after_seconds=1.0)
    clocks.now += FRESH_SECONDS - 0.125
    clocks.clock.refresh()
    assert (clocks.clock.knows_majority(), clocks.error_ms) == (True, -500)
    clocks.now += 0.125
    clocks.clock.refresh()
    assert not clocks.clock.knows_majority()
    clocks.heartbeat(2, -900)
    assert clocks.error_ms == -900  # With the stale sample, the median would be -500.


def test_peer_clock_estimate_uses_least_delayed_recent_heartbeat() -> None:
    for delays in product([0, 100, LATENESS_MS - 1], repeat=4):
        clocks = following_one_peer()
        for delay_ms in [LATENESS_MS - 1] * SAMPLES + list(delays):
            clocks.heartbeat(1, -delay_ms, after_seconds=0.125)
        assert clocks.error_ms == -min(delays)


@pytest.mark.parametrize(("age_seconds", "error_ms"), [(FRESH_SECONDS - 0.125, 0), (FRESH_SECONDS, -100)])
def test_clock_estimate_stops_using_least_delayed_heartbeat_once_it_is_old(
    age_seconds: float, error_ms: int
) -> None:
    clocks = following_one_peer()
    clocks.heartbeat(1, -100, after_seconds=age_seconds)
    assert clocks.error_ms == error_ms


@pytest.mark.parametrize(
    ("after_seconds", "behind_ms", "error_ms"),
    [
        (0.125, LATENESS_MS, -LATENESS_MS),
        (2.0, 2_002, -2_002),
        (2.0, 2_001, 0),  # One millisecond of tolerance is allowed for rounding.
        (FRESH_SECONDS, LATENESS_MS - 1, 1 - LATENESS_MS),
        (FRESH_SECONDS, LATENESS_MS, 0),
    ],
)
def test_backward_jump_of_peer_clock_counts_at_once_unless_network_delay_explains_it(
    after_seconds: float, behind_ms: int, error_ms: int
) -> None:
    clocks = following_one_peer()
    clocks.heartbeat(1, -behind_ms, after_seconds)
    assert clocks.error_ms == error_ms


@pytest.mark.parametrize("change_ms", [-LATENESS_MS, 1 - LATENESS_MS, 0, LATENESS_MS - 1, LATENESS_MS])
def test_backward_jump_of_peer_clock_counts_once_heartbeats_consistently_report_it(change_ms: int) -> None:
    clocks = following_one_peer()
    clocks.heartbeat(1, -10_000, after_seconds=60.0)
    error_ms = change_ms - 10_000
    clocks.heartbeat(1, error_ms, after_seconds=0.5)
    restarted = abs(change_ms) >= LATENESS_MS
    clocks.heartbeat(1, error_ms, after_seconds=STEADY_SECONDS - (0.125 if restarted else 0.625))
    assert clocks.error_ms == 0
    clocks.heartbeat(1, error_ms, after_seconds=0.125)
    assert clocks.error_ms == error_ms


def test_two_equal_heartbeat_delays_are_not_taken_for_clock_offset() -> None:
    clocks = following_one_peer()
    for _ in range(2):
        clocks.heartbeat(1, -10_000, after_seconds=60.0)
        assert clocks.error_ms == 0
        clocks.heartbeat(1, 0)
