"""Sets up the preconditions of failpoints that random faults rarely or never reach, in runs with `Settings.assists_failpoints`."""

from dataclasses import replace

from deskraft.node.archive import segments
from scripts.tools.simulator.nemesis.plan import theme_of
lazy from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.settings import Settings
lazy from scripts.tools.simulator.world import World

PURGE_SITES = ("data_directory.drop_all_but_newest:", "erasure.")
SPARE_REMOVAL = "wal.SegmentedLog.try_to_prepare_spare:remove/"
LEFTOVER_REMOVAL = "segments.remove_beyond:remove/"
LEFTOVER_SEGMENT = 1_000_000  # A segment number higher than any archive reaches in a run.
FULL_SECONDS = 0.5


def settings_for_theme(settings: Settings, seed: int) -> Settings:
    """Enable the archive workload, which erases accounts, and short retention if the seed targets a failpoint in the disk purge."""
    if settings.assists_failpoints and theme_of(seed).startswith(PURGE_SITES):
        return replace(settings, archives=True, short_retention=True)
    return settings


def before_spare(world: World, node: SimNode) -> None:
    """Fill the disk just before a member preallocates its next WAL segment, if a failpoint is armed in the cleanup of that failure."""
    if world.settings.assists_failpoints and world.failpoints.waits_at(SPARE_REMOVAL):
        node.disk.full = node.disk.overwrites = True
        world.faults.crash(node, 0.0, after=FULL_SECONDS)


def leave_segment_behind(world: World, point: str) -> None:
    """Create a leftover archive file on each disk if `point` is in the code that deletes such files.

    The leftovers of simulated crashes are usually overwritten before that code runs.
    """
    if world.settings.assists_failpoints and point.startswith(LEFTOVER_REMOVAL):
        for node in world.nodes.values():
            if node.alive:
                node.disk.plant(segments.name_of(LEFTOVER_SEGMENT))
