"""Atomic writes of files that only their owner can read.

Data goes to a temporary file with a random name in the target's directory, created with mode 0600 and `O_EXCL`, so neither an old
file's mode nor a planted link decides who can read it. It is then synced and renamed.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from types import TracebackType
from typing import Self


class PrivateFile:
    """A file in the making: `write`, then `publish`; without that, nothing is left of it. A context manager."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._descriptor, name = tempfile.mkstemp(prefix=f".{path.name}.", dir=path.absolute().parent)
        self._part = Path(name)

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        os.close(self._descriptor)
        with suppress(FileNotFoundError):  # it has its name
            self._part.unlink()

    def write(self, data: bytes) -> None:
        """Append. Raises OSError."""
        view = memoryview(data)
        while view:
            view = view[os.write(self._descriptor, view) :]

    def publish(self) -> None:
        """Sync the file and rename it, replacing any existing one."""
        os.fsync(self._descriptor)
        self._part.replace(self._path)
        with _opened(self._path.absolute().parent) as folder:
            os.fsync(folder)


@contextmanager
def _opened(folder: Path) -> Iterator[int]:
    descriptor = os.open(folder, os.O_RDONLY | os.O_CLOEXEC)
    try:
        yield descriptor
    finally:
        os.close(descriptor)


def write_private(path: Path, data: bytes) -> None:
    """Replace a file by this content. Raises OSError."""
    with PrivateFile(path) as file:
        file.write(data)
        file.publish()
