"""A deleted file is truncated in steps, but only once its content can no longer be read or reappear."""

import errno
import os
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from deskraft.node.storage import reclaim
from deskraft.node.storage.disk import RealDisk
from deskraft.node.storage.snapshot_files import SnapshotReceiver, snapshot_name

pytestmark = pytest.mark.linux

DATA = b"x" * (3 * reclaim.STEP_BYTES)
STEPS = [2 * reclaim.STEP_BYTES, reclaim.STEP_BYTES, 0]


def finish() -> None:
    for thread in threading.enumerate():
        if thread.name == "reclaim":
            thread.join()


def held_files(disk: RealDisk) -> int:
    targets = [os.path.realpath(each) for each in Path("/proc/self/fd").iterdir()]
    return sum(each.startswith(f"{disk.path.resolve()}/old") for each in targets)


@pytest.fixture
def sizes(monkeypatch: pytest.MonkeyPatch) -> list[int]:
    """Return a live list of the sizes passed to `os.ftruncate`."""
    finish()
    found, truncate = list[int](), os.ftruncate

    def noted(descriptor: int, size_bytes: int) -> None:
        found.append(size_bytes)
        truncate(descriptor, size_bytes)

    monkeypatch.setattr(os, "ftruncate", noted)
    return found


@pytest.fixture
def disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[RealDisk]:
    monkeypatch.setattr(reclaim, "MIN_FREE_BYTES", 0)
    monkeypatch.setattr(reclaim, "MAX_FILES", 2)
    disk = RealDisk(tmp_path)
    (tmp_path / "old").write_bytes(DATA)
    yield disk
    disk.close()
    finish()
    assert held_files(disk) == 0


def test_removed_file_is_unlinked_at_once_and_truncated_gradually(disk: RealDisk, sizes: list[int]) -> None:
    for _ in range(reclaim.MAX_FILES + 1):
        (disk.path / "old").write_bytes(DATA)
        disk.remove("old")
        assert "old" not in disk.names()
        finish()
    assert sizes == STEPS * (reclaim.MAX_FILES + 1)


def test_rename_truncates_only_the_replaced_file(disk: RealDisk, sizes: list[int]) -> None:
    (disk.path / "new").write_bytes(DATA + b"new")
    disk.rename("new", "old")
    finish()
    assert (sizes, disk.read("old")) == (STEPS, DATA + b"new")


def test_file_with_another_hard_link_is_not_truncated(disk: RealDisk) -> None:
    (disk.path / "copy").hardlink_to(disk.path / "old")
    disk.remove("old")
    finish()
    assert disk.read("copy") == DATA


def test_file_with_open_reader_is_not_truncated(disk: RealDisk) -> None:
    with (disk.path / "old").open("rb") as file:
        disk.remove("old")
        finish()
        assert file.read() == DATA


def test_nothing_is_truncated_when_the_rename_fails(disk: RealDisk) -> None:
    with pytest.raises(FileNotFoundError):
        disk.rename("missing", "old")
    finish()
    assert disk.read("old") == DATA


def test_nothing_is_truncated_before_the_removal_is_durable(
    disk: RealDisk, sizes: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    """After a power loss, the directory entry could otherwise reappear and point to a truncated file."""

    def fail(_: int) -> None:
        raise OSError(errno.EIO, "the sync failed")

    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(OSError, match="the sync failed"):
        disk.remove("old")
    finish()
    assert sizes == []


def test_abandoning_snapshot_download_does_not_fsync(disk: RealDisk, monkeypatch: pytest.MonkeyPatch) -> None:
    """`abandon` runs on the event loop, which a hung disk must not block."""
    receiver = SnapshotReceiver(disk, snapshot_name(9), 2 * len(DATA))
    receiver.write(0, DATA)
    synced = list[int]()
    monkeypatch.setattr(os, "fsync", synced.append)
    receiver.abandon()
    assert (synced, disk.names()) == ([], ["lock", "old"])


@pytest.mark.parametrize(("min_free_bytes", "held"), [(0, 2), (1 << 60, 0)])
def test_deleted_files_kept_for_gradual_truncation_are_limited_and_none_if_disk_is_full(
    disk: RealDisk, monkeypatch: pytest.MonkeyPatch, min_free_bytes: int, held: int
) -> None:
    finish()
    monkeypatch.setattr(reclaim, "MIN_FREE_BYTES", min_free_bytes)
    monkeypatch.setattr(reclaim, "PAUSE_SECONDS", 3600.0)
    for _ in range(4):
        (disk.path / "old").write_bytes(DATA)
        disk.remove("old")
    assert held_files(disk) == held
