"""A leader with a slow disk or a slow line hands over, but only if that helps."""

from functools import partial

import msgspec
import pytest

from deskraft.node.health import links as link_measures
from deskraft.node.health import slow_disk
from deskraft.node.health.far_leader import FarLeader
from deskraft.node.health.own_line import OwnLine
from deskraft.node.health.thin_line import ThinLine
from deskraft.node.raft import membership_changes
from deskraft.node.raft.election import Elections
from deskraft.node.raft.guards import WINDOW_BYTES
from scripts.tools.simulator.monitored import MonitoredWorld
from tests.node.support.controls import planted, with_and_without_fix
from tests.simulation.traffic import Traffic

pytestmark = pytest.mark.system

SLOW = 0.15
PROMISED_SECONDS = 30
FAILING_SECONDS = 10  # Failures end within this time.
THIN = 45_000  # Bytes per second.
TWO_MBIT = 250_000

on_three_and_five = pytest.mark.parametrize("members", [3, 5])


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
    monkeypatch.setattr(slow_disk, "AGAIN_SECONDS", 2 * PROMISED_SECONDS)
    slow = world.leader
    slow.disk_seconds = SLOW
    assert not stays(world)
    world.leader.core.changes.hand_over(world.now, slow.node_id)
    world.wait(3)
    assert world.leader is slow
    assert stays(world)
    assert not stays(world)


# Lines.


def busy(members, *, round_trip_seconds=0.0, books=True, seed=1):
    """Return a cluster with equal links, and the traffic that passes through two of its followers."""
    world = MonitoredWorld.founded(members, seed, window_bytes=WINDOW_BYTES, segment_bytes=4 << 20)
    traffic = Traffic(world)
    delay(world, world.network.links.values(), round_trip_seconds / 2)
    for node in world.followers[:2]:
        traffic.keep_calling(node, books=books)
    world.wait(1)
    return world, traffic


def uplinks(world, node):
    return [link for (sender, _), link in world.network.links.items() if sender == node.node_id]


def downlinks(world, node):
    return [link for (_, receiver), link in world.network.links.items() if receiver == node.node_id]


def delay(world, links, seconds):
    """Let the links' delay grow within two seconds, as in a router's queue. A leap would cause an election."""
    for step in range(1, 41):
        for link in links:
            link.delay_seconds = seconds * step / 40
        world.wait(0.05)


def throttle(links, bytes_per_second):
    for link in links:
        link.bandwidth = bytes_per_second


def wait_for_successor(world, leader):
    """Return the node to which the leader hands over, once the calls that began before that have ended."""
    term = leader.status().term
    deadline = world.now + PROMISED_SECONDS
    while leader.status().term == term:
        assert world.now < deadline, "the leader stays"
        world.wait(0.1)
    world.wait(4)
    assert f"line is slow, so it hands leadership over to {world.leader.node_id}:" in leader.lines[-1]
    assert world.leader.status().term == term + 1
    return world.leader


def failing_seconds(traffic):
    return max(traffic.failures, default=0) - min(traffic.failures, default=0)


@on_three_and_five
@pytest.mark.parametrize(
    ("links_of", "seconds", "books"),
    [
        (uplinks, 0.22, True),
        (uplinks, 0.8, True),
        (uplinks, 2.5, True),
        (uplinks, 2.5, False),
        (downlinks, 1.3, True),
    ],
)
def test_far_leader_hands_over_and_failures_end(members, links_of, seconds, books):
    world, traffic = busy(members, books=books)
    leader = world.leader
    delay(world, links_of(world, leader), seconds)
    wait_for_successor(world, leader)
    assert failing_seconds(traffic) <= FAILING_SECONDS
    assert seconds > 1 or traffic.failures == []
    assert [node.core.leader_losses.recent() for node in world.running] == [0] * members


@on_three_and_five
@pytest.mark.parametrize(("bytes_per_second", "round_trip_seconds"), [(30_000, 0), (THIN, 0), (64_000, 0.08)])
def test_leader_with_a_thin_line_hands_over_during_an_upload(members, bytes_per_second, round_trip_seconds):
    world, traffic = busy(members, round_trip_seconds=round_trip_seconds)
    leader = world.leader
    throttle(uplinks(world, leader), bytes_per_second)
    traffic.upload(world.followers[0])
    wait_for_successor(world, leader)
    assert failing_seconds(traffic) <= FAILING_SECONDS
    assert traffic.missing_parts == 0


@pytest.mark.parametrize(
    ("fault", "owner", "name", "defect"),
    [
        ("far", FarLeader, "check", lambda *_: None),
        ("far", membership_changes, "MAX_HAND_OVER_SECONDS", membership_changes.HAND_OVER_SECONDS),
        ("thin", ThinLine, "check", lambda *_: None),
        ("thin", membership_changes, "MAX_HAND_OVER_SECONDS", membership_changes.HAND_OVER_SECONDS),
    ],
)
def test_planted_defect_keeps_the_slow_leader(fault, owner, name, defect):
    with planted(False, owner, name, defect, "the leader stays"):
        if fault == "far":
            test_far_leader_hands_over_and_failures_end(3, uplinks, 2.5, books=True)
        else:
            test_leader_with_a_thin_line_hands_over_during_an_upload(3, THIN, 0)


def uploads_end_in_time(members, round_trip_seconds, uploads, seed=1):
    """Return whether the uploads end within PROMISED_SECONDS. The leader must stay, and they must end at last."""
    world, traffic = busy(members, round_trip_seconds=round_trip_seconds, seed=seed)
    for link in world.network.links.values():
        link.bandwidth = TWO_MBIT
        link.loss = 0.01
    for node in [world.leader, *world.followers][:uploads]:
        traffic.upload(node, parts=8)
    leader, deadline = world.leader, world.now + 1.2 * PROMISED_SECONDS
    assert stays(world)
    is_in_time = traffic.missing_parts == 0
    while traffic.missing_parts:
        assert world.leader is leader and world.now < deadline
        world.wait(1)
    return is_in_time


@pytest.mark.parametrize(("members", "round_trip_seconds"), [(3, 0.3), (5, 0.08)])
def test_leader_stays_during_an_upload_on_equal_supported_links(members, round_trip_seconds):
    assert uploads_end_in_time(members, round_trip_seconds, uploads=1)


def test_leader_stays_during_three_uploads_that_share_its_line():
    """Their duration depends on which packets are lost, so the median of five seeds must be in time."""
    assert sum(uploads_end_in_time(3, 0.0, uploads=3, seed=seed) for seed in range(1, 6)) >= 3


@with_and_without_fix
def test_burst_that_fills_a_supported_line_is_not_taken_for_distance(guarded):
    world, traffic = busy(3, books=False)
    throttle(world.network.links.values(), TWO_MBIT)
    leader = world.leader
    for number in range(14):
        world.at(0.65 * number, partial(traffic.send_part, leader, f"admin{number}"))
    with planted(guarded, OwnLine, "backlog_explains", lambda *_: False, "stays"):
        assert stays(world)


@pytest.mark.parametrize("phase_seconds", [0.0, 0.5])
def test_leader_stays_if_an_upload_delays_writes_for_five_seconds(phase_seconds):
    world, traffic = busy(3)
    world.wait(phase_seconds)
    throttle(world.network.links.values(), 42_000)
    traffic.upload(world.leader, parts=1)
    assert stays(world)
    assert traffic.failures


def test_leader_stays_if_loss_on_long_lines_can_explain_the_stalls():
    """At 300 ms with 1 % loss, TCP carries about 60 KB/s, whichever node leads."""
    world, traffic = busy(3, round_trip_seconds=0.3)
    throttle(world.network.links.values(), 60_000)
    traffic.upload(world.leader)
    assert stays(world)


@pytest.mark.parametrize(("members", "fault"), [(3, "far"), (3, "thin"), (5, "far")])
def test_leader_stays_if_a_follower_has_the_slow_line(members, fault):
    world, traffic = busy(members)
    slow = world.followers[-1]
    if fault == "far":
        delay(world, uplinks(world, slow), 1.3)
    else:
        throttle(uplinks(world, slow) + downlinks(world, slow), THIN)
    traffic.upload(world.leader)
    assert stays(world)


@pytest.mark.parametrize("away_seconds", [12, 25])
def test_leader_stays_if_commits_need_a_thin_follower_while_the_other_is_away(away_seconds):
    world, traffic = busy(3, books=False)
    thin, away = world.followers
    throttle(uplinks(world, thin) + downlinks(world, thin), 30_000)
    for link in uplinks(world, away) + downlinks(world, away):
        link.cut_until = world.now + away_seconds
    world.wait(2)
    traffic.upload(world.leader)
    assert stays(world)


@pytest.mark.parametrize(("members", "sync_seconds"), [(3, 0.45), (3, 0.9), (5, 0.9)])
def test_followers_disks_start_no_hand_over(members, sync_seconds):
    world, traffic = busy(members)
    traffic.upload(world.leader, parts=12)
    for node in world.followers:
        node.disk_seconds = sync_seconds
    world.wait(PROMISED_SECONDS)
    assert not any("line is slow" in line for node in world.monitored for line in node.lines)


def test_leader_stays_after_a_burst_of_delay():
    world, _ = busy(3)
    links = uplinks(world, world.leader)
    delay(world, links, 0.3)
    world.at(7, lambda: [setattr(link, "delay_seconds", 0.0) for link in links])
    assert stays(world)


def test_saturated_event_loop_starts_no_hand_over():
    world, traffic = busy(3)
    leader = world.leader

    def burst():
        for _ in range(5):
            traffic.book(leader)
        leader.next_turn_takes = world.rng.uniform(0.05, 0.25)
        world.at(leader.next_turn_takes + 0.01, burst)

    burst()
    world.wait(PROMISED_SECONDS)
    assert not any("line is slow" in line for line in leader.lines)


def test_each_node_tries_once_if_all_lines_are_thin():
    world, traffic = busy(3, books=False)
    throttle(world.network.links.values(), 70_000)
    traffic.upload(world.leader, parts=30)
    world.wait(2 * PROMISED_SECONDS)
    assert max(len(node.lines) for node in world.running) == 1


@with_and_without_fix
def test_slow_disk_does_not_hand_leadership_back_to_a_thin_line(guarded):
    world, traffic = busy(3, seed=1)  # About one seed in four keeps its leader even with the defect.
    thin = world.leader
    for node in world.followers:
        node.disk_seconds = 0.05
    throttle(uplinks(world, thin), 64_000)
    traffic.upload(world.followers[0])
    with planted(guarded, ThinLine, "is_thin", lambda *_: False, "stays"):
        wait_for_successor(world, thin)
        assert stays(world)


def test_slow_disk_does_not_hand_leadership_back_to_a_far_node():
    world, _ = busy(3)
    far = world.leader
    for node in world.followers:
        node.disk_seconds = SLOW
    delay(world, uplinks(world, far), 0.25)
    wait_for_successor(world, far)
    assert stays(world)


@pytest.mark.parametrize("number", [0, 1])
@pytest.mark.parametrize(("flaw", "seconds"), [("fails", 0.3), ("unusable-disk", 1.3)])
def test_far_leader_passes_over_a_voter_that_cannot_serve(flaw, seconds, number):
    world, _ = busy(3)
    leader = world.leader
    unfit = world.followers[number]
    if flaw == "fails":
        unfit.core.set_reporter(lambda: msgspec.structs.replace(unfit.health._own_report(), serves=False))
    else:
        unfit.disk_seconds = 0.55
        world.wait(10)
    delay(world, uplinks(world, leader), seconds)
    assert wait_for_successor(world, leader) is not unfit


def test_far_leader_stays_if_no_voter_can_serve():
    world, _ = busy(3)
    for node in world.followers:
        node.core.set_reporter(
            lambda node=node: msgspec.structs.replace(node.health._own_report(), serves=False)
        )
    delay(world, uplinks(world, world.leader), 0.3)
    assert stays(world)


def test_far_node_that_is_elected_again_hands_over_again():
    world, _ = busy(3)
    far = world.leader
    delay(world, uplinks(world, far), 0.25)
    successor = wait_for_successor(world, far)
    world.wait(10)
    assert successor.core.changes.hand_over(world.now, far.node_id)
    world.wait(10)
    assert len(far.lines) == 2
    assert world.leader is not far


def test_failed_hand_over_holds_writes_for_two_seconds_and_is_tried_again(monkeypatch):
    world, _ = busy(3)
    leader = world.leader
    delay(world, uplinks(world, leader), 0.25)
    held_seconds = 0.0
    with monkeypatch.context() as patch:
        patch.setattr(Elections, "on_timeout_now", lambda *_: None)
        for _ in range(400):
            world.wait(0.05)
            held_seconds += 0.05 * leader.core.draining
    assert len(leader.lines) == 1
    assert membership_changes.HAND_OVER_SECONDS < held_seconds < 2.1
    wait_for_successor(world, leader)


def test_clock_step_gives_no_negative_round_trip():
    world, _ = busy(3)
    world.followers[0].skew_ms = -800
    for _ in range(60):
        world.wait(0.05)
        reports = world.leader.health._reports()
        assert min(link_measures.round_trip_seconds(reports, *link) for link in world.network.links) >= 0


@pytest.mark.parametrize("fault", ["far", "thin", "disk", "clock"])
def test_leader_stays_while_nodes_disagree(fault, monkeypatch):
    """A replaced node copies the leader's rows, so the leader that the operator has chosen must stay."""
    world, traffic = busy(3)
    leader = world.leader
    hashes = leader.core.consistency.hashes
    monkeypatch.setattr(hashes, "_compare", lambda *_: None)
    monkeypatch.setattr(leader, "alarm", leader.note)
    hashes.alarm = "nodes disagree about the state"
    match fault:
        case "far":
            delay(world, uplinks(world, leader), 0.25)
        case "thin":
            throttle(uplinks(world, leader), THIN)
            traffic.upload(world.followers[0], parts=30)
        case "disk":
            leader.disk_seconds = SLOW
        case "clock":
            leader.skew_ms = 60_000
    world.wait(PROMISED_SECONDS)
    assert (world.leader, leader.lines) == (leader, [])
    hashes.alarm = ""
    assert not stays(world)
