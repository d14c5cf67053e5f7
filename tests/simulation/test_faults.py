"""Faults whose very point is what they do not do: a machine without power says nothing, a turn that takes long lets nothing out before its end."""

from __future__ import annotations

import pytest

from deskraft.node.storage.disk_watch import PROBE_SECONDS
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.nemesis.failpoints import points
from scripts.tools.simulator.network import HALF_OPEN_SECONDS
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.world import World

REPLACED_SECONDS = 3.0  # promised in docs/operating/runbook.md


def _world() -> World:
    """Three members that have found each other and a leader."""
    world = World(3, Settings(faults=()))
    for node in world.nodes.values():
        node.boot()
    world.timeline.run_until(1.5)
    assert all(link.outgoing is not None for link in world.network.links.values())
    return world


def _leader(world: World) -> SimNode:
    return next(node for node in world.nodes.values() if node.core is not None and node.core.guard.leading)


def test_nobody_is_told_that_a_machine_lost_its_power() -> None:
    """The others hold on to their ends until what should come is missed for long enough."""
    world = _world()
    world.nodes["n3"].crash(silent=True)
    gone = world.network.links["n3", "n1"]
    kept = world.network.links["n1", "n3"]
    world.timeline.run_until(1.5 + HALF_OPEN_SECONDS[0] - 0.1)
    assert kept.outgoing is not None and gone.incoming is not None
    world.timeline.run_until(1.5 + HALF_OPEN_SECONDS[1] + 0.1)
    assert kept.outgoing is None and gone.incoming is None


def test_a_machine_that_is_back_refuses_old_connections() -> None:
    """So what is sent to it is lost for a moment only."""
    world = _world()
    kept = world.network.links["n1", "n3"]
    old = kept.outgoing
    world.nodes["n3"].crash(silent=True)
    world.timeline.run_until(2.0)
    assert kept.outgoing is old
    world.nodes["n3"].boot()
    world.timeline.run_until(3.0)
    assert kept.outgoing is not None and kept.outgoing is not old and kept.incoming is kept.outgoing


def test_a_turn_that_takes_long() -> None:
    """The clock goes on inside it, what it sends leaves at its end, and no other turn is taken before."""
    world = _world()
    leader = _leader(world)
    seen: list[float] = []
    sent: list[float] = []
    pipeline = leader.pipeline
    assert pipeline is not None
    turn, send = pipeline.turn, world.send

    def looking() -> None:
        seen.extend((world.clock(), world.clock()))
        turn()

    def noting(a: str, b: str, payload: bytes) -> None:
        if a == leader.node_id:
            sent.append(world.now)
        send(a, b, payload)

    pipeline.turn = looking  # type: ignore[method-assign]  # a test that looks on
    world.send = noting
    leader.next_turn_takes = 0.4
    began = world.now
    world.timeline.run_until(began + 0.39)
    assert len(seen) == 2 and began < seen[0] < seen[1] <= began + 0.44
    assert sent == []
    world.timeline.run_until(began + 0.6)
    assert len(seen) > 2 and min(sent) >= began + 0.4


@pytest.mark.parametrize("busy", [True, False])
def test_a_leader_whose_disk_hangs_is_replaced_and_ends(busy: bool) -> None:
    """Though nobody writes: it asks its disk by itself. The others are without a word from it then; it ends when its patience is over."""
    world = _world()
    leader = _leader(world)
    if busy:
        world.clients.start()
    world.timeline.run_until(3.0)
    leader.hangs = True

    def leads(node: SimNode) -> bool:
        return node is not leader and node.core is not None and node.core.guard.leading

    world.timeline.run_until(3.0 + REPLACED_SECONDS)
    assert any(map(leads, world.nodes.values()))
    answered = sum(operation.outcome is not None for operation in world.operations)
    world.timeline.run_until(3.0 + PROBE_SECONDS + world.settings.limits.sync_seconds + 0.5)
    assert not leader.alive
    assert busy == (sum(operation.outcome is not None for operation in world.operations) > answered)


def test_a_slow_disk_costs_a_cluster_at_rest_no_leader() -> None:
    """Heartbeats do not wait for a disk that is only asked whether it answers, unless that takes very long."""
    world = _world()
    leader = _leader(world)
    term = leader.core.guard.term if leader.core is not None else 0
    leader.slow_until = 60.0
    world.timeline.run_until(60.0)
    assert _leader(world) is leader and leader.core is not None
    assert leader.core.guard.term == term


SPARE = [point for point in points() if "prepare_spare:" in point]


@pytest.mark.parametrize("point", SPARE)
def test_a_member_may_die_while_the_next_segment_is_prepared(point: str) -> None:
    """On its thread beside the journal's, which goes on; the next start makes another one, and nothing is lost."""
    settings = Settings(
        faults=(), segment_bytes=64 << 10, calm_seconds=3.0, fault_seconds=6.0, assists_failpoints=True
    )
    world = World(5, settings)
    world.at(2.0, lambda: world.failpoints.arm(point))
    world.run()
    assert world.failpoints.crashed[point] == 1


@pytest.mark.parametrize("point", [point for point in points() if "SegmentedLog.append:" in point])
def test_an_idle_leader_may_die_while_it_probes_its_disk(point: str) -> None:
    world = _world()
    leader = _leader(world)
    world.failpoints.arm(point)
    world.timeline.run_until(world.now + PROBE_SECONDS + REPLACED_SECONDS)
    assert world.failpoints.crashed[point] == 1
    assert leader.boots == 2 and leader.alive


def test_a_thread_that_hangs_ends_the_member() -> None:
    """The journal goes on, and there would never be another snapshot."""
    world = _world()
    world.clients.start()
    world.timeline.run_until(3.0)
    victim = world.nodes["n2"]
    victim.loses_calls = True
    victim.snapshot()
    world.timeline.run_until(3.0 + world.settings.limits.call_seconds - 0.5)
    assert victim.alive
    world.timeline.run_until(3.0 + world.settings.limits.call_seconds + 1.0)
    assert not victim.alive
