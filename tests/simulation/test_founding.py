"""Faults while a cluster forms: their plan, their triggers, and a founder whose disk was never registered."""

from dataclasses import replace

import pytest

from deskraft.node.storage.disk_watch import LIMITS
from scripts.tools.simulator.monitored import MonitoredWorld
from scripts.tools.simulator.nemesis.plan import FIRST_FAULT_AT, SOURCE, Fault, make_plan
from scripts.tools.simulator.settings import FIRST_EARLY_FAULTS_SEED, WITHOUT_EARLY_FAULTS, Settings
from scripts.tools.simulator.world import World

IDS = ["n1", "n2", "n3"]
STEP_SECONDS = 0.01


def test_early_and_triggered_faults_leave_the_other_faults_as_they_were() -> None:
    plain = [replace(fault, number=0) for fault in make_plan(3, Settings(), IDS)]
    plan = make_plan(3, Settings(early_faults=True, triggered_faults=True), IDS)
    assert [fault.number for fault in plan] == list(range(len(plan)))
    added = [fault for fault in plan if replace(fault, number=0) not in plain]
    assert len(added) == len(plan) - len(plain)
    assert {bool(fault.trigger) for fault in added} == {True, False}
    assert all(fault.trigger or fault.at < FIRST_FAULT_AT for fault in added)


def test_only_new_seeds_get_early_and_triggered_faults() -> None:
    def variants(seeds) -> set[tuple[bool, bool]]:
        drawn = (Settings.drawn(seed, 3) for seed in seeds)
        return {(settings.early_faults, settings.triggered_faults) for settings in drawn}

    first = FIRST_EARLY_FAULTS_SEED
    assert variants([*range(first - 40, first), *WITHOUT_EARLY_FAULTS]) == {(False, False)}
    assert len(variants(range(first, first + 100))) == 4


@pytest.mark.parametrize("skips", [0, 2])
def test_triggered_fault_strikes_the_member_that_appended_the_configuration(skips: int) -> None:
    """The leader appends it first, and a follower last."""
    world = World(1, Settings(faults=(), triggered_faults=True))
    fault = Fault(0, 0.0, "pause", SOURCE, 60.0, (), 0.0, 0, trigger="appended configuration", skips=skips)
    for node in world.nodes.values():
        node.boot()
    world.faults.start([fault])
    while not world.faults.kinds and world.now < FIRST_FAULT_AT:
        world.timeline.run_until(world.now + STEP_SECONDS)
    (paused,) = [node.core for node in world.nodes.values() if node.paused]
    assert paused.journal.membership.index > 0
    assert paused.guard.leading == (skips == 0)


def founded_without_last_node(members: int) -> MonitoredWorld:
    """Return a cluster whose last node took part in the bootstrap, and has been down since before the election."""
    world = MonitoredWorld(1, Settings(members=members, faults=(), limits=LIMITS))
    for node in world.monitored:
        node.boot()
    while not all(node.core.journal.may_promise for node in world.monitored):
        world.wait(STEP_SECONDS)
    world.monitored[-1].crash()
    world.wait(4)
    assert unregistered(world) == [world.monitored[-1].node_id]
    return world


def unregistered(world: World) -> list[str]:
    return [member.id for member in world.life.configuration().members if not member.incarnation]


def promised_failures(world: MonitoredWorld) -> int:
    """Return the highest `may_fail` of `cluster status` and of the nodes' own verdicts."""
    return max(verdict.may_fail for verdict in [world.verdict(), *(node.verdict() for node in world.running)])


@pytest.mark.system
@pytest.mark.parametrize("members", [3, 5])
def test_unregistered_founder_counts_as_a_failure_even_while_it_runs(members: int) -> None:
    world = founded_without_last_node(members)
    spare = members // 2 - 1
    assert world.life.may_lose_a_disk(world.life.configuration()) == bool(spare)
    world.monitored[-1].boot()
    while unregistered(world):
        assert promised_failures(world) <= spare
        assert world.now < 10
        world.wait(STEP_SECONDS / 10)
    world.wait(4)
    assert world.verdict().may_fail == spare + 1
    assert world.life.may_lose_a_disk(world.life.configuration())


@pytest.mark.system
@pytest.mark.parametrize("loses_leader", [False, True])
def test_verdict_promises_nothing_if_a_disk_is_lost_beside_an_unregistered_founder(
    loses_leader: bool,
) -> None:
    world = founded_without_last_node(3)
    lost = world.leader if loses_leader else world.followers[0]
    lost.crash()
    lost.lose_disk()
    world.wait(2)
    for node in (lost, world.monitored[-1]):
        node.boot()
    for _ in range(100):
        world.wait(0.05)
        assert promised_failures(world) == 0
    assert world.verdict().state == "unavailable"
