"""Backups of format 0, which were not encrypted. Each is rewritten as a backup of today, so that one code verifies and restores both."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from deskraft.migration import files0
from deskraft.migration.convert import convert
from deskraft.node.backup.verify import Examined, examine_backup
from deskraft.node.errors import StorageError
from deskraft.node.storage import backup
from deskraft.node.storage.backup_key import RecoveryKey


@contextmanager
def converted(path: Path) -> Iterator[tuple[Path, RecoveryKey]]:
    """A temporary backup with the same content, and its key, which exists in memory only. Raises StorageError or OSError."""
    head, old = files0.read_backup(path)
    key = RecoveryKey.generate()
    with tempfile.TemporaryDirectory(prefix="deskraft-") as folder:
        copy = Path(folder) / path.name
        with copy.open("wb") as file:
            file.writelines(backup.chunks(head, convert(old).freeze(), [key.backup_key]))
        del old
        yield copy, key


def examine(path: Path) -> Examined:
    """The verdict of `deskraft cluster verify FILE`."""
    try:
        with converted(path) as (copy, key):
            examined = examine_backup(copy, key)
    except (StorageError, OSError) as error:
        return Examined(str(path), faults=[str(error)])
    examined.subject = str(path)
    examined.notes.append(
        "a backup of release a7b097a: it is not encrypted, and its origin cannot be verified"
    )
    return examined
