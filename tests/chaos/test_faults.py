"""Tests that injected faults take effect: corruption is detected, clocks shift by the set offset, and system calls fail.

A test is skipped, with the reason, if this machine does not support its fault.
"""

import asyncio
import os
import random
import signal
import subprocess
import sys
import time
from io import FileIO
from pathlib import Path

import pytest

from deskraft.node.errors import CorruptJournalError
from deskraft.node.raft.membership import Configuration, ConfigurationAt
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.snapshot_files import CorruptSnapshotError, SnapshotHead, SnapshotWriter, load
from deskraft.node.storage.wal import SegmentedLog, scan_journal
from deskraft.statemachine.state import State
from scripts.tools.chaos import faults, report, runner
from scripts.tools.chaos.faults import damage, hosts, testbed
from scripts.tools.chaos.faults.disks import NEARLY_BYTES, fill, fill_but
from tests.integration.support.clusters import wait_until

SEGMENT_BYTES = 1 << 18
WORLDS = 60


def journal(folder: Path, rng: random.Random) -> list[bytes]:
    """Write a journal of 1 to 12 random frames and return their payloads."""
    disk = RealDisk(folder)
    log = SegmentedLog(disk, SEGMENT_BYTES)
    payloads = [rng.randbytes(rng.choice((1, 40, 600, 3000))) for _ in range(rng.randint(1, 12))]
    for number, payload in enumerate(payloads):
        log.append([payload], number, b"")
    log.close()
    disk.close()
    return payloads


def test_command_in_report_repeats_network_and_settle_time() -> None:
    plan = runner.Plan(seconds=600.0, seed=7, network="namespaces", settle_seconds=120.0)
    given = runner._arguments(report.command(plan).split())
    assert (given.minutes, given.seed, given.network, given.settle_minutes) == (10, 7, "namespaces", 2)


def test_torn_tail_is_erased_and_complete_frames_survive(tmp_path: Path) -> None:
    """Recovery keeps all complete frames, whichever sectors of the unfinished write reached the disk."""
    for seed in range(WORLDS):
        rng, folder = random.Random(seed), tmp_path / str(seed)
        payloads = journal(folder, rng)
        torn = damage.tear(folder, rng)
        disk = RealDisk(folder)
        log = SegmentedLog(disk, SEGMENT_BYTES)
        assert [payload for _, payload in log.recover()] == payloads, seed
        assert bool(log.torn_bytes) == torn, seed
        log.close()
        disk.close()


def test_damaged_journal_is_rejected(tmp_path: Path) -> None:
    """Every bit flip and truncation is detected, and the error has the text that operators search for."""
    for seed in range(WORLDS):
        rng, folder = random.Random(seed), tmp_path / str(seed)
        journal(folder, rng)
        done = damage.damage_journal(folder, rng)
        disk = RealDisk(folder)
        print(seed, done)
        with pytest.raises(CorruptJournalError, match=damage.JOURNAL):
            scan_journal(disk, SEGMENT_BYTES)
        disk.close()


def test_damaged_snapshot_is_rejected(tmp_path: Path) -> None:
    """Loading a corrupted snapshot raises an error with the text that operators search for."""
    for seed in range(WORLDS):
        rng, folder = random.Random(seed), tmp_path / str(seed)
        disk = RealDisk(folder)
        head = SnapshotHead((b"a", 6, 1), (b"b", 7, 1), ConfigurationAt(0, Configuration("", ())))
        writer = SnapshotWriter(disk, head, State().freeze())
        writer.write_all()
        name = writer.publish()
        assert load(disk, name)[0] == head
        done = damage.damage_snapshot(folder, rng)
        print(seed, done)
        with pytest.raises(CorruptSnapshotError, match=damage.SNAPSHOT):
            load(disk, name)
        disk.close()


LOOK_AT_THE_CLOCK = """
import sys, time
for _ in sys.stdin:
    print(time.time_ns(), time.monotonic_ns(), flush=True)
"""


def test_clock_fault_shifts_wall_clock_but_not_monotonic_clock(tmp_path: Path) -> None:
    """The wall clock of a running process can be moved both forward and backward."""
    if why := testbed.missing_clocks():
        pytest.skip(why)
    with testbed.prepared_testbed(
        tmp_path, ["n1"], clocks=True, disks=False, files=False
    ) as prepared_testbed:
        environment = {**os.environ, **prepared_testbed.environment_of("n1")}
        with subprocess.Popen(
            [sys.executable, "-c", LOOK_AT_THE_CLOCK], env=environment, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        ) as process:  # fmt: skip
            assert process.stdin is not None and process.stdout is not None
            for ahead in (0.0, 3600.0, -86_400.0, 5.5, 0.0):
                prepared_testbed.set_clock("n1", ahead)
                before = time.time(), time.monotonic()
                process.stdin.write("?\n")
                process.stdin.flush()
                wall, monotonic = (int(word) / 1e9 for word in process.stdout.readline().split())
                after = time.time(), time.monotonic()
                assert before[0] + ahead - 0.01 <= wall <= after[0] + ahead + 0.01, ahead
                assert before[1] <= monotonic <= after[1], ahead
            process.stdin.close()


WRITE_WHEN_ASKED = """
import os, sys
file = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
for _ in sys.stdin:
    try:
        print(os.pwritev(file, [b"x"], 0, getattr(os, "RWF_DSYNC", 0)), flush=True)
    except OSError as error:
        print(error.strerror, flush=True)
"""


async def test_injected_write_error_is_temporary(tmp_path: Path) -> None:
    """A write error is injected with strace, and the process works normally after strace detaches."""
    if why := testbed.missing_tracing():
        pytest.skip(why)
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-c", WRITE_WHEN_ASKED, str(tmp_path / "file"),
        stdin=asyncio.subprocess.PIPE, stdout=asyncio.subprocess.PIPE,
    )  # fmt: skip
    assert process.stdin is not None and process.stdout is not None

    async def written() -> str:
        assert process.stdin is not None and process.stdout is not None
        process.stdin.write(b"?\n")
        return (await process.stdout.readline()).decode().strip()

    assert await written() == "1"
    async with testbed.traced(process.pid, "pwritev,pwritev2", "error=EIO:when=2"):
        assert [await written() for _ in range(3)] == ["1", "Input/output error", "1"]
    assert await written() == "1"
    process.stdin.close()
    assert await process.wait() == 0


SYNC_IN_A_THREAD = """
import os, threading
def sync():
    input(f"{threading.get_native_id()}\\n")
    os.fsync(1)
threading.Thread(target=sync).start()
"""


async def test_slow_disk_ends_after_its_process_was_killed_during_a_call():
    if why := testbed.missing_tracing():
        pytest.skip(why)
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-c", SYNC_IN_A_THREAD, stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    thread_id = int(await process.stdout.readline())

    async def is_syncing():
        call = await asyncio.to_thread(Path(f"/proc/{thread_id}/syscall").read_text)
        return call.split()[1:2] == ["0x1"]

    async def is_zombie():
        return "zombie" in await asyncio.to_thread(Path(f"/proc/{process.pid}/status").read_text)

    async with asyncio.timeout(30), testbed.traced(process.pid, "fsync", "delay_enter=60000000"):
        process.stdin.write(b"\n")
        await wait_until(is_syncing, "the thread is in its delayed call")
        process.kill()
        await wait_until(is_zombie, "the main thread has exited")
    assert await process.wait() == -signal.SIGKILL


def test_full_disk_rejects_writes_until_filler_file_is_deleted(tmp_path: Path) -> None:
    """Writes fail with a real ENOSPC from the kernel, and succeed again after the filler file is deleted."""
    if why := testbed.missing_disks():
        pytest.skip(why)
    with testbed.prepared_testbed(
        tmp_path, ["n1"], clocks=False, disks=True, files=False
    ) as prepared_testbed:
        folder = prepared_testbed.disks["n1"]
        filler = fill(folder, 0)
        with pytest.raises(OSError, match="No space left"):
            (folder / "more").write_bytes(bytes(1 << 16))
        filler.unlink()
        (folder / "more").write_bytes(bytes(1 << 16))
    assert not prepared_testbed.disks["n1"].joinpath("more").exists(), "it is mounted still"


def test_unsupported_fault_is_reported_and_refused_if_it_was_asked_for(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    nothing = faults.FaultKind(faults.FAULTS["kill"].inject, "", missing=lambda: "there is no such thing")
    monkeypatch.setitem(faults.FAULTS, "skew", nothing)
    assert runner.main(["--faults", "kill,skew"]) == 2
    output = capsys.readouterr()
    assert output.out == "The fault skew is left out: there is no such thing\n"
    assert output.err == "scripts/chaos: this machine cannot inject skew\n"


def test_faults_are_selected_by_name_or_group() -> None:
    """Fault names are parsed as on the command line. The error for an unknown name lists the valid faults and groups."""
    assert faults.named("") == tuple(faults.FAULTS)
    assert faults.named("kill, pause,partition,isolate") == (
        "kill",
        "pause",
        "isolate",
        "halves",
        "bridge",
        "one-way",
    )
    assert {name for names in faults.GROUPS.values() for name in names} <= set(faults.FAULTS)
    with pytest.raises(ValueError, match=r"no such fault: flood; there are kill, .* the groups partition, "):
        faults.named("flood")


def test_disk_can_be_filled_to_leave_given_free_space(tmp_path: Path) -> None:
    """The free space matches the requested amount to within 1 MiB, which allows for file system overhead."""
    if why := testbed.missing_disks():
        pytest.skip(why)
    with testbed.prepared_testbed(
        tmp_path, ["n1"], clocks=False, disks=True, files=False
    ) as prepared_testbed:
        folder = prepared_testbed.disks["n1"]
        filler = fill_but(folder, NEARLY_BYTES)
        room = os.statvfs(folder)
        assert abs(room.f_bavail * room.f_frsize - NEARLY_BYTES) < 1 << 20
        filler.unlink()


@pytest.mark.parametrize("logged", [b"", b"a line that the node has logged\n"])
def test_log_pipe_is_filled_by_few_writes(logged):
    class CountingPipe(FileIO):
        writes = 0

        def write(self, data):
            self.writes += 1
            return super().write(data)

    reading, writing = os.pipe2(os.O_NONBLOCK)
    with FileIO(reading), CountingPipe(writing, "w") as pipe:
        pipe.write(logged)
        hosts.fill(pipe)
        assert pipe.writes < 100
        assert pipe.write(b"x") is None
