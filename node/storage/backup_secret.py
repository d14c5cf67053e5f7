"""Backup keys for a cluster that has no recovery key. They are derived from the lines of the secret file.

The file format is the same (`node.storage.backup`), and any line that the secret file had at backup time can
decrypt and authenticate the backup. This is weaker than a recovery key in two ways: members can read their
own backups, and after a secret rotation anyone who kept the old file can read the earlier backups. Creating a
recovery key with `deskraft init` removes both weaknesses.
"""

from functools import partial
from pathlib import Path

from deskraft.node.config import sealing
from deskraft.node.config.keyring import Keyring, SecretError
from deskraft.node.storage import backup
from deskraft.node.storage.backup_key import BackupKey, RecoveryKey

_PURPOSE = b"backup identity"


def backup_keys_of(keyring: Keyring) -> tuple[BackupKey, ...]:
    """Return the keys to encrypt backups for.

    These are the keyring's backup keys or, if it has none, keys derived from its secrets.
    """
    return keyring.backup_keys or tuple(key.backup_key for key in _derived(keyring))


def key_for(path: Path, secret_file: Path) -> RecoveryKey | None:
    """Return the key derived from the secret file that decrypts the backup, or None.

    Raises StorageError or OSError.
    """
    try:
        keyring = Keyring.load(secret_file)
    except SecretError as error:
        raise backup.UnprovedBackupError(str(error)) from None
    return next((key for key in _derived(keyring) if backup.opens(path, key)), None)


def _derived(keyring: Keyring) -> list[RecoveryKey]:
    unseal = partial(sealing.unseal, keyring)
    return [RecoveryKey.from_seed(seed, unseal) for seed in keyring.keys(_PURPOSE).values()]
