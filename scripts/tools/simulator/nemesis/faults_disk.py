"""Faults of disks, and snapshots at hostile moments; see `faults` for the table of kinds."""

from __future__ import annotations

import dataclasses
import random
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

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

if TYPE_CHECKING:
    from scripts.tools.simulator.member import SimNode
    from scripts.tools.simulator.nemesis.faults import Strike
    from scripts.tools.simulator.world import World

RELIED_UPON_SECONDS = (0.2, 2.0)  # how long a member goes on after a failed sync before the power fails
INSTALL_SECONDS = 0.6  # within which a member that was cut off is sent a snapshot
SNAPSHOTS_MEANWHILE = 8
HUNG_POLL_SECONDS = 0.25
THREADS_SHARE = 0.3  # of the hung disks, those that lose a thread alone
# Time in which a member stood still does not count for it, and is measured here only roughly.
HUNG_GRACE_SECONDS = 1.0
FETCH_BEGINS_SECONDS = 2.0
POLL_SECONDS = 0.001
AHEAD_SECONDS = 0.1  # in which the others write their snapshots


def _slow_disk(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    victim.slow_until = max(victim.slow_until, world.now + fault.duration)


def _hung_disk(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """No call to the disk returns any more, or none but the journal's: a thread hangs while a snapshot gets its name.

    The member must end by itself in time, or stay for as long as it asks nothing of the disk.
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
    victim.disk.overwrites = fault.amount < 0.5  # as most file systems do, and not those that copy on write
    world.faults.crash(victim, 0.0, after=fault.duration)


def _failing_sync(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """The member stops and is started again, on what Linux shows of the failed write; a while later the power fails."""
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
    """The disk is lost. A member that comes back with an empty one under its old name must be refused until it is replaced."""
    victim.crash()
    victim.disk.restore({})
    world.faults.restart_later(victim, fault.duration)


def _bit_rot(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """A bit flips on the disk of a stopped member."""
    _damage(world, fault, victim, lambda disk: disk.rot())


def _lost_file(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """A file is gone from the disk of a stopped member, as after a repair of its file system."""
    _damage(world, fault, victim, lambda disk: disk.lose_file())


def _misread(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """One read of a member that starts returns a flipped bit; what the medium holds is sound."""

    def misread(disk: SimDisk) -> str:
        disk.misreading = True
        return "one read was wrong"

    _damage(world, fault, victim, misread)


def _damage(world: World, fault: Fault, victim: SimNode, harm: Callable[[SimDisk], str]) -> None:
    """Harm is done to a stopped member's disk: it must refuse to start, or have lost nothing; then the disk is mended."""
    victim.crash()
    image = victim.disk.image()
    world.faults.restart_later(victim, fault.duration)
    if not victim.had_identity:
        return
    harmed = _copy(image, victim.disk.rng)  # on a sound machine, where nobody is armed
    done = harm(harmed)
    try:
        opened = _open(victim, harmed)
        again = _open(victim, harmed)  # what the first start has written is what the next one finds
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
    """The disk without its newest snapshot, if that was fetched and the member died before its journal took it up: nothing rests on it yet."""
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
    """Whether nothing is missing: an older snapshot with a longer journal behind it is as good."""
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
    """The victim is cut off, and when it is back the others have snapshots of what it lacks."""
    isolate(world, fault, victim, rng)

    def move_on(node: SimNode) -> None:
        node.trim_behind = 0  # whatever the victim lacks is in the snapshot alone
        node.snapshot()

    for node in [node for node in world.nodes.values() if node is not victim]:
        world.at(max(0.0, fault.duration - AHEAD_SECONDS), partial(move_on, node))
        world.at(fault.duration + FETCH_BEGINS_SECONDS, node.trims_as_usual)


def _when_fetching(world: World, fault: Fault, victim: SimNode, action: Callable[[], None]) -> None:
    """Do it once, when the victim has begun to fetch a snapshot."""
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
    """A bit of what is fetched flips: the whole file must be refused, and fetched again."""
    _fall_behind(world, fault, victim, rng)
    victim.disk.spoiling = True


def _interrupted_fetch(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """The victim is cut off again when it has just begun to fetch, and then there is something newer to fetch."""
    _fall_behind(world, fault, victim, rng)
    again = dataclasses.replace(fault, duration=0.2 + fault.amount)
    _when_fetching(world, fault, victim, lambda: _fall_behind(world, again, victim, rng))


def _colliding_snapshots(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """The victim writes a snapshot of its own when the one that it fetches arrives."""
    _fall_behind(world, fault, victim, rng)
    _when_fetching(world, fault, victim, victim.snapshot)


def _install(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """The victim falls behind and is sent a snapshot, while the senders make new ones, or it, or a sender, dies of it."""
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
