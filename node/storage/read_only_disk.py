"""A read-only `Disk` for offline verification.

Opening storage the normal way truncates torn writes and deletes unfinished snapshots; verification must
change nothing. A shared lock keeps the member from starting meanwhile.

Reads bypass the page cache, which after a failed sync can show data that was never written
(`node.storage.wal`).
"""

import fcntl
import os
from pathlib import Path
from types import TracebackType
from typing import NoReturn

from deskraft.node.errors import StorageError
from deskraft.node.storage.disk import File
from deskraft.operating_system import evict_from_cache


class ReadOnlyDisk:
    """A read-only `node.storage.disk.Disk`, usable as a context manager.

    Raises StorageError if a member is running in the directory. With `lock=False` a member may be running, so
    read only files that are replaced atomically.
    """

    def __init__(self, path: Path, *, lock: bool = True) -> None:
        if not path.is_dir():
            raise StorageError(f"{path} is not a folder")
        self._path = path
        self._lock: int | None = None
        if not lock:
            return
        try:
            self._lock = os.open(path / "lock", os.O_RDONLY | os.O_CLOEXEC)
            fcntl.flock(self._lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except FileNotFoundError:
            pass  # A copied directory may lack the lock file, and then no member is running in it.
        except BlockingIOError:
            self.close()
            raise StorageError(
                f"{path} is in use by a running node: stop it first, or verify it online: deskraft cluster verify"
            ) from None
        except PermissionError:
            raise StorageError(f"{path} cannot be read by this user") from None

    def __enter__(self) -> ReadOnlyDisk:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self.close()

    def close(self) -> None:
        """Release the shared lock, so that a member can start in the directory again."""
        if self._lock is not None:
            os.close(self._lock)
            self._lock = None

    def names(self) -> list[str]:
        """Return the sorted file names."""
        return sorted(entry.name for entry in self._path.iterdir())

    def size_bytes(self, name: str) -> int:
        """Return the size of the named file."""
        return (self._path / name).stat().st_size

    def free_bytes(self) -> int:
        """Return 0, because nothing can be written to this disk."""
        return 0

    def read(self, name: str, offset_bytes: int = 0, size_bytes: int = -1) -> bytes:
        """Read a file or a part of it. A read from offset 0 first evicts the file from the page cache."""
        with (self._path / name).open("rb") as file:
            if offset_bytes == 0:
                # Evict the file's clean pages from the cache. Without a writer, there are no dirty pages.
                evict_from_cache(file.fileno())
            file.seek(offset_bytes)
            return file.read(size_bytes)

    def create(self, name: str, zeroed_bytes: int = 0) -> File:
        """Raise AssertionError: the disk is read-only."""
        self._refuse(name)

    def open(self, name: str) -> File:
        """Raise AssertionError: the disk is read-only."""
        self._refuse(name)

    def rename(self, old: str, new: str) -> None:
        """Raise AssertionError: the disk is read-only."""
        self._refuse(old)

    def remove(self, name: str) -> None:
        """Raise AssertionError: the disk is read-only."""
        self._refuse(name)

    def sync_directory(self) -> None:
        """Raise AssertionError: the disk is read-only."""
        self._refuse(".")

    def _refuse(self, name: str) -> NoReturn:
        raise AssertionError(f"{self._path / name} is opened read-only")
