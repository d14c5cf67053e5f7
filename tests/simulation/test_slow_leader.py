"""A leader with a slow disk hands over, but only if that helps."""

from __future__ import annotations

import pytest

from deskraft.node.health import slow_leader
from scripts.tools.simulator.monitored import MonitoredWorld

pytestmark = pytest.mark.system

SLOW = 0.15
PROMISED_SECONDS = 30


@pytest.fixture
def world():
    return MonitoredWorld.founded(3)


def stays(world):
    leader = world.leader
    term = leader.status().term
    world.wait(PROMISED_SECONDS)
    return world.leader is leader and leader.status().term == term


def test_slow_leader_hands_over_to_the_fastest_voter_and_no_booking_fails(world):
    leader, (middling, fast) = world.leader, world.followers
    world.wait(10)
    leader.disk_seconds, middling.disk_seconds = SLOW, 0.03
    deadline = world.now + PROMISED_SECONDS
    while fast.status().role != "leader":
        assert world.book(fast) and world.now < deadline
    (line,) = leader.lines
    assert f"hands leadership over to {fast.node_id}: a sync takes 15" in line


def test_leader_stays_if_no_disk_is_clearly_faster(world):
    world.wait(10)
    for node in world.running:
        node.disk_seconds = SLOW if node is world.leader else SLOW / 2
    assert stays(world)


@pytest.mark.parametrize(
    ("sync_seconds", "round_trip_seconds", "is_other_slow", "leaves"),
    [
        (0.025, 0.09, True, False),
        (SLOW, 0.09, True, False),
        (SLOW, 0.02, True, False),  # A majority would still need one of the slow disks.
        (SLOW, 0.002, True, True),
        (SLOW, 0.02, False, True),
        (SLOW, 0.09, False, False),
    ],
)
def test_leader_hands_over_only_if_the_faster_disk_outweighs_the_distance(
    world, sync_seconds, round_trip_seconds, is_other_slow, leaves
):
    """Each node with a fast disk is `round_trip_seconds` away from the others."""
    slow_nodes = [world.leader, world.followers[0]] if is_other_slow else [world.leader]
    for node in slow_nodes:
        node.disk_seconds = sync_seconds
    for ends, link in world.network.links.items():
        if not set(ends) <= {node.node_id for node in slow_nodes}:
            link.delay_seconds = round_trip_seconds / 2
    assert stays(world) != leaves


def test_leader_stays_after_a_burst(world):
    world.wait(10)
    world.leader.disk_seconds = SLOW
    world.at(10, lambda: setattr(world.leader, "disk_seconds", 0.0))
    assert stays(world)


@pytest.mark.parametrize("flaw", ["unheard", "deaf", "wrong-clock", "no-report"])
def test_leader_stays_if_the_only_fast_voter_is_unfit(world, flaw):
    slow, fast = world.followers
    world.leader.disk_seconds = slow.disk_seconds = SLOW
    match flaw:
        case "unheard":
            world.network.links[fast.node_id, slow.node_id].cut_until = 1e6
        case "deaf":
            world.network.links[slow.node_id, fast.node_id].cut_until = 1e6
        case "wrong-clock":
            fast.skew_ms = 60_000
        case "no-report":
            fast.core.set_reporter(lambda: None)
    assert stays(world)
    assert world.leader.lines == []


def test_slow_node_can_lead_again_and_waits_before_its_next_hand_over(world, monkeypatch):
    monkeypatch.setattr(slow_leader, "AGAIN_SECONDS", 2 * PROMISED_SECONDS)
    slow = world.leader
    slow.disk_seconds = SLOW
    assert not stays(world)
    world.leader.core.changes.hand_over(world.now, slow.node_id)
    world.wait(3)
    assert world.leader is slow
    assert stays(world)
    assert not stays(world)
