"""Tests of when a leader pipelines a new entry behind uncommitted entries, and when it delays commands to batch them.

Each command has its own account, so that admission control does not delay it.
"""

import time

import pytest

from deskraft.node.raft import messages as m
from deskraft.node.raft import proposer
from deskraft.node.raft.core import Core
from deskraft.node.raft.proposer import FULL_ENTRY_COMMANDS, MAX_ENTRIES_IN_FLIGHT, UNSPACED_ENTRIES
from deskraft.node.runtime.linger import WINDOW_SECONDS, Linger, runnable_seconds
from scripts.tools.members import harness
from scripts.tools.members.harness import Table, envelope, register


def in_flight_after(
    table: Table, leader: Core, commands: int, apart_seconds: float, padding: str = ""
) -> int:
    """Submit commands that no follower acknowledges, and return the number of entries in flight."""
    node = table.nodes[leader.node_id]
    for number in range(100, 100 + commands):
        table.now += apart_seconds
        node.execute(number, register(f"user{number}", padding), scope=f"user{number}")
        node.turn()
    return leader.journal.last_index - leader.applied_index


@pytest.mark.parametrize("round_trip", [0.04, 0.15])
@pytest.mark.parametrize("on_leader", [True, False])
def test_write_over_slow_link_does_not_wait_for_earlier_writes(
    monkeypatch: pytest.MonkeyPatch, round_trip: float, on_leader: bool
) -> None:
    table = Table()
    leader = table.bootstrapped()
    monkeypatch.setattr(harness, "STEP_SECONDS", 0.001)
    table.latency_seconds = round_trip / 2 - 1e-6
    node = table.nodes[leader.node_id if on_leader else table.followers(leader)[0]]
    began: dict[int, float] = {}
    took: dict[int, float] = {}

    def one_more_each_step() -> bool:
        if (number := 100 + len(began)) < 400:
            began[number] = table.now
            node.execute(number, register(f"user{number}"), scope=f"user{number}")
        for number in began.keys() & node.answers.keys():
            took.setdefault(number, table.now - began[number])
        return len(took) == 300

    assert table.run(2.0, one_more_each_step)
    assert max(took.values()) / round_trip <= 1.3


def test_small_batch_is_delayed_but_full_batch_is_not() -> None:
    table = Table()
    leader = table.bootstrapped()
    # Warm up, so that the leader has measured the cost of this command type.
    assert table.execute(leader.node_id, 99, register("user099")).ok
    table.run(0.1)
    leader.set_pacing(0.05)
    assert in_flight_after(table, leader, FULL_ENTRY_COMMANDS, 0.0001) == 1, "the first waits for nothing"
    node = table.nodes[leader.node_id]
    for number in (200, 201):
        node.execute(number, register(f"user{number}"), scope=f"user{number}")
        node.turn()
    table.flow()
    assert (200 in node.answers, 201 in node.answers) == (True, False)
    assert table.run(0.07, lambda: 201 in node.answers)


def test_idle_leader_wakes_to_propose_forwarded_command_after_batching_delay() -> None:
    table = Table()
    leader = table.bootstrapped("n1")
    assert table.execute("n1", 50, register("ann")).ok
    assert leader.is_idle()
    leader.set_pacing(0.05)
    assert leader.receive("n2", m.Forward([51], [envelope(51, register("bob"))]))
    assert not leader.receive("n2", m.Forward([52], [envelope(52, register("eve"))]))


def test_batching_delay_applies_only_while_event_loop_is_saturated() -> None:
    now = busy_seconds = 0.0
    linger = Linger(lambda: busy_seconds)

    def after(windows: float, busy_share: float) -> int:
        nonlocal now, busy_seconds
        now += (seconds := windows * WINDOW_SECONDS + 1e-6)
        busy_seconds += busy_share * seconds
        return round(linger.seconds(now) * 1000)

    assert [after(1, 0.5) for _ in range(3)] == [0, 0, 0]
    assert [after(1, 0.9) for _ in range(9)] == [2, 4, 6, 8, 10, 12, 14, 16, 16]
    assert [after(1, 0.5) for _ in range(4)] == [8, 4, 2, 0]
    assert [after(1, 0.9) for _ in range(3)] + [after(100, 0.0)] == [2, 4, 6, 0], "after a rest"


@pytest.mark.real_clock  # The kernel measures the busy time.
def test_measured_event_loop_busy_time_excludes_sleep() -> None:
    began, runnable = time.monotonic(), runnable_seconds()
    time.sleep(0.05)
    assert 0 < runnable_seconds() - runnable < time.monotonic() - began - 0.025


def test_commands_in_quick_succession_are_batched() -> None:
    table = Table()
    leader = table.bootstrapped()
    before = leader.applied_index
    assert in_flight_after(table, leader, 20, 0.0001) == UNSPACED_ENTRIES
    table.flow()
    assert (leader.applied_index - before, len(leader.requests)) == (UNSPACED_ENTRIES + 1, 0)


def test_entries_in_flight_are_limited() -> None:
    table = Table()
    assert (
        in_flight_after(table, table.bootstrapped(), MAX_ENTRIES_IN_FLIGHT + 5, 0.01) == MAX_ENTRIES_IN_FLIGHT
    )


def test_bytes_in_flight_are_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(proposer, "MAX_BYTES_IN_FLIGHT", 40_000)
    table = Table()
    assert in_flight_after(table, table.bootstrapped(), 10, 0.01, "x" * 10_000) == 4


def test_leader_stops_pipelining_entries_while_its_disk_is_slow(monkeypatch: pytest.MonkeyPatch) -> None:
    table = Table()
    leader = table.bootstrapped()
    monkeypatch.setattr(table.nodes[leader.node_id].pipeline, "synced", lambda _number: None)
    assert in_flight_after(table, leader, 10, 0.01) == UNSPACED_ENTRIES


def test_forwarded_command_wakes_leader_only_if_it_can_be_proposed_or_rejected_at_once() -> None:
    table = Table()
    leader = table.bootstrapped()
    peer_id = table.followers(leader)[0]
    forward = m.Forward([7], [envelope(7, register("ann"))])
    assert leader.receive(peer_id, forward)
    in_flight_after(table, leader, UNSPACED_ENTRIES, 0.0)
    assert not leader.receive(peer_id, forward)
    leader.begin_drain()
    assert leader.receive(peer_id, forward), "the refusal has to leave"
