"""Support for format-0 backups, which are unencrypted. Each is converted to the current format, so that the same code verifies
and restores both.
"""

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
    """Yield the path of a temporary copy of the backup in the current format, and its in-memory recovery key.

    Raises StorageError or OSError.
    """
    head, old = files0.read_backup(path)
    key = RecoveryKey.generate()
    with tempfile.TemporaryDirectory(prefix="deskraft-") as folder:
        copy = Path(folder) / path.name
        with copy.open("wb") as file:
            file.writelines(backup.chunks(head, convert(old).freeze(), [key.backup_key]))
        del old
        yield copy, key


def examine(path: Path) -> Examined:
    """Verify a format-0 backup and return the report for `deskraft cluster verify FILE`."""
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
