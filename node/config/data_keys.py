"""Envelope encryption: secrets at rest depend on data keys in the replicated state, and only those are wrapped (`sealing.py`).

So a rotation of the secret file, or a restore under another one, wraps a few keys anew and touches nothing that was encrypted with them.

A data key is named `purpose.kid`, after the line that was active when it was first needed: a new line brings new data keys for what is made from
then on. That of `storage` is random. Those of `webhook` and `push` are the keys that the line gives for these purposes, so a webhook of version 1
of the rules keeps its secret.
"""

from __future__ import annotations

import secrets
from typing import Literal

from deskraft.node.config import sealing
from deskraft.node.config.keyring import DERIVED_BYTES, Keyring
from deskraft.statemachine.cluster.keys.model import DataKey
from deskraft.statemachine.store.tables import Tables

Purpose = Literal["storage", "webhook", "push"]
_DERIVED = {"webhook": b"webhook signing", "push": b"web push"}


def name_of(purpose: Purpose, kid: str) -> str:
    """The id of a data key."""
    return f"{purpose}.{kid}"


def make(keyring: Keyring, purpose: Purpose, kid: str) -> DataKey:
    """A data key under a line of the secret file, wrapped."""
    key = (
        keyring.derive(_DERIVED[purpose], kid) if purpose in _DERIVED else secrets.token_bytes(DERIVED_BYTES)
    )
    return DataKey(name_of(purpose, kid), sealing.seal(keyring, key, name_of(purpose, kid)))


def unwrap(keyring: Keyring, state: Tables | None, purpose: Purpose, kid: str) -> bytes | None:
    """A data key in clear; None when it is not there, or wrapped for none of the file's lines."""
    if purpose in _DERIVED and kid in keyring.kids:
        return keyring.keys(_DERIVED[purpose])[kid]
    stored = None if state is None else state.data_keys.get(name_of(purpose, kid))
    return None if stored is None else sealing.unseal(keyring, stored.wrapped, stored.id)


def encrypt(keyring: Keyring, state: Tables, plain: bytes, label: str) -> bytes | None:
    """`kid.` and the ciphertext, which opens under the same `label` only. None without a data key: `api.auth.key_upkeep.encrypted` makes one."""
    kid = keyring.active_kid
    key = unwrap(keyring, state, "storage", kid)
    return None if key is None else kid.encode() + b"." + sealing.encrypt(key, plain, label)


def decrypt(keyring: Keyring, state: Tables, box: bytes, label: str) -> bytes | None:
    """The inverse of `encrypt`; None when its data key is lost, and for anything else."""
    kid, _, ciphertext = box.partition(b".")
    key = unwrap(keyring, state, "storage", kid.decode("latin-1"))
    return None if key is None else sealing.decrypt([key], ciphertext, label)
