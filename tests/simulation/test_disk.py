"""Tests that the simulated disk loses data as real disks do and can crash at every failpoint in the production code."""

import contextlib
import errno
import random
from collections.abc import Callable
from pathlib import Path
from types import FrameType

import msgpack
import pytest

from deskraft.node.raft.membership import ConfigurationAt, bootstrap_configuration
from deskraft.node.storage import data_directory, diverged_mark
from deskraft.node.storage.wal import SECTOR_BYTES, SECTOR_MARK, SegmentedLog, segment_name
from scripts.tools.simulator.disk import PAGE_BYTES, SimDisk, SimulatedCrashError
from scripts.tools.simulator.nemesis.failpoints import (
    NOT_CRASHES,
    PHASES,
    RECEIVERS,
    Failpoints,
    all_points,
    annotated_names,
    points,
)
from scripts.tools.simulator.nemesis.plan import BOOTSTRAP_SITES

LEAST_POINTS = 40
SEGMENT_BYTES = 8 * SECTOR_BYTES
BOOTSTRAP_COMMAND = ConfigurationAt(0, bootstrap_configuration({"n1": ("n1:7000", "n1:8000")}))
SEGMENT_POINTS = [name for name in points() if name.startswith("wal.")]


# Failpoint names.


def test_failpoints_are_numerous_and_cover_all_disk_calls() -> None:
    """Only crash failpoints count towards the minimum; disk errors (short writes, read errors) are additional."""
    crashes = [name for name in points() if name.rpartition("/")[2] not in NOT_CRASHES]
    assert len(crashes) >= LEAST_POINTS
    assert {name.rpartition(":")[2].partition("/")[0] for name in points()} == set(PHASES)


def test_failpoint_scan_of_source_recognises_every_disk_and_file_variable() -> None:
    """The failpoint scan matches variable names, so it would miss calls on a disk or file variable with an unlisted name."""
    assert annotated_names() <= RECEIVERS


def test_failpoints_reached_at_run_time_are_listed_by_source_scan() -> None:
    """Failpoint names built at run time match the names extracted from the source."""
    disk = SimDisk(random.Random(1))
    _use_journal(disk, [])
    passed = {name.rpartition("/")[0] for name in disk.failpoints.passed}
    assert passed
    assert passed <= {name.rpartition("/")[0] for name in points()}


def test_arming_unknown_failpoint_raises() -> None:
    """A failpoint name that is stale after a code change must not be accepted silently."""
    with pytest.raises(ValueError):
        Failpoints().arm("wal.SegmentedLog._rotate:rename/during")


def test_untriggered_failpoints_are_chosen_first() -> None:
    """No failpoint is chosen a second time until all failpoints have fired."""
    failpoints, rng = Failpoints(), random.Random(1)
    last = points()[7]
    failpoints.crashed.update(name for name in points() if name != last)
    assert failpoints.choose(rng) == last
    assert failpoints.choose(rng, frozenset([last])) in points()


def test_failpoint_fires_on_nth_call_and_only_on_disk_it_was_armed_for() -> None:
    """An armed failpoint fires once, is counted in `crashed`, and is then disarmed."""
    failpoints = Failpoints()
    disks = [SimDisk(random.Random(1), failpoints) for _ in range(2)]
    logs = [SegmentedLog(disk, SEGMENT_BYTES) for disk in disks]
    point = "wal.SegmentedLog._write:write_durably/after"
    failpoints.arm(point, nth=2, owner=disks[1])
    for log in logs:
        log.append([b"the first of a segment is written elsewhere"], 0, b"")
        log.append([b"one"], 0, b"")
    logs[0].append([b"two"], 0, b"")
    with pytest.raises(SimulatedCrashError, match=point):
        logs[1].append([b"two"], 0, b"")
    assert failpoints.crashed == {point: 1}
    assert failpoints.armed == []
    with pytest.raises(SimulatedCrashError):
        logs[1].append([b"three"], 0, b"")  # After a crash, every disk call raises.


# Crashes at every failpoint of a diverged node's mark, which no simulated run reaches.


@pytest.mark.parametrize("point", [name for name in all_points() if name.startswith("diverged_mark.add:")])
def test_diverged_mark_survives_a_power_cut_once_its_name_is_synced(point: str) -> None:
    is_name_synced = point.endswith("sync_directory/after") or ":write_durably/" in point
    for seed in range(20):
        disk = SimDisk(random.Random(seed))
        disk.failpoints.arm(point)
        with pytest.raises((SimulatedCrashError, OSError)):
            diverged_mark.add(disk, "1.2.3", 7)
        disk.crash(machine=True)
        assert diverged_mark.read(disk) or not is_name_synced


def test_unreadable_diverged_mark_prevents_the_start() -> None:
    disk = SimDisk(random.Random(1))
    diverged_mark.add(disk, "1.2.3", 7)
    disk.failpoints.arm("diverged_mark.read:read/error")
    with pytest.raises(OSError):
        diverged_mark.refuse_start(disk, Path("n1"), "n1")


# Crashes at every failpoint of the write-ahead log.


def _use_journal(disk: SimDisk, acknowledged: list[bytes]) -> None:
    """Open the log, write several segments, drop old ones and reset it. Keep `acknowledged` equal to the payloads that must survive."""
    log = SegmentedLog(disk, SEGMENT_BYTES)
    log.recover()
    disk.full = True
    log.try_to_prepare_spare()
    disk.full = False
    for number in range(12):
        payload = b"%04d" % number + b"x" * 900
        log.append([payload], number + 1, b"")
        acknowledged.append(payload)
        log.append([b""], 0, b"")
    del acknowledged[:5]
    log.drop_through(5)
    log.start_over(b"reset", 12)
    acknowledged[:] = [b"reset"]


@pytest.mark.parametrize("machine", [True, False])
@pytest.mark.parametrize("point", [name for name in SEGMENT_POINTS if not name.endswith("/error")])
def test_journal_survives_crash_at_every_failpoint(point: str, machine: bool) -> None:
    """Acknowledged payloads are recovered, even if the machine loses power right after the recovery."""
    at_bootstrap = point.startswith(BOOTSTRAP_SITES)
    for trial in range(12):
        disk = SimDisk(random.Random(trial))
        if not at_bootstrap:
            _leave_a_torn_end(disk)
        disk.failpoints.arm(point, nth=1 + trial // 4)
        acknowledged = [] if at_bootstrap else [b"whole"]
        with contextlib.suppress(SimulatedCrashError, OSError):
            _use_journal(disk, acknowledged)
        disk.failpoints.disarm()
        disk.crash(machine)
        found = _payloads(disk)
        assert _holds(found, acknowledged), f"trial {trial}: {found} lacks some of {acknowledged}"
        disk.crash(machine=True)
        assert _payloads(disk) == found, (
            f"trial {trial}: what the first recovery read was lost by the second crash"
        )
        if trial == 3:
            assert disk.failpoints.crashed[point], f"{point} is never passed"


def _holds(found: list[bytes], acknowledged: list[bytes]) -> bool:
    """Return whether `found` contains the acknowledged payloads in order.

    The frame that was being written may be present too, and a reset replaces all earlier payloads.
    """
    if found and found[-1] == b"reset":
        return True
    count = len(acknowledged)
    return any(found[start : start + count] == acknowledged for start in range(len(found) - count + 1))


def _payloads(disk: SimDisk) -> list[bytes]:
    """Recover the log and return its non-empty payloads. A disk probe at the end of a segment starts the next one with an empty frame."""
    return [payload for _, payload in SegmentedLog(disk, SEGMENT_BYTES).recover() if payload]


def _leave_a_torn_end(disk: SimDisk) -> None:
    """Write one complete frame, and a second frame of which only the last sector reached the disk."""
    log = SegmentedLog(disk, SEGMENT_BYTES)
    log.append([b"whole"], 0, b"")
    disk.open(segment_name(1)).write_durably(SECTOR_MARK + b"torn", 2 * SECTOR_BYTES)


# Failure modes of the simulated disk.


def test_unsynced_data_survives_process_crash_but_not_power_loss() -> None:
    """The page cache survives a process crash, but its content may be lost when the machine stops."""
    lost = 0
    for seed in range(20):
        disk = SimDisk(random.Random(seed))
        disk.create("a").write(b"1" * SECTOR_BYTES, 0)
        disk.crash(machine=False)
        assert disk.read("a") == b"1" * SECTOR_BYTES
        disk.crash(machine=True)
        lost += "a" not in disk.names() or not any(disk.read("a"))
    assert 0 < lost < 20


def _survivors(change: Callable[[SimDisk], None]) -> set[tuple[str, ...]]:
    found = set()
    for seed in range(60):
        disk = SimDisk(random.Random(seed))
        for name in "abc":
            disk.create(name)
        disk.sync_directory()
        change(disk)
        disk.crash(machine=True)
        found.add(tuple(disk.names()))
    return found


def test_directory_operations_on_different_files_persist_in_any_order() -> None:
    """Until the directory is synced, a power loss after three removals can give any of the eight outcomes."""

    def remove(disk: SimDisk) -> None:
        for name in "abc":
            disk.remove(name)

    assert len(_survivors(remove)) == 8

    def remove_and_sync(disk: SimDisk) -> None:
        remove(disk)
        disk.sync_directory()

    assert _survivors(remove_and_sync) == {()}


def test_directory_operations_on_one_file_persist_in_order() -> None:
    """A rename is atomic, and a later operation on the file persists only if the rename does."""

    def rename_and_remove(disk: SimDisk) -> None:
        disk.rename("a", "d")
        disk.remove("d")

    assert _survivors(rename_and_remove) == {("a", "b", "c"), ("b", "c", "d"), ("b", "c")}


def test_file_name_may_survive_power_loss_without_content() -> None:
    """If the directory was synced but the file was not, the file's length and content after a power loss are arbitrary."""
    sizes = set()
    for seed in range(60):
        disk = SimDisk(random.Random(seed))
        disk.create("a.part").write(b"1" * 3 * SECTOR_BYTES, 0)
        disk.rename("a.part", "a")
        disk.sync_directory()
        disk.crash(machine=True)
        assert disk.names() == ["a"]
        sizes.add(disk.size_bytes("a"))
    assert {0, SECTOR_BYTES, 3 * SECTOR_BYTES} <= sizes


def test_torn_write_keeps_whole_sectors_and_loses_at_least_one() -> None:
    """Devices write whole sectors, and a torn frame is recognised by its missing sector."""
    log_start = 40
    for seed in range(40):
        disk = SimDisk(random.Random(seed))
        file = disk.create("a", 4 * SECTOR_BYTES)
        disk.sync_directory()
        content = disk._files["a"]
        content.tear(b"1" * 3 * SECTOR_BYTES, log_start, disk.rng)
        disk.crash(machine=True)
        file.close()
        data = disk.read("a")
        shares = [
            data[:SECTOR_BYTES][log_start:],
            data[512:1024],
            data[1024:1536],
            data[1536 : 1536 + log_start],
        ]
        assert all(set(share) in ({0}, {ord("1")}) for share in shares)
        assert any(not any(share) for share in shares)


def test_full_disk_writes_partially_then_raises_enospc() -> None:
    """The short write before ENOSPC ends at a sector boundary."""
    ends = set()
    for seed in range(40):
        disk = SimDisk(random.Random(seed))
        file = disk.create("a")
        disk.full = True
        with pytest.raises(OSError) as caught:
            file.write(b"1" * 3 * SECTOR_BYTES, 0)
        assert caught.value.errno == errno.ENOSPC
        ends.add(disk.size_bytes("a"))
    assert ends == {0, SECTOR_BYTES, 2 * SECTOR_BYTES}


def test_unreadable_disk_raises_eio_once() -> None:
    """Only the first read raises EIO, so the caller is responsible for stopping."""
    disk = SimDisk(random.Random(1))
    SegmentedLog(disk, SEGMENT_BYTES).append([b"read"], 1, b"")
    disk.unreadable = True
    with pytest.raises(OSError) as caught:
        _payloads(disk)
    assert caught.value.errno == errno.EIO
    assert _payloads(disk) == [b"read"]


# Behaviour after a failed fsync.


def _failed(disk: SimDisk, act: Callable[[], object]) -> None:
    disk.failing = True
    with pytest.raises(OSError) as caught:
        act()
    assert caught.value.errno == errno.EIO
    disk.failing = False


def test_pages_of_failed_sync_stay_readable_until_power_loss() -> None:
    """After a failed sync the pages are marked clean: reads return them and the next sync succeeds, but a power loss can drop them."""
    lost = 0
    for seed in range(20):
        disk = SimDisk(random.Random(seed))
        file = disk.create("a", 2 * PAGE_BYTES)
        disk.sync_directory()
        file.write_durably(b"1" * 100, 0)
        _failed(disk, lambda file=file: file.write_durably(b"2" * 100, PAGE_BYTES))  # type: ignore[misc]  # mypy cannot infer such a lambda
        disk.crash(machine=False)
        disk.open("a").sync()
        assert disk.read("a", PAGE_BYTES, 100) == b"2" * 100
        disk.crash(machine=True)
        assert disk.read("a", 0, 100) == b"1" * 100
        lost += disk.read("a", PAGE_BYTES, 100) == bytes(100)
    assert lost > 10


def test_rewriting_a_page_persists_data_of_earlier_failed_write() -> None:
    """Frames share pages, so syncing the next frame also writes the previous frame to the medium."""
    for seed in range(20):
        disk = SimDisk(random.Random(seed))
        file = disk.create("a", 2 * PAGE_BYTES)
        disk.sync_directory()
        _failed(disk, lambda file=file: file.write_durably(b"2" * 100, 0))  # type: ignore[misc]  # mypy cannot infer such a lambda
        file.write_durably(b"3" * 100, 600)
        disk.crash(machine=True)
        assert (disk.read("a", 0, 100), disk.read("a", 600, 100)) == (b"2" * 100, b"3" * 100)


def test_directory_sync_retry_persists_nothing_until_directory_changes_again() -> None:
    """Syncing a directory that has not changed since the failed sync writes nothing."""
    found = set()
    for seed in range(40):
        disk = SimDisk(random.Random(seed))
        disk.create("a")
        _failed(disk, disk.sync_directory)
        disk.sync_directory()
        if seed % 2:
            disk.create("b")
            disk.sync_directory()
        disk.crash(machine=True)
        found.add((seed % 2, *disk.names()))
    assert found == {(0,), (0, "a"), (1, "a", "b")}


def test_state_recovered_after_failed_sync_survives_power_loss() -> None:
    """A sync fails, the node restarts from the page cache, and then the power fails. The identity and term must be unchanged."""
    for failing_at in range(40):
        disk = SimDisk(random.Random(failing_at))
        _live_until_a_sync_fails(disk, failing_at)
        disk.crash(machine=False)
        found = _member(disk)
        disk.crash(machine=True)
        assert _member(disk) == found


def _live_until_a_sync_fails(disk: SimDisk, failing_at: int) -> None:
    calls = 0
    enter = disk.enter

    def counting(call: str, frame: FrameType) -> str:
        nonlocal calls
        calls += 1
        disk.failing = calls > failing_at
        return enter(call, frame)

    disk.enter = counting  # type: ignore[method-assign]  # Make the disk fail after `failing_at` calls.
    with contextlib.suppress(OSError):
        identity = data_directory.read_identity(disk, "desks", "n1", BOOTSTRAP_COMMAND)
        log = data_directory.open_storage(disk, identity, SEGMENT_BYTES).log
        for term in range(12):
            log.append([msgpack.packb([["v", term, "n1"]])], 0, b"")
    disk.enter = enter  # type: ignore[method-assign]  # Restore the working disk.
    disk.failing = False


def _member(disk: SimDisk) -> tuple[str, int]:
    """Open the data directory and return the node's incarnation and term."""
    identity = data_directory.read_identity(disk, "desks", "n1", BOOTSTRAP_COMMAND)
    return identity.incarnation, data_directory.open_storage(disk, identity, SEGMENT_BYTES).journal.term
