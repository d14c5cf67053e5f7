"""Tests of loading a member's data at startup: progress reporting, and cleanup after a failure."""

import asyncio
import threading
from dataclasses import replace
from pathlib import Path

import pytest

from deskraft.daemon_threads import on_daemon_thread
from deskraft.node.errors import StorageError
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.loading import Progress, load
from tests.api.conftest import CONFIG


def test_load_progress_follows_bytes_read(tmp_path: Path) -> None:
    assert Progress().percent == 0
    # Only the newer snapshot is read, so the older snapshot does not count towards the total.
    for name in ("journal-1.seg", "snapshot-1.dsk", "snapshot-2.dsk"):
        (tmp_path / name).write_bytes(bytes(1_000))
    disk = RealDisk(tmp_path)
    progress = Progress()
    progress.begin(disk)
    seen = [progress.percent]
    for name in ("journal-1.seg", "snapshot-2.dsk"):
        for offset in (0, 500):
            disk.read(name, offset, 500)
            seen.append(progress.percent)
    disk.close()
    assert seen == [0, 25, 50, 75, 100]


def test_failed_load_releases_directory_lock(tmp_path: Path) -> None:
    load(CONFIG, "n1", tmp_path, Progress()).close()
    for _ in range(2):
        with pytest.raises(StorageError, match="belongs to node n1"):
            load(replace(CONFIG), "n2", tmp_path, Progress())


@pytest.mark.parametrize(
    "identity",
    [
        '{"format":1,"cluster":"demo","node_id":"n1","voters":["n1","n2","n3"]}',
        '{"format":2,"cluster":"demo","node_id":"n1","incarnation":"0","birth":[0,["",[]]],"crc32":1}',
    ],
)
def test_pre_release_data_is_rejected_and_left_unchanged(tmp_path: Path, identity: str) -> None:
    """The format is unsupported, so the error points to `deskraft migrate`. The files stay usable by the build that wrote them."""
    files = {
        "identity.json": identity.encode(),
        "journal-0000000001.last": b"",
        "journal-0000000001.seg": b"2KSD" + bytes(1_000),
        "lock": b"",
        "snapshot-00000000000000000040.dsk": b"DSKSNAP2",
        "snapshot-00000000000000000060.dsk.part": b"DSKSNAP2",
    }
    for name, content in files.items():
        (tmp_path / name).write_bytes(content)
    with pytest.raises(StorageError, match=r"nothing was changed.*deskraft migrate --config"):
        load(CONFIG, "n1", tmp_path, Progress())
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == files


async def test_cancelled_caller_does_not_wait_for_daemon_thread() -> None:
    go_on, given_up = threading.Event(), asyncio.Event()
    waiting = on_daemon_thread(lambda: go_on.wait(30), lambda _: given_up.set())
    await asyncio.sleep(0)
    waiting.cancel()
    with pytest.raises(asyncio.CancelledError):
        await waiting
    go_on.set()
    await asyncio.wait_for(given_up.wait(), 10)


async def test_daemon_thread_error_is_raised_in_awaiting_task() -> None:
    def fail() -> None:
        raise StorageError("damaged")

    with pytest.raises(StorageError, match="damaged"):
        await on_daemon_thread(fail, print)
