"""Envelope encryption: secrets at rest are encrypted with data keys in the replicated state, and only those keys are wrapped
(`sealing.py`).

Rotating the secret file, or restoring under another one, therefore re-wraps a few keys and leaves the encrypted data untouched.

A data key is named `purpose.kid`, after the cluster secret that was active when the key was first needed; a new secret gets new
data keys for data created from then on. The `storage` key is random. The `webhook` and `push` keys are derived from the cluster
secret, so a webhook created under rules version 1 keeps its signing secret.
"""

import secrets
from typing import Literal

from deskraft.node.config import sealing
from deskraft.node.config.keyring import DERIVED_BYTES, Keyring
from deskraft.statemachine.cluster.keys.model import DataKey
from deskraft.statemachine.store.tables import Tables

Purpose = Literal["storage", "webhook", "push"]
_DERIVED = {"webhook": b"webhook signing", "push": b"web push"}


def name_of(purpose: Purpose, kid: str) -> str:
    """Return the id of the data key for this purpose and cluster secret."""
    return f"{purpose}.{kid}"


def make(keyring: Keyring, purpose: Purpose, kid: str) -> DataKey:
    """Create and wrap the data key for `purpose` under the cluster secret `kid`."""
    key = (
        keyring.derive(_DERIVED[purpose], kid) if purpose in _DERIVED else secrets.token_bytes(DERIVED_BYTES)
    )
    return DataKey(name_of(purpose, kid), sealing.seal(keyring, key, name_of(purpose, kid)))


def unwrap(keyring: Keyring, state: Tables | None, purpose: Purpose, kid: str) -> bytes | None:
    """Return the plaintext data key, or None if it does not exist or no secret in the secret file can unwrap it."""
    if purpose in _DERIVED and kid in keyring.kids:
        return keyring.keys(_DERIVED[purpose])[kid]
    stored = None if state is None else state.data_keys.get(name_of(purpose, kid))
    return None if stored is None else sealing.unseal(keyring, stored.wrapped, stored.id)


def encrypt(keyring: Keyring, state: Tables, plain: bytes, label: str) -> bytes | None:
    """Encrypt with the active storage key and return `kid.` followed by the ciphertext. Decryption requires the same `label`.

    Returns None if the data key does not exist yet; `api.auth.key_upkeep.encrypted` creates it.
    """
    kid = keyring.active_kid
    key = unwrap(keyring, state, "storage", kid)
    return None if key is None else kid.encode() + b"." + sealing.encrypt(key, plain, label)


def decrypt(keyring: Keyring, state: Tables, box: bytes, label: str) -> bytes | None:
    """Decrypt the output of `encrypt`. Return None if its data key is lost or the ciphertext is invalid."""
    kid, _, ciphertext = box.partition(b".")
    key = unwrap(keyring, state, "storage", kid.decode("latin-1"))
    return None if key is None else sealing.decrypt([key], ciphertext, label)
