"""Tests of silent faults: a powered-off machine sends nothing, and a slow event loop turn sends nothing until it ends."""

import pytest

from deskraft.node.storage.disk_watch import PROBE_SECONDS
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.nemesis.failpoints import points
from scripts.tools.simulator.network import HALF_OPEN_SECONDS
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.world import World

REPLACED_SECONDS = 3.0  # The longest time to replace a hung leader, as promised in docs/operating/runbook.md.


def _world() -> World:
    """Start three nodes and run until they are connected and have elected a leader."""
    world = World(3, Settings(faults=()))
    for node in world.nodes.values():
        node.boot()
    world.timeline.run_until(1.5)
    assert all(link.outgoing is not None for link in world.network.links.values())
    return world


def _leader(world: World) -> SimNode:
    return next(node for node in world.nodes.values() if node.core is not None and node.core.guard.leading)


def test_peers_are_not_notified_of_power_loss() -> None:
    """Peers keep their half-open connections until a timeout closes them."""
    world = _world()
    world.nodes["n3"].crash(silent=True)
    gone = world.network.links["n3", "n1"]
    kept = world.network.links["n1", "n3"]
    world.timeline.run_until(1.5 + HALF_OPEN_SECONDS[0] - 0.1)
    assert kept.outgoing is not None and gone.incoming is not None
    world.timeline.run_until(1.5 + HALF_OPEN_SECONDS[1] + 0.1)
    assert kept.outgoing is None and gone.incoming is None


def test_rebooted_machine_resets_old_connections() -> None:
    """Peers reconnect soon after the reboot, so messages to the machine are lost only briefly."""
    world = _world()
    kept = world.network.links["n1", "n3"]
    old = kept.outgoing
    world.nodes["n3"].crash(silent=True)
    world.timeline.run_until(2.0)
    assert kept.outgoing is old
    world.nodes["n3"].boot()
    world.timeline.run_until(3.0)
    assert kept.outgoing is not None and kept.outgoing is not old and kept.incoming is kept.outgoing


def test_slow_event_loop_iteration_delays_outgoing_messages_and_next_iteration() -> None:
    """During a slow event loop turn the clock advances, but messages leave only at its end and no other turn runs."""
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

    pipeline.turn = looking  # type: ignore[method-assign]  # Record the clock during each turn.
    world.send = noting
    leader.next_turn_takes = 0.4
    began = world.now
    world.timeline.run_until(began + 0.39)
    assert len(seen) == 2 and began < seen[0] < seen[1] <= began + 0.44
    assert sent == []
    world.timeline.run_until(began + 0.6)
    assert len(seen) > 2 and min(sent) >= began + 0.4


@pytest.mark.parametrize("busy", [True, False])
def test_leader_with_hung_disk_is_replaced_and_exits(busy: bool) -> None:
    """Even an idle leader detects the hang, because it probes its disk. It stops sending heartbeats, and exits after the sync timeout."""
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


def test_slow_disk_causes_no_election_in_idle_cluster() -> None:
    """Heartbeats do not wait for a disk probe unless the probe takes very long."""
    world = _world()
    leader = _leader(world)
    term = leader.core.guard.term if leader.core is not None else 0
    leader.slow_until = 60.0
    world.timeline.run_until(60.0)
    assert _leader(world) is leader and leader.core is not None
    assert leader.core.guard.term == term


SPARE = [point for point in points() if "prepare_spare:" in point]


@pytest.mark.parametrize("point", SPARE)
def test_node_survives_crash_while_preparing_spare_segment(point: str) -> None:
    """The spare segment is prepared on a separate thread while the journal is written. A restart creates a new spare and loses no data."""
    settings = Settings(
        faults=(), segment_bytes=64 << 10, calm_seconds=3.0, fault_seconds=6.0, assists_failpoints=True
    )
    world = World(5, settings)
    world.at(2.0, lambda: world.failpoints.arm(point))
    world.run()
    assert world.failpoints.crashed[point] == 1


@pytest.mark.parametrize("point", [point for point in points() if "SegmentedLog.append:" in point])
def test_idle_leader_survives_crash_during_disk_probe(point: str) -> None:
    world = _world()
    leader = _leader(world)
    world.failpoints.arm(point)
    world.timeline.run_until(world.now + PROBE_SECONDS + REPLACED_SECONDS)
    assert world.failpoints.crashed[point] == 1
    assert leader.boots == 2 and leader.alive


def test_hung_worker_thread_stops_node() -> None:
    """Otherwise the journal would keep growing, and no further snapshot would be written."""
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
