"""Atomic writes of files that only their owner can read.

Data goes to a temporary file with a random name in the target's directory, created with mode 0600 and `O_EXCL`, so neither an old
file's mode nor a planted link decides who can read it. It is then synced and renamed. Windows ignores the mode: there the file
inherits the permissions of its folder.
"""

import os
from contextlib import suppress
from pathlib import Path
from typing import Self
lazy import tempfile

lazy from deskraft.operating_system import sync_directory_of, sync_file


class PrivateFile:
    """A context manager that writes a file atomically: call `write`, then `publish`. Without `publish`, the temporary file is deleted."""

    def __init__(self, path: Path) -> None:
        self._path = path
        descriptor, name = tempfile.mkstemp(prefix=f".{path.name}.", dir=path.absolute().parent)
        self._file = os.fdopen(descriptor, "wb", buffering=0)
        self._part = Path(name)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._file.close()
        # After `publish`, the temporary file has been renamed and no longer exists.
        with suppress(FileNotFoundError):
            self._part.unlink()

    def write(self, data: bytes) -> None:
        """Append data to the temporary file. Raises OSError."""
        view = memoryview(data)
        while view:
            view = view[os.write(self._file.fileno(), view) :]

    def publish(self) -> None:
        """Sync the temporary file and rename it to the target path, replacing any existing file."""
        sync_file(self._file.fileno())
        self._file.close()  # Windows cannot rename an open file.
        self._part.replace(self._path)
        sync_directory_of(self._path.absolute().parent)


def write_private(path: Path, data: bytes) -> None:
    """Atomically replace the file at `path` with `data`, readable only by its owner. Raises OSError."""
    with PrivateFile(path) as file:
        file.write(data)
        file.publish()
