"""Tests of the booking archive in simulated clusters in which a node crashes at a chosen failpoint or loses files."""

from functools import partial

import pytest

from deskraft.node.archive import segments
from deskraft.node.storage import snapshot_files
from scripts.tools.simulator.nemesis.failpoints import archive_points, member_points
from scripts.tools.simulator.nemesis.rare_failpoints import PURGE_SITES, leave_segment_behind
from scripts.tools.simulator.world import Settings, World


def _world() -> World:
    return World(
        5,
        Settings(
            faults=(),
            archives=True,
            users=2,
            operation_every_seconds=0.03,
            fault_seconds=9.0,
            calm_seconds=3.0,
            snapshot_every=30,
        ),
    )


@pytest.mark.parametrize(
    "point", [point for point in archive_points() if point.startswith("segments.write:")]
)
def test_node_survives_crash_during_archive_segment_write(point: str) -> None:
    world = _world()
    world.at(4.0, lambda: world.failpoints.arm(point, 2, owner=world.nodes["n2"].disk))
    world.run()
    assert world.failpoints.crashed[point] == 1


PURGE_POINTS = [
    point for point in member_points() if point.startswith((*PURGE_SITES, "segments.remove_beyond:"))
]


@pytest.mark.parametrize("phase", ["before", "after", "during"])
def test_node_survives_crash_at_every_step_of_archive_purge(phase: str) -> None:
    """All failpoints of one phase are armed at once and fire one after another."""
    settings = Settings(
        faults=("pause",),  # Without any fault kind, the workload erases no account.
        only=frozenset(),
        archives=True,
        short_retention=True,
        assists_failpoints=True,
        users=2,
        operation_every_seconds=0.3,
        fault_seconds=30.0,
        calm_seconds=12.0,
    )
    world = World(5, settings)
    world.archives._strike = lambda: None  # type: ignore[method-assign]  # `_strike` would arm other failpoints.
    armed = [point for point in PURGE_POINTS if point.endswith(phase)]
    for point in armed:
        world.failpoints.arm(point)
        world.at(3.0, partial(leave_segment_behind, world, point))
    world.run()
    assert armed and sorted(world.failpoints.crashed) == armed


@pytest.mark.parametrize("lost", ["time", "the newest snapshot", "the archive"])
def test_restarted_node_fetches_only_missing_archive_segments(lost: str) -> None:
    world = _world()
    victim, had = world.nodes["n2"], list[int]()

    def strike() -> None:
        assert victim.pipeline is not None
        had.extend(victim.pipeline.archive._files.segments)
        victim.crash()
        if lost == "the newest snapshot":
            victim.disk.remove(snapshot_files.published(victim.disk)[-1])
        for segment in had if lost == "the archive" else ():
            world.archives._harmed.add(segment)
            victim.disk.remove(segments.name_of(segment))
        world.faults.restart_later(victim, 3.0 if lost == "time" else 0.01)

    world.at(7.0, strike)
    world.run()
    assert victim.pipeline is not None and len(had) >= 2
    fetched, now = victim.pipeline.archive.fetched, len(victim.pipeline.archive._files.segments)
    assert (
        fetched >= len(had) - 1
        if lost == "the archive"
        else (lost == "time") <= fetched <= now - len(had) + 1
    )
