"""Scenarios that reintroduce fixed Deskraft bugs, to verify that the checks would detect them again."""

import contextlib
import random

import pytest

from deskraft.node.errors import CorruptJournalError
from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.raft.engine import Engine
from deskraft.node.raft.guards import Guard
from deskraft.node.storage import wal
from deskraft.node.storage.wal import SegmentedLog
from scripts.tools.members.harness import Table
from scripts.tools.planted_defects import cluster_defects
from scripts.tools.planted_defects.registry import DamageError
from scripts.tools.simulator.disk import SimDisk, SimFile, SimulatedCrashError

SEGMENT_BYTES = 8 << 9
TRIALS = 60
ROUTES = 40


def _journal_life(disk: SimDisk) -> None:
    """Write several WAL segments, then drop the old ones. The disk may inject a crash along the way."""
    log = SegmentedLog(disk, SEGMENT_BYTES)
    log.recover()
    for number in range(12):
        log.append([b"%04d" % number + b"x" * 900], number + 1, b"")
    log.drop_through(10)


def _payloads(disk: SimDisk) -> list[bytes]:
    return [payload for _, payload in SegmentedLog(disk, SEGMENT_BYTES).recover()]


def _crashed(trial: int, *, machine: bool) -> SimDisk:
    disk = SimDisk(random.Random(trial))
    disk.crash_in = trial % ROUTES
    with contextlib.suppress(SimulatedCrashError):
        _journal_life(disk)
    disk.crash(machine)
    return disk


def old_segments_go_one_by_one(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that a power cut during the removal of old WAL segments leaves no gap between the remaining segments."""
    if not guarded:

        def drop_oldest(log: SegmentedLog) -> None:
            log._disk.remove(log._segments.pop(0).name)

        patch.setattr(SegmentedLog, "_drop_oldest", drop_oldest)
    for trial in range(TRIALS):
        disk = SimDisk(random.Random(trial))
        _journal_life(disk)  # Without the safeguard, the final segment removals stay unsynced.
        disk.crash(machine=True)
        _payloads(disk)  # Recovery raises if there is a gap between segments.


def what_recovery_read_stays(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that WAL frames recovered from the page cache after a process crash survive a later power cut."""
    recover = SegmentedLog.recover

    def relying(log: SegmentedLog) -> list[tuple[int, bytes]]:
        with pytest.MonkeyPatch.context() as unsynced:
            unsynced.setattr(SimFile, "sync", lambda _file: None)
            unsynced.setattr(SimDisk, "sync_directory", lambda _disk: None)
            return recover(log)

    if not guarded:
        patch.setattr(SegmentedLog, "recover", relying)
    for trial in range(TRIALS):
        disk = _crashed(trial, machine=False)
        _demand_lasting(disk)


def _demand_lasting(disk: SimDisk) -> None:
    """Recover the WAL, cut the power, and raise DamageError if a second recovery returns different frames."""
    found = _payloads(disk)
    disk.crash(machine=True)
    again = _payloads(disk)
    if again != found:
        raise DamageError(f"{len(found)} frames were relied upon, {len(again)} are left")


def what_a_failed_sync_left_is_no_ground(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that WAL frames recovered after a failed fsync survive a later power cut.

    The restarted process reads the unwritten data from the page cache, and another fsync succeeds without writing that data.
    """
    if not guarded:
        patch.setattr(SegmentedLog, "_begin_file", cluster_defects.begun_in_place)
    for trial in range(TRIALS):
        disk = SimDisk(random.Random(trial))
        log = SegmentedLog(disk, SEGMENT_BYTES)
        for number in range(12):
            disk.failing = number == trial % 12
            with contextlib.suppress(OSError):
                log.append([b"%04d" % number + b"x" * 900], number + 1, b"")
            if disk.failing:
                break
        disk.crash(machine=False)
        _demand_lasting(disk)


def a_flipped_bit_is_no_torn_write(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that a bit flip in the last synced WAL frame counts as corruption, not a torn write, even if a sector is all zeros."""
    if not guarded:
        patch.setattr(wal, "SECTOR_MARK", b"\0")
    data = wal.encode_frame(1, b"a") + wal.encode_frame(2, b"b" + bytes(2 * wal.SECTOR_BYTES))
    for position in range(wal.SECTOR_BYTES, len(data)):
        damaged = bytearray(data + bytes(SEGMENT_BYTES))
        damaged[position] ^= 0x10
        with contextlib.suppress(CorruptJournalError):
            kept = wal.scan_segment("", bytes(damaged), 1, is_last=True).payloads
            raise DamageError(f"a flipped bit, and {2 - len(kept)} confirmed frame is left out as torn")


def who_steps_down_is_quiet(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that a deposed leader that rejoins and sees the higher term does not disrupt the new leader."""
    if not guarded:
        state_changed = Guard._state_changed

        def in_sight(guard: Guard, old: int, new: int) -> None:
            with pytest.MonkeyPatch.context() as seen:
                seen.setattr(Engine, "hide", lambda _engine, _peer_id: None)
                state_changed(guard, old, new)

        patch.setattr(Guard, "_state_changed", in_sight)
    table = Table()
    old = table.bootstrapped()
    table.run(3.0)  # Let the Raft library's election timer expire; a leader does not reset it.
    table.isolate(old.node_id)
    table.run(3.0, lambda: _new_leader(table, old) is not None)
    new = _new_leader(table, old)
    assert new is not None
    assert old.guard.leading, "the scenario: it has not noticed yet"
    term = new.guard.term
    table.heal()
    table.deliver((new.node_id, old.node_id, m.TermNotice(term)))
    table.run(1.0)
    if not new.guard.leading or new.guard.term != term:
        raise DamageError(f"the leader of term {term} was toppled by the one before it")


def _new_leader(table: Table, old: Core) -> Core | None:
    leader = table.leader()
    return leader if leader is not old and leader is not None and leader.own_term_applied() else None
