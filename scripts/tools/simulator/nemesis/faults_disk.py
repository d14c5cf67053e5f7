"""Disk faults, and snapshots at awkward moments; the `faults` module lists all fault kinds."""

import dataclasses
import random
from collections.abc import Callable
from functools import partial

from deskraft.node.errors import StorageError
from deskraft.node.raft.log import RaftLog
from deskraft.node.storage import data_directory, snapshot_files
from deskraft.node.storage.wal import scan_journal
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.disk import SimDisk
from scripts.tools.simulator.member import RESTART_SECONDS
from scripts.tools.simulator.nemesis.faults_network import isolate
from scripts.tools.simulator.nemesis.plan import Fault
from scripts.tools.simulator.nemesis.upgrades import NEW
lazy from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.nemesis.faults import Strike
lazy from scripts.tools.simulator.world import World

# How long a member runs after a failed sync and restart, before the power cut.
RELIED_UPON_SECONDS = (0.2, 2.0)
# The window after a partition heals in which the member is expected to fetch a snapshot.
INSTALL_SECONDS = 0.6
SNAPSHOTS_MEANWHILE = 8
HUNG_POLL_SECONDS = 0.25
THREADS_SHARE = 0.3  # The fraction of hung-disk faults in which the WAL thread keeps working.
# Extra time for a member to detect a hung disk: its watchdog ignores pauses, which this test measures only roughly.
HUNG_GRACE_SECONDS = 1.0
FETCH_BEGINS_SECONDS = 2.0
POLL_SECONDS = 0.001
AHEAD_SECONDS = 0.1  # The other members write their snapshots this long before the partition heals.


def _slow_disk(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    victim.slow_until = max(victim.slow_until, world.now + fault.duration)


def _hung_disk(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """Make all of the victim's disk calls hang, or all except the WAL thread's, so that publishing a snapshot hangs.

    The member must stop itself within its disk timeout. It may keep running only while it has no overdue disk call.
    """
    if not victim.alive or victim.hangs or victim.loses_calls:
        return
    if fault.amount < THREADS_SHARE:
        victim.loses_calls = True
        victim.snapshot()
    else:
        victim.hangs = True
    boots, limits, waited = victim.boots, world.settings.limits, 0.0

    def tick() -> None:
        nonlocal waited
        if victim.boots != boots:
            return
        if not victim.alive or world.calm:
            world.faults.crash(victim, HUNG_POLL_SECONDS)
            return
        waited += HUNG_POLL_SECONDS if victim.stuck and not victim.paused else 0.0
        if waited > max(limits.sync_seconds, limits.call_seconds) + HUNG_GRACE_SECONDS:
            raise ViolationError(f"{victim.node_id} goes on with a disk that does not answer")
        world.at(HUNG_POLL_SECONDS, tick)

    world.at(HUNG_POLL_SECONDS, tick)


def _full_disk(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    victim.disk.full = True
    # Most file systems allow overwrites on a full disk; copy-on-write ones do not.
    victim.disk.overwrites = fault.amount < 0.5
    world.faults.crash(victim, 0.0, after=fault.duration)


def _failing_sync(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Fail the victim's syncs, restart it with the unwritten data possibly still in the page cache, and later cut its power."""
    victim.disk.failing = True
    world.faults.crash(victim, 0.0, after=fault.duration)

    def lose_power() -> None:
        if not world.calm and victim.alive:
            _power_loss(world, victim)

    world.at(fault.duration + rng.uniform(*RELIED_UPON_SECONDS), lose_power)


def _power_loss(world: World, victim: SimNode) -> None:
    victim.crash(silent=True)
    world.faults.restart_later(victim, RESTART_SECONDS)


def _wipe(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """Erase the victim's disk and restart it. Peers must reject the member until an operator replaces it."""
    victim.crash()
    victim.disk.restore({})
    world.faults.restart_later(victim, fault.duration)


def _bit_rot(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """Stop the victim, and check its recovery from a disk with one flipped bit."""
    _damage(world, fault, victim, lambda disk: disk.rot())


def _lost_file(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """Stop the victim, and check its recovery from a disk that lacks one file, as after a file system repair."""
    _damage(world, fault, victim, lambda disk: disk.lose_file())


def _misread(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """Stop the victim, and check its recovery when one read returns a flipped bit although the stored data is intact."""

    def misread(disk: SimDisk) -> str:
        disk.misreading = True
        return "one read was wrong"

    _damage(world, fault, victim, misread)


def _damage(world: World, fault: Fault, victim: SimNode, harm: Callable[[SimDisk], str]) -> None:
    """Stop the victim and damage a copy of its disk. Recovery from that copy must either fail or lose nothing."""
    victim.crash()
    image = victim.disk.image()
    world.faults.restart_later(victim, fault.duration)
    if not victim.had_identity:
        return
    harmed = _copy(image, victim.disk.rng)  # The copy has no active faults or failpoints.
    done = harm(harmed)
    try:
        opened = _open(victim, harmed)
        again = _open(victim, harmed)  # Open twice, to check the files that the first recovery wrote.
    except StorageError:
        return
    clean = _open(victim, _copy(image, victim.disk.rng))
    if opened.head != clean.head and (before := _before_installation(victim, image, clean)) is not None:
        clean = before
    if not (_holds(opened, clean) and _holds(again, clean)):
        raise ViolationError(f"{victim.node_id} started from a damaged disk ({done})")


def _before_installation(
    node: SimNode, image: dict[str, bytes], clean: data_directory.Opened
) -> data_directory.Opened | None:
    """Open the disk without its newest snapshot if the member crashed between fetching and adopting it; otherwise return None.

    The log does not depend on such a snapshot yet, so losing it is harmless.
    """
    disk = _copy(image, node.disk.rng)
    segments = scan_journal(disk, node.world.settings.segment_bytes)
    journal, _ = RaftLog.replay([payload for _, _, segment in segments for payload in segment.payloads])
    if clean.head is None or journal.align(clean.head.previous, clean.head.last):
        return None
    disk.remove(snapshot_files.snapshot_name(clean.head.last_index))
    return _open(node, disk)


def _copy(image: dict[str, bytes], rng: random.Random) -> SimDisk:
    disk = SimDisk(rng)
    disk.restore(image)
    return disk


def _open(node: SimNode, disk: SimDisk) -> data_directory.Opened:
    return data_directory.open_storage(
        disk, node.identity, node.world.settings.segment_bytes, versions=NEW.versions
    )


def _holds(opened: data_directory.Opened, clean: data_directory.Opened) -> bool:
    """Return whether `opened` recovered everything in `clean`. An older snapshot followed by a longer log is equivalent."""
    ours, theirs = opened.journal, clean.journal
    begins_later = ours.first_index > theirs.first_index
    same_state = opened.head != clean.head or opened.state.digest == clean.state.digest
    return (
        same_state
        and not begins_later
        and ours.entries[theirs.first_index - ours.first_index :] == theirs.entries
        and (ours.term, ours.vote) == (theirs.term, theirs.vote)
    )


def _fall_behind(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Isolate the victim, and make the other members snapshot and trim their logs just before it reconnects."""
    isolate(world, fault, victim, rng)

    def move_on(node: SimNode) -> None:
        node.trim_behind = 0  # Keep no older entries, so that the victim must fetch the snapshot.
        node.snapshot()

    for node in [node for node in world.nodes.values() if node is not victim]:
        world.at(max(0.0, fault.duration - AHEAD_SECONDS), partial(move_on, node))
        world.at(fault.duration + FETCH_BEGINS_SECONDS, node.trims_as_usual)


def _when_fetching(world: World, fault: Fault, victim: SimNode, action: Callable[[], None]) -> None:
    """Run `action` once, as soon as the victim starts to fetch a snapshot."""
    end = world.now + fault.duration + FETCH_BEGINS_SECONDS

    def tick() -> None:
        if world.calm or world.now > end:
            return
        if victim.pipeline is not None and _is_fetching(victim):
            action()
        else:
            world.at(POLL_SECONDS, tick)

    world.at(fault.duration, tick)


def _is_fetching(node: SimNode) -> bool:
    return node.fetcher._receiver is not None or node.fetcher.ready is not None


def _spoiled_fetch(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Make the victim fetch a snapshot with a flipped bit; it must reject the file and fetch it again."""
    _fall_behind(world, fault, victim, rng)
    victim.disk.spoiling = True


def _interrupted_fetch(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Isolate the victim again as soon as it starts to fetch a snapshot, while the other members write a newer snapshot."""
    _fall_behind(world, fault, victim, rng)
    again = dataclasses.replace(fault, duration=0.2 + fault.amount)
    _when_fetching(world, fault, victim, lambda: _fall_behind(world, again, victim, rng))


def _colliding_snapshots(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Make the victim write its own snapshot while it is fetching another from the leader."""
    _fall_behind(world, fault, victim, rng)
    _when_fetching(world, fault, victim, victim.snapshot)


def _install(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Make the victim fetch a snapshot while members write newer snapshots, or while the victim or another member crashes."""
    _fall_behind(world, fault, victim, rng)
    others = [node for node in world.nodes.values() if node is not victim]
    if fault.amount < 0.5:
        for _ in range(SNAPSHOTS_MEANWHILE):
            delay = fault.duration + rng.uniform(0, INSTALL_SECONDS)
            world.at(delay, rng.choice([*others, victim]).snapshot)
        return
    dies = victim if fault.amount < 0.75 else rng.choice(others)
    calls = rng.randrange(20)

    def die_in_a_call() -> None:
        if dies.alive and not world.calm:
            dies.disk.crash_in = calls

    world.at(fault.duration + rng.uniform(0, INSTALL_SECONDS), die_in_a_call)
    world.faults.crash(dies, 0.3, after=fault.duration + 2 * INSTALL_SECONDS)


DISK_FAULTS: dict[str, Strike] = {
    "slow_disk": _slow_disk,
    "hung_disk": _hung_disk,
    "full_disk": _full_disk,
    "failing_sync": _failing_sync,
    "wipe": _wipe,
    "bit_rot": _bit_rot,
    "lost_file": _lost_file,
    "misread": _misread,
    "snapshot": lambda _world, _fault, victim, _rng: victim.snapshot(),
    "install": _install,
    "spoiled_fetch": _spoiled_fetch,
    "interrupted_fetch": _interrupted_fetch,
    "colliding_snapshots": _colliding_snapshots,
}
