"""Secrets that have to be in the replicated state, such as the client secret of an identity provider.

Each is encrypted once for every line of the secret file (AES-256-GCM) and once for the recovery keys (age). So a journal or snapshot alone does not
give it away, any line opens it while the secret is rotated, and a restore needs none of the old lines.
"""

from __future__ import annotations

import secrets
from collections.abc import Iterable

from deskraft.node.config.keyring import Keyring
from deskraft.node.storage import backup_key
from deskraft.statemachine.accounts.sso_settings.model import Sealed

_PURPOSE = b"sealed secret"
_NONCE_BYTES = 12


def encrypt(key: bytes, plain: bytes, label: str) -> bytes:
    """Nonce, ciphertext and tag. It opens under the same `label` only."""
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    nonce = secrets.token_bytes(_NONCE_BYTES)
    return nonce + AESGCM(key).encrypt(nonce, plain, label.encode())


def decrypt(keys: Iterable[bytes], box: bytes, label: str) -> bytes | None:
    """The inverse of `encrypt`, with any of these keys; None for anything else."""
    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    for key in keys if len(box) > _NONCE_BYTES else ():
        try:
            return AESGCM(key).decrypt(box[:_NONCE_BYTES], box[_NONCE_BYTES:], label.encode())
        except InvalidTag:
            continue
    return None


def seal(keyring: Keyring, plain: bytes, label: str) -> Sealed:
    """For all keys of the secret file."""
    boxes = tuple((kid, encrypt(key, plain, label)) for kid, key in keyring.keys(_PURPOSE).items())
    recovery = backup_key.seal(plain, keyring.backup_keys) if keyring.backup_keys else b""
    return Sealed(boxes, _recipients(keyring), recovery)


def unseal(keyring: Keyring, sealed: Sealed, label: str) -> bytes | None:
    """The secret; None when the file has none of the lines that it was sealed for."""
    keys = keyring.keys(_PURPOSE)
    return next((decrypt([keys[kid]], box, label) for kid, box in sealed.boxes if kid in keys), None)


def is_current(keyring: Keyring, sealed: Sealed) -> bool:
    """Whether it is sealed for just the keys that the file has now."""
    return {kid for kid, _ in sealed.boxes} == set(keyring.kids) and sealed.recipients == _recipients(keyring)


def _recipients(keyring: Keyring) -> tuple[str, ...]:
    return tuple(sorted(str(key.recipient) for key in keyring.backup_keys))
