"""Tests that a bare majority of distant nodes elects, books and keeps its leader while the other nodes stay broken."""

from dataclasses import replace

import pytest

from deskraft.statemachine.limits import MAX_PICTURE_BYTES
from scripts.tools.members.harness import register
from scripts.tools.simulator.monitored import MonitoredWorld
from scripts.tools.simulator.nemesis import outage
from scripts.tools.simulator.runs import Job, run_job
from scripts.tools.simulator.settings import Distance, Settings
from scripts.tools.simulator.world import World


@pytest.mark.parametrize("breakdown", outage.BREAKDOWNS)
@pytest.mark.parametrize("members", [3, pytest.param(5, marks=pytest.mark.nightly)])
def test_majority_works_at_the_limits_of_every_link_and_disk(members, breakdown, monkeypatch):
    monkeypatch.setattr(outage, "BREAKDOWNS", (breakdown,))
    monkeypatch.setattr(outage, "LEADER_SHARE", 1.0)
    monkeypatch.setattr(outage.Outage, "_up_to", lambda _self, limit: limit)
    world = World(1, replace(Settings.distant(members), faults=(), fault_seconds=2.0, users=1))
    world.run()
    assert world.faults.kinds == {f"lasting_{breakdown}": members // 2}
    may_keep_leader = breakdown.startswith("partly")
    assert may_keep_leader or len(set(world.checker.leaders.values())) > 1


def test_long_entry_takes_its_time_on_a_thin_line_and_deposes_no_leader():
    world = MonitoredWorld.founded(3)
    leader, leaders = world.leader, dict(world.checker.leaders)
    for link in world.network.links.values():
        link.bandwidth = MAX_PICTURE_BYTES / 2
    world.clients.send_once(leader, register("ann", "x" * MAX_PICTURE_BYTES), "admin")
    began = world.now
    assert world.book(leader)
    assert world.now - began > 2
    assert world.checker.leaders == leaders


@pytest.mark.parametrize("seed", range(3))
def test_voters_with_slow_disks_do_not_depose_each_winner(seed):
    """A winner's first message comes two syncs after a vote. Five voters that did not wait for it needed up to twelve terms."""
    world = World(seed, replace(Settings.distant(5), distance=Distance(0.0, 0.0, 0.0), faults=()))
    for node in world.nodes.values():
        node.disk_seconds = Distance().sync_seconds
        node.boot()
    world.timeline.run_until(3.0)
    assert list(world.checker.leaders) == [1]


@pytest.mark.parametrize("job", [Job(18_000_006, 3, 0.5), Job(18_000_026, 5, 0.5)], ids=["three", "five"])
def test_campaign_has_seeds_that_end_with_a_lasting_outage(job):
    result = run_job(job)
    assert job.settings().distance == Distance(
        round_trip_seconds=0.3, sync_seconds=0.1, loss=0.01, bytes_per_second=250_000
    )
    assert not result.violation
    assert any(kind.startswith("lasting_") for kind in result.faults)
