"""Kinds of worlds in which guards are taken away: each narrowed to the faults that a class of defects needs."""

from __future__ import annotations

from dataclasses import replace

from scripts.tools.simulator.settings import PATIENCE
from scripts.tools.simulator.world import Settings

HISTORY = "|history of the clients: #"  # no order of the operations explains the answers


def anything() -> Settings:
    """Every kind of fault."""
    return Settings()


def power_cuts() -> Settings:
    """Slow disks and power cuts: what was said too early is found missing."""
    return Settings(faults=("slow_disk", "slow_disk", "crash_all"), fault_every_seconds=0.5)


def restarts() -> Settings:
    """Members die and come back all the time."""
    return Settings(faults=("crash", "crash_all", "crash_in_call", "cut"), fault_every_seconds=0.4)


def restarts_of_five() -> Settings:
    """The same among five voters, where the read index is the commit index. Among three it covers all that a new leader has sent."""
    return replace(restarts(), members=5)


def compactions() -> Settings:
    """Snapshots all the time, and deaths in the middle of them."""
    return Settings(
        faults=("snapshot", "crash", "crash_all", "crash_in_call"), fault_every_seconds=0.4, snapshot_every=20
    )


def fetches() -> Settings:
    """Members that lag are sent snapshots chunk by chunk, slowly, while newer ones are written."""
    return Settings(
        faults=("install", "slow_link", "install"),
        fault_every_seconds=0.8,
        fault_seconds=15.0,
        calm_seconds=8.0,
        snapshot_every=20,
        trim_behind=1,
        delays=3.0,
        small_limits={
            "deskraft.node.snapshot_transfer.CHUNK_BYTES": 5_000,
            "deskraft.node.snapshot_transfer.MIN_CHUNK_BYTES": 1_000,
        },
    )


def rot() -> Settings:
    """Bits flip on the disks of stopped members."""
    return Settings(faults=("bit_rot", "snapshot"), fault_every_seconds=0.3, snapshot_every=30)


def failed_syncs() -> Settings:
    """Syncs fail on disks that live on, and power fails later."""
    return Settings(faults=("failing_sync", "failing_sync", "crash_all"), fault_every_seconds=0.4)


def lost_files() -> Settings:
    """Files are gone from the disks of stopped members, whose journals have several segments."""
    return Settings(
        faults=("lost_file", "snapshot"), fault_every_seconds=0.3, snapshot_every=60, segment_bytes=64 << 10
    )


def divided() -> Settings:
    """Five members that lose sight of each other, with logs so short that snapshots are needed."""
    return Settings(
        members=5,
        faults=("isolate", "halves", "one_way", "cut", "snapshot", "transfer", "crash"),
        fault_every_seconds=0.6,
        snapshot_every=20,
        trim_behind=1,
    )


def hasty_reads() -> Settings:
    """Every member is read the moment that any has answered, over slow links and with learners."""
    return Settings(
        faults=("add_learner", "slow_link", "one_way"),
        fault_seconds=12.0,
        calm_seconds=8.0,
        delays=3.0,
        reads_after_answers=True,
    )


def calm() -> Settings:
    """Few faults: the rules alone are on trial."""
    return Settings(faults=("cut", "pause"), fault_seconds=12.0, calm_seconds=6.0)


def losses() -> Settings:
    """Any number of disks is lost, and everybody starts again."""
    return Settings(faults=("crash", "isolate"), fault_seconds=12.0, loses_disks=True)


def wrong_clocks() -> Settings:
    """Clocks that are wrong, and leaders that change."""
    return Settings(faults=("skew", "skew", "transfer", "cut"), fault_every_seconds=0.8)


def hung_disks() -> Settings:
    """Disks that are slow, or answer no more, and little patience with them."""
    return Settings(
        faults=("hung_disk", "slow_disk"),
        fault_every_seconds=1.5,
        limits=PATIENCE._replace(gate_turns=30),
    )


def scarce_disks() -> Settings:
    """All disks are nearly full for a while."""
    return Settings(faults=("crash", "transfer"), fault_every_seconds=4.0, scarce_disks=True)


def single_voters() -> Settings:
    """A cluster of one."""
    return Settings(members=1, faults=("slow_disk", "crash"))


def bad_memory() -> Settings:
    """Rows that change without an entry, beside faults that hide who is right."""
    return Settings(
        faults=("stuck_bit", "stuck_bit", "crash", "cut", "transfer"), fault_seconds=15.0, calm_seconds=12.0
    )


def upgrades() -> Settings:
    """Members are given a newer program, and the older one again."""
    return Settings(
        upgrades=True, faults=("crash", "install", "transfer"), fault_seconds=10.0, calm_seconds=6.0
    )


def garblings() -> Settings:
    """Frames are changed, repeated, lost and overtaken on living connections."""
    return Settings(faults=("garbled",), fault_every_seconds=0.3)
