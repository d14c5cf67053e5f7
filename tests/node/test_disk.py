"""Tests of the durability guarantees of `RealDisk`, checked through its system calls instead of the resulting file contents.

Without a power loss, an unsynced write looks like a synced write. `Durability` therefore records every call that changes a file
or directory, with its flags, and tracks which changes have not been synced yet.
"""

import os
import stat
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from deskraft.node.storage import disk as disk_module
from deskraft.node.storage.disk import ZERO_BLOCK_BYTES, RealDisk, RealFile
from tests.node.support.controls import planted, with_and_without_fix

Inode = tuple[int, int]
SIZES = (1, 2, 3, 511, 512, 4096, 4097, ZERO_BLOCK_BYTES + 1)


class Durability:
    """A tracker of the files and directories that have unsynced changes."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self.dirty: set[Inode] = set()
        self.written_bytes = 0
        # The most bytes that one `pwritev` call accepts, to simulate short writes.
        self.most_at_once = 1 << 40
        pwritev, fsync, fdatasync = os.pwritev, os.fsync, os.fdatasync

        def noted_pwritev(descriptor: int, buffers: list[memoryview], offset: int, flags: int = 0) -> int:
            (buffer,) = buffers
            written = pwritev(descriptor, [buffer[: self.most_at_once]], offset, flags)
            self.written_bytes += written
            if not flags & getattr(os, "RWF_DSYNC", 0):
                self.dirty.add(_inode(descriptor))
            return written

        def noted_sync(sync: Callable[[int], None]) -> Callable[[int], None]:
            def synced(descriptor: int) -> None:
                sync(descriptor)
                self.dirty.discard(_inode(descriptor))

            return synced

        patch.setattr(os, "pwritev", noted_pwritev)
        patch.setattr(os, "fsync", noted_sync(fsync))
        patch.setattr(os, "fdatasync", noted_sync(fdatasync))
        for name in ("rename", "unlink", "mkdir"):
            patch.setattr(os, name, self._noted_change(getattr(os, name)))
        patch.setattr(os, "open", self._noted_open(os.open))

    def _noted_change(self, change: Callable[..., None]) -> Callable[..., None]:
        def changed(*paths: Any, **others: Any) -> None:
            change(*paths, **others)
            self.dirty.update(_inode(Path(path).parent) for path in paths if isinstance(path, (str, Path)))

        return changed

    def _noted_open(self, open_: Callable[..., int]) -> Callable[..., int]:
        def opened(path: Any, flags: int, *others: Any, **more: Any) -> int:
            is_new = bool(flags & os.O_CREAT) and not Path(path).exists()
            descriptor = open_(path, flags, *others, **more)
            if is_new:
                self.dirty.add(_inode(Path(path).parent))
            return descriptor

        return opened


def _inode(place: int | Path) -> Inode:
    found = os.stat(place)
    return found.st_dev, found.st_ino


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[RealDisk]:
    disk = RealDisk(tmp_path / "n1")
    yield disk
    disk.close()


def _small_writes_unsynced(file: RealFile, data: bytes, offset_bytes: int) -> None:
    file._write(data, offset_bytes, getattr(os, "RWF_DSYNC", 0) if len(data) > 4096 else 0)


@pytest.mark.parametrize("guarded", [True, False])
@pytest.mark.linux
def test_durable_write_is_synced_on_return(
    disk: RealDisk, monkeypatch: pytest.MonkeyPatch, guarded: bool
) -> None:
    """The guarantee holds for writes of every size, even when the kernel performs short writes."""
    if not guarded:
        monkeypatch.setattr(RealFile, "write_durably", _small_writes_unsynced)
    file = disk.create("a", 4096)
    disk.sync_directory()
    durability = Durability(monkeypatch)
    lacking = []
    for size_bytes in SIZES:
        durability.most_at_once = max(1, size_bytes // 3)
        durability.written_bytes = 0
        data = os.urandom(size_bytes)
        file.write_durably(data, 7)
        assert durability.written_bytes == size_bytes
        assert disk.read("a", 7, size_bytes) == data
        lacking += [size_bytes] if durability.dirty else []
        durability.dirty.clear()
    file.close()
    assert bool(lacking) != guarded, lacking


@pytest.mark.linux
def test_write_durably_is_synced_without_pwritev2(disk: RealDisk, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("deskraft.node.storage.disk.RWF_DSYNC", 0)
    test_durable_write_is_synced_on_return(disk, monkeypatch, guarded=True)


@pytest.mark.linux
def test_plain_write_is_durable_only_after_sync(disk: RealDisk, monkeypatch: pytest.MonkeyPatch) -> None:
    file = disk.create("a")
    durability = Durability(monkeypatch)
    for size_bytes in SIZES:
        file.write(bytes(size_bytes), 0)
        assert durability.dirty
        file.sync()
        assert not durability.dirty
    file.close()


@pytest.mark.parametrize("zeroed_bytes", [1, 4096, ZERO_BLOCK_BYTES, 2 * ZERO_BLOCK_BYTES + 3])
@pytest.mark.linux
def test_preallocated_zeros_of_new_file_are_durable(
    disk: RealDisk, monkeypatch: pytest.MonkeyPatch, zeroed_bytes: int
) -> None:
    """All zeros are really written, so that later writes change no metadata. Only the directory entry needs `sync_directory`."""
    durability = Durability(monkeypatch)
    disk.create("a", zeroed_bytes).close()
    assert durability.written_bytes == disk.size_bytes("a") == zeroed_bytes
    assert len(durability.dirty) == 1
    disk.sync_directory()
    assert not durability.dirty


@pytest.mark.linux
def test_directory_entries_are_durable_after_sync_directory(
    disk: RealDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Creating, renaming and removing a file each become durable with `sync_directory`."""
    durability = Durability(monkeypatch)
    changes: tuple[Callable[[], None], ...] = (
        lambda: disk.create("a").close(),
        lambda: disk.rename("a", "b"),
        lambda: disk.remove("b"),
    )
    for change in changes:
        change()
        assert durability.dirty
        disk.sync_directory()
        assert not durability.dirty


@pytest.mark.linux
def test_ancestors_of_new_data_directory_are_synced(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Every ancestor directory is synced, even if an earlier process created the directories and crashed before syncing them."""
    durability = Durability(monkeypatch)
    folder = tmp_path / "data" / "of" / "n1"
    RealDisk(folder).close()
    assert durability.dirty == {_inode(folder)}, "its own names wait for sync_directory"
    durability.dirty.update(
        _inode(parent) for parent in (tmp_path, tmp_path / "data", tmp_path / "data" / "of")
    )
    RealDisk(folder).close()
    assert durability.dirty == {_inode(folder)}


def test_files_are_accessible_only_to_their_owner(disk: RealDisk, tmp_path: Path) -> None:
    """The data files contain sessions and password hashes."""
    disk.create("a").close()
    assert {stat.S_IMODE(path.stat().st_mode) for path in (tmp_path / "n1").iterdir()} == {0o600}
    assert stat.S_IMODE((tmp_path / "n1").stat().st_mode) == 0o700


@with_and_without_fix
@pytest.mark.linux
def test_unsynced_parent_directories_are_detected(
    guarded: bool, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with planted(guarded, disk_module, "_sync_parents", lambda _: None, "its own names"):
        test_ancestors_of_new_data_directory_are_synced(tmp_path, monkeypatch)
