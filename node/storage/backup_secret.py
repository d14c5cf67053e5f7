"""Backups of a cluster that has no recovery key: they are encrypted under keys derived from the lines of the secret file.

The file format is the same (`node.storage.backup`), and any line that the secret file had at the time opens and proves it. This is
weaker than a recovery key in two ways: members can read their backups, and a rotation of the secret leaves earlier backups to whoever
kept the old file. `deskraft init` ends both.
"""

from __future__ import annotations

from functools import partial
from pathlib import Path

from deskraft.node.config import sealing
from deskraft.node.config.keyring import Keyring, SecretError
from deskraft.node.storage import backup
from deskraft.node.storage.backup_key import BackupKey, RecoveryKey

_PURPOSE = b"backup identity"


def backup_keys_of(keyring: Keyring) -> tuple[BackupKey, ...]:
    """What a member with this secret file encrypts its backups for."""
    return keyring.backup_keys or tuple(key.backup_key for key in _derived(keyring))


def key_for(path: Path, secret_file: Path) -> RecoveryKey | None:
    """The key derived from that secret file which opens the backup, if any. Raises StorageError, or OSError."""
    try:
        keyring = Keyring.load(secret_file)
    except SecretError as error:
        raise backup.UnprovedBackupError(str(error)) from None
    return next((key for key in _derived(keyring) if backup.opens(path, key)), None)


def _derived(keyring: Keyring) -> list[RecoveryKey]:
    unseal = partial(sealing.unseal, keyring)
    return [RecoveryKey.from_seed(seed, unseal) for seed in keyring.keys(_PURPOSE).values()]
