"""An idle member ticks rarely, so nothing that a client waits for may depend on its next tick."""

from __future__ import annotations

import pytest

from deskraft.node.asyncio_driver import IDLE_TICK_SECONDS
from deskraft.node.raft import engine
from deskraft.node.raft import messages as m
from deskraft.node.raft.election import ELECTION_SECONDS, STALL_SECONDS
from deskraft.node.storage.disk_watch import HEARD_SECONDS
from scripts.tools.members.harness import Table, real_clock_afterwards

__all__ = ["real_clock_afterwards"]


@pytest.mark.parametrize("members", [1, 2, 3, 5])
def test_a_read_needs_no_tick(members: int) -> None:
    table = Table(members)
    table.born()
    for seat in table.nodes.values():
        assert seat.alive.is_idle()
        seat.alive.read(1)
        seat.turn()
        table.flow()
        assert 1 in seat.reads


def test_a_leader_is_not_idle_while_a_question_waits_for_its_round() -> None:
    table = Table(5)
    leader = table.born("n1")
    table.hold = lambda _a, _b, message: isinstance(message, m.ReadProof)
    for node_id in ("n2", "n3"):
        table.core(node_id).read(1)
    table.run(0.0)
    assert (leader.leader_reads.rounds, leader.is_idle()) == (1, False)
    table.run(0.02)
    assert (leader.leader_reads.rounds, leader.is_idle()) == (2, True)


def test_a_follower_is_not_idle_when_an_election_is_near() -> None:
    table = Table()
    table.born("n1")
    table.isolate("n1")
    table.core("n2").peer_silent("n1")
    assert not table.core("n2").is_idle()
    assert table.run(ELECTION_SECONDS[0] - IDLE_TICK_SECONDS, lambda: not table.core("n3").is_idle())


def test_the_idle_tick_fits_the_other_timers() -> None:
    assert IDLE_TICK_SECONDS < STALL_SECONDS, "it would be taken for a pause"
    assert IDLE_TICK_SECONDS <= HEARD_SECONDS, "a hung disk would be noticed late"
    assert ELECTION_SECONDS[0] / 2 > IDLE_TICK_SECONDS + engine.HEARTBEAT_SECONDS
