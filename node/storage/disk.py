"""The file system interface of the journal and the snapshots. They access files only through this module.

A `Disk` is one directory. It is an interface so that the same storage code runs on real files in production,
and on simulated disks that lose writes, tear them or fill up.

Guarantees: bytes written to a `File` are durable once `write_durably` or `sync` has returned. A file name is
durable once `sync_directory` has returned, and the directory's own name once the disk is open.

Any `OSError` is fatal: a node whose disk failed stops (`node.pipeline.Pipeline.fail`), because after a failed
fsync the kernel marks the unwritten pages as clean (Rebello et al., "Can Applications Recover from fsync
Failures?", USENIX ATC 2020). The kernel keeps serving those pages to readers, including the next process. So
data that a process has only read may not be durable, even after a later sync succeeds
(`node.storage.data_directory`).
"""

import fcntl
import os
from pathlib import Path
from typing import Protocol

from deskraft.node.errors import StorageError
from deskraft.node.storage.reclaim import Reclaimer
from deskraft.operating_system import RWF_DSYNC, evict_from_cache, sync_data, sync_directory_of, sync_file

ZERO_BLOCK_BYTES = 512 << 10
WRITEBACK_BYTES = 128 << 10
UNREPORTED_BYTES = 1 << 60  # The free space assumed for a file system that does not report its size.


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
        """Close the file without syncing it. Data that is already durable is unaffected."""
        ...


class Disk(Protocol):
    """A directory of files without subdirectories."""

    def names(self) -> list[str]:
        """Return the sorted file names."""
        ...

    def size_bytes(self, name: str) -> int:
        """Return the size of the named file."""
        ...

    def free_bytes(self) -> int:
        """Return the free space.

        It is only an estimate, because other processes may write to the same file system.
        """
        ...

    def read(self, name: str, offset_bytes: int = 0, size_bytes: int = -1) -> bytes:
        """Read `size_bytes` of a file from `offset_bytes` on; by default, the whole file."""
        ...

    def create(self, name: str, zeroed_bytes: int = 0) -> File:
        """Create or overwrite a file, fill it durably with `zeroed_bytes` zeros, and return it open."""
        ...

    def open(self, name: str) -> File:
        """Open an existing file for writing in place."""
        ...

    def rename(self, old: str, new: str) -> None:
        """Rename a file, atomically replacing `new`. The rename is durable after `sync_directory`."""
        ...

    def remove(self, name: str) -> None:
        """Delete a file. A missing file is not an error."""
        ...

    def sync_directory(self) -> None:
        """Make creations, renames and removals durable."""
        ...


class RealFile:
    """A file descriptor; durable writes use `RWF_DSYNC` where it exists, one system call instead of two."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor

    def write_durably(self, data: bytes, offset_bytes: int) -> None:
        self._write(data, offset_bytes, RWF_DSYNC)
        if not RWF_DSYNC:
            self.sync()

    def write(self, data: bytes, offset_bytes: int) -> None:
        self._write(data, offset_bytes, flags=0)
        first = offset_bytes // WRITEBACK_BYTES * WRITEBACK_BYTES
        end = (offset_bytes + len(data)) // WRITEBACK_BYTES * WRITEBACK_BYTES
        if first < end:
            # Start the writeback of the dirty pages now. Otherwise journal writes would wait for a whole
            # snapshot to be flushed at its final sync.
            evict_from_cache(self._descriptor, first, end - first)

    def _write(self, data: bytes, offset_bytes: int, flags: int) -> None:
        view = memoryview(data)
        while view:
            written = os.pwritev(self._descriptor, [view], offset_bytes, flags)
            view = view[written:]
            offset_bytes += written

    def sync(self) -> None:
        sync_data(self._descriptor)

    def close(self) -> None:
        os.close(self._descriptor)


class RealDisk:
    """A directory on the real file system, locked for use by one process at a time."""

    def __init__(self, path: Path) -> None:
        path.mkdir(mode=0o700, parents=True, exist_ok=True)  # Other users may not even list the file names.
        _sync_parents(path)
        self._path = path
        self._reclaimer = Reclaimer(lambda: sync_directory_of(path))
        self.read_bytes = 0  # Total bytes read so far, for progress reports.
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
        """The path of the directory."""
        return self._path

    def close(self) -> None:
        """Release the directory lock, so that another process can use the directory."""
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
        # Avoid `Path` and buffered I/O: a page of booking history needs about a hundred small reads, and each
        # system call releases the GIL.
        descriptor = os.open(f"{self._path}/{name}", os.O_RDONLY | os.O_CLOEXEC)
        try:
            if size_bytes < 0:
                size_bytes = os.fstat(descriptor).st_size - offset_bytes
            data = b""
            while len(data) < size_bytes:
                more = os.pread(descriptor, size_bytes - len(data), offset_bytes + len(data))
                if not more:
                    break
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
                # Sync each block separately: syncing a whole segment at once would delay journal writes by
                # 10 ms or more.
                file.write_durably(bytes(min(ZERO_BLOCK_BYTES, zeroed_bytes - offset)), offset)
            if zeroed_bytes:
                # Do one full fsync, so that later durable writes need not update the file's metadata.
                sync_file(descriptor)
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


def _sync_parents(path: Path) -> None:
    """Fsync all parent directories of `path` on the same file system.

    This runs at each start, because the process that created the directories may have died before syncing
    them.
    """
    path = path.resolve()
    device = path.stat().st_dev
    for parent in path.parents:
        if parent.stat().st_dev != device:
            return
        # An unreadable parent was created by another user before the data directory existed, so it can be
        # skipped.
        if os.access(parent, os.R_OK):
            sync_directory_of(parent)
