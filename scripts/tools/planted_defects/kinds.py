"""Simulator settings for planted defects, each limited to the faults that expose one class of defects."""

from dataclasses import replace

from scripts.tools.simulator.settings import PATIENCE
from scripts.tools.simulator.world import Settings

HISTORY = "|history of the clients: #"  # A regex alternative that matches a linearizability violation.


def anything() -> Settings:
    """Return the default settings, which inject every kind of fault."""
    return Settings()


def power_cuts() -> Settings:
    """Return settings with slow disks and power cuts, which expose acknowledgements sent before the data was durable."""
    return Settings(faults=("slow_disk", "slow_disk", "crash_all"), fault_every_seconds=0.5)


def restarts() -> Settings:
    """Return settings in which members crash and restart frequently."""
    return Settings(faults=("crash", "crash_all", "crash_in_call", "cut"), fault_every_seconds=0.4)


def restarts_of_five() -> Settings:
    """Return settings with frequent restarts and five voters, so that the read index equals the commit index.

    With three voters, the read index also covers every entry that a new leader has sent.
    """
    return replace(restarts(), members=5)


def compactions() -> Settings:
    """Return settings with frequent snapshots, and crashes while snapshots are being written."""
    return Settings(
        faults=("snapshot", "crash", "crash_all", "crash_in_call"), fault_every_seconds=0.4, snapshot_every=20
    )


def fetches() -> Settings:
    """Return settings in which lagging members slowly fetch a snapshot in small chunks while newer snapshots are written."""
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
    """Return settings in which bits flip on the disks of stopped members."""
    return Settings(faults=("bit_rot", "snapshot"), fault_every_seconds=0.3, snapshot_every=30)


def failed_syncs() -> Settings:
    """Return settings in which an fsync fails on a disk that stays in use, and the power fails later."""
    return Settings(faults=("failing_sync", "failing_sync", "crash_all"), fault_every_seconds=0.4)


def lost_files() -> Settings:
    """Return settings in which files vanish from the disks of stopped members, whose WALs span several segments."""
    return Settings(
        faults=("lost_file", "snapshot"), fault_every_seconds=0.3, snapshot_every=60, segment_bytes=64 << 10
    )


def divided() -> Settings:
    """Return settings with five members, frequent partitions, and logs trimmed so early that followers need snapshots."""
    return Settings(
        members=5,
        faults=("isolate", "halves", "one_way", "cut", "snapshot", "transfer", "crash"),
        fault_every_seconds=0.6,
        snapshot_every=20,
        trim_behind=1,
    )


def hasty_reads() -> Settings:
    """Return settings with slow links and learners, in which every member is read right after any member acknowledges a write."""
    return Settings(
        faults=("add_learner", "slow_link", "one_way"),
        fault_seconds=12.0,
        calm_seconds=8.0,
        delays=3.0,
        reads_after_answers=True,
    )


def calm() -> Settings:
    """Return settings with few faults, to test mainly the state machine's rules."""
    return Settings(faults=("cut", "pause"), fault_seconds=12.0, calm_seconds=6.0)


def regions() -> Settings:
    """Return settings in which the members are far apart, and a minority stays broken."""
    return replace(Settings.distant(3), faults=(), fault_seconds=2.0)


def regions_of_five() -> Settings:
    """Return the settings of `regions` with five members, so that a leader can reach a follower without reaching a majority."""
    return replace(regions(), members=5)


def foundings() -> Settings:
    """Return settings in which members crash just after the events of the bootstrap."""
    return Settings(
        faults=("crash",),
        triggered_faults=True,
        fault_seconds=6.0,
        calm_seconds=10.0,
        fault_every_seconds=60.0,
        operation_every_seconds=0.5,
    )


def losses() -> Settings:
    """Return settings in which any number of members lose their disks and all members restart."""
    return Settings(faults=("crash", "isolate"), fault_seconds=12.0, loses_disks=True)


def wrong_clocks() -> Settings:
    """Return settings with clock skew and frequent leader changes."""
    return Settings(faults=("skew", "skew", "transfer", "cut"), fault_every_seconds=0.8)


def hung_disks() -> Settings:
    """Return settings with slow or hung disks and short disk timeouts."""
    return Settings(
        faults=("hung_disk", "slow_disk"),
        fault_every_seconds=1.5,
        limits=PATIENCE._replace(held_turns=30),
    )


def scarce_disks() -> Settings:
    """Return settings in which all disks are nearly full for a while."""
    return Settings(faults=("crash", "transfer"), fault_every_seconds=4.0, scarce_disks=True)


def single_voters() -> Settings:
    """Return settings for a single-member cluster with slow disks and crashes."""
    return Settings(members=1, faults=("slow_disk", "crash"))


def bad_memory() -> Settings:
    """Return settings that corrupt state rows in memory, plus faults that make the corrupt member harder to identify."""
    return Settings(
        faults=("stuck_bit", "stuck_bit", "crash", "cut", "transfer"), fault_seconds=15.0, calm_seconds=12.0
    )


def upgrades() -> Settings:
    """Return settings in which members are upgraded to a newer release and rolled back."""
    return Settings(
        upgrades=True, faults=("crash", "install", "transfer"), fault_seconds=10.0, calm_seconds=6.0
    )


def garblings() -> Settings:
    """Return settings in which frames are corrupted, duplicated, dropped and reordered on open connections."""
    return Settings(faults=("garbled",), fault_every_seconds=0.3)
