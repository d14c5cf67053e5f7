"""A read-only `Disk` for offline verification.

Opening storage the normal way truncates torn writes and deletes unfinished snapshots; verification must
change nothing. A shared lock keeps the member from starting meanwhile.

Reads bypass the page cache, which after a failed sync can show data that was never written
(`node.storage.wal`).
"""

from __future__ import annotations

import fcntl
import os
from pathlib import Path
from types import TracebackType
from typing import NoReturn

from deskraft.node.errors import StorageError
from deskraft.node.storage.disk import File


class ReadOnlyDisk:
    """A `node.storage.disk.Disk` of which only the reading half exists. A context manager; raises StorageError when a member runs there.

    With `lock=False` a member may run there, so read only files that are replaced atomically.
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
            pass  # a copy of a directory may have been made without it; nobody runs in a copy
        except BlockingIOError:
            self.close()
            raise StorageError(
                f"{path} is in use by a running member: stop it first, or verify it online: deskraft cluster verify"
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
        """Let a member start there again."""
        if self._lock is not None:
            os.close(self._lock)
            self._lock = None

    def names(self) -> list[str]:
        """See `Disk`."""
        return sorted(entry.name for entry in self._path.iterdir())

    def size_bytes(self, name: str) -> int:
        """See `Disk`."""
        return (self._path / name).stat().st_size

    def free_bytes(self) -> int:
        """See `Disk`: here nothing can be written."""
        return 0

    def read(self, name: str, offset_bytes: int = 0, size_bytes: int = -1) -> bytes:
        """See `Disk`."""
        with (self._path / name).open("rb") as file:
            if offset_bytes == 0:
                # The kernel forgets the clean pages, and there are no others while nobody writes.
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            file.seek(offset_bytes)
            return file.read(size_bytes)

    def create(self, name: str, zeroed_bytes: int = 0) -> File:
        """Not here."""
        self._refuse(name)

    def open(self, name: str) -> File:
        """Not here."""
        self._refuse(name)

    def rename(self, old: str, new: str) -> None:
        """Not here."""
        self._refuse(old)

    def remove(self, name: str) -> None:
        """Not here."""
        self._refuse(name)

    def sync_directory(self) -> None:
        """Not here."""
        self._refuse(".")

    def _refuse(self, name: str) -> NoReturn:
        raise AssertionError(f"{self._path / name} is opened read-only")
