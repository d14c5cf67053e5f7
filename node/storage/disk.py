"""The only door to the file system that the journal and the snapshots use.

A `Disk` is one directory. It is a port so that the very same storage code runs on real files here and on a lossy, torn, full disk in a simulation.
What it promises: bytes written to a `File` are durable once a call that says so (`write_durably`, `sync`) returned; a name is durable once
`sync_directory` returned, that of the directory itself once the disk is open. Any `OSError` is final for the caller: a node whose disk failed stops
(`node.pipeline.Pipeline.fail`), because after a failed fsync the kernel takes what it could not write for written (Rebello et al., "Can
Applications Recover from fsync Failures?", USENIX ATC 2020). It goes on to show it to whoever reads, the next process included: so what a process
has only read is not durable, whatever a later sync says (`node.storage.data_directory`).
"""

from __future__ import annotations

import fcntl
import os
from pathlib import Path
from typing import Protocol

from deskraft.node.errors import StorageError
from deskraft.node.storage.reclaim import Reclaimer

ZERO_BLOCK_BYTES = 512 << 10
WRITEBACK_BYTES = 128 << 10
UNREPORTED_BYTES = 1 << 60  # free on a file system that does not report its size


class File(Protocol):
    """An open file, written at explicit offsets."""

    def write_durably(self, data: bytes, offset_bytes: int) -> None:
        """Write and return only when the bytes are on disk."""
        ...

    def write(self, data: bytes, offset_bytes: int) -> None:
        """Write into the page cache; `sync` makes it durable."""
        ...

    def sync(self) -> None:
        """Make everything written durable."""
        ...

    def close(self) -> None:
        """Close; loses nothing that was made durable."""
        ...


class Disk(Protocol):
    """One flat directory."""

    def names(self) -> list[str]:
        """Names of the files, sorted."""
        ...

    def size_bytes(self, name: str) -> int:
        """Size of a file."""
        ...

    def free_bytes(self) -> int:
        """The free space. Others may write there too, so nothing relies on it."""
        ...

    def read(self, name: str, offset_bytes: int = 0, size_bytes: int = -1) -> bytes:
        """Content of a file, or a chunk of it."""
        ...

    def create(self, name: str, zeroed_bytes: int = 0) -> File:
        """A new file (replacing one of that name) with that many zeros written and synced, open."""
        ...

    def open(self, name: str) -> File:
        """An existing file, open for writing in place."""
        ...

    def rename(self, old: str, new: str) -> None:
        """Atomic replacement; durable after `sync_directory`."""
        ...

    def remove(self, name: str) -> None:
        """Unlink; no error when it is gone already."""
        ...

    def sync_directory(self) -> None:
        """Make creations, renames and removals durable."""
        ...


# 0 where Python was built for a glibc without pwritev2, as conda-forge's is.
RWF_DSYNC: int = getattr(os, "RWF_DSYNC", 0)


class RealFile:
    """A file descriptor; durable writes use `RWF_DSYNC`, one system call instead of two."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor

    def write_durably(self, data: bytes, offset_bytes: int) -> None:
        self._write(data, offset_bytes, RWF_DSYNC)
        if not RWF_DSYNC:
            self.sync()

    def write(self, data: bytes, offset_bytes: int) -> None:
        self._write(data, offset_bytes, 0)
        first, end = (at - at % WRITEBACK_BYTES for at in (offset_bytes, offset_bytes + len(data)))
        if first < end:
            # This starts the writeback of dirty pages. Else the journal would wait behind all of a snapshot when that is synced.
            os.posix_fadvise(self._descriptor, first, end - first, os.POSIX_FADV_DONTNEED)

    def _write(self, data: bytes, offset_bytes: int, flags: int) -> None:
        view = memoryview(data)
        while view:
            written = os.pwritev(self._descriptor, [view], offset_bytes, flags)
            view = view[written:]
            offset_bytes += written

    def sync(self) -> None:
        os.fdatasync(self._descriptor)

    def close(self) -> None:
        os.close(self._descriptor)


class RealDisk:
    """A directory of the machine, held by one process at a time."""

    def __init__(self, path: Path) -> None:
        path.mkdir(mode=0o700, parents=True, exist_ok=True)  # its owner's alone: not even names for others
        _sync_parents(path)
        self._path = path
        self._reclaimer = Reclaimer(lambda: sync_directory_of(path))
        self.read_bytes = 0  # so far, for progress reports
        self._lock = os.open(path / "lock", os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            os.close(self._lock)
            raise StorageError(
                f"{path} is in use by another deskraft node process; stop that one first"
            ) from None

    @property
    def path(self) -> Path:
        """Where it is."""
        return self._path

    def close(self) -> None:
        """Give the directory free for another process."""
        self._reclaimer.close()
        os.close(self._lock)

    def names(self) -> list[str]:
        return sorted(os.listdir(self._path))

    def size_bytes(self, name: str) -> int:
        return (self._path / name).stat().st_size

    def free_bytes(self) -> int:
        room = os.statvfs(self._path)
        return room.f_bavail * room.f_frsize if room.f_blocks else UNREPORTED_BYTES

    def read(self, name: str, offset_bytes: int = 0, size_bytes: int = -1) -> bytes:
        # No `Path` and no buffer: a page of history makes a hundred small reads, and each system call gives up the interpreter lock.
        descriptor = os.open(f"{self._path}/{name}", os.O_RDONLY | os.O_CLOEXEC)
        try:
            if size_bytes < 0:
                size_bytes = os.fstat(descriptor).st_size - offset_bytes
            data = b""
            while len(data) < size_bytes and (
                more := os.pread(descriptor, size_bytes - len(data), offset_bytes + len(data))
            ):
                data += more
        finally:
            os.close(descriptor)
        self.read_bytes += len(data)
        return data

    def create(self, name: str, zeroed_bytes: int = 0) -> File:
        descriptor = os.open(self._path / name, os.O_RDWR | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, 0o600)
        file = RealFile(descriptor)
        try:
            for offset in range(0, zeroed_bytes, ZERO_BLOCK_BYTES):
                # Block by block: a sync of the journal would wait 10 ms and more behind a whole segment.
                file.write_durably(bytes(min(ZERO_BLOCK_BYTES, zeroed_bytes - offset)), offset)
            if zeroed_bytes:
                # A full fsync once, so that the later durable writes change no metadata of the file.
                os.fsync(descriptor)
        except OSError:
            file.close()
            raise
        return file

    def open(self, name: str) -> File:
        return RealFile(os.open(self._path / name, os.O_RDWR | os.O_CLOEXEC))

    def rename(self, old: str, new: str) -> None:
        with self._reclaimer.deleting(self._path / new):
            (self._path / old).rename(self._path / new)

    def remove(self, name: str) -> None:
        with self._reclaimer.deleting(self._path / name):
            (self._path / name).unlink(missing_ok=True)

    def sync_directory(self) -> None:
        sync_directory_of(self._path)


def sync_directory_of(path: Path) -> None:
    """Make the names in a directory of the machine durable."""
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _sync_parents(path: Path) -> None:
    """Make the names that lead to a directory durable, as far as its file system goes.

    At each start, because the process that made them may have died before it had synced them.
    """
    path = path.resolve()
    device = path.stat().st_dev
    for parent in path.parents:
        if parent.stat().st_dev != device:
            return
        # Where this user may not look, another one made the folders, before anything of ours was in them.
        if os.access(parent, os.R_OK):
            sync_directory_of(parent)
