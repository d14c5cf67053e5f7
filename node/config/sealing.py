"""Encryption of secrets that must be stored in the replicated state, such as an identity provider's client secret.

Each secret is encrypted once for every line of the secret file (AES-256-GCM) and once for the recovery keys (age). A journal or
snapshot alone therefore does not reveal it, any line can decrypt it during a rotation, and a restore needs none of the old
lines.
"""

import secrets
from collections.abc import Iterable

lazy from cryptography.exceptions import InvalidTag
lazy from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from deskraft.node.config.keyring import Keyring
from deskraft.node.storage import backup_key
from deskraft.statemachine.accounts.sso_settings.model import Sealed

_PURPOSE = b"sealed secret"
_NONCE_BYTES = 12


def encrypt(key: bytes, plain: bytes, label: str) -> bytes:
    """Encrypt with AES-GCM and return nonce, ciphertext and tag. Decryption requires the same `label`."""
    nonce = secrets.token_bytes(_NONCE_BYTES)
    return nonce + AESGCM(key).encrypt(nonce, plain, label.encode())


def decrypt(keys: Iterable[bytes], box: bytes, label: str) -> bytes | None:
    """Decrypt the output of `encrypt`, trying each key. Return None if no key authenticates it."""
    for key in keys if len(box) > _NONCE_BYTES else ():
        try:
            return AESGCM(key).decrypt(box[:_NONCE_BYTES], box[_NONCE_BYTES:], label.encode())
        except InvalidTag:
            continue
    return None


def seal(keyring: Keyring, plain: bytes, label: str) -> Sealed:
    """Encrypt `plain` for every secret and every backup key in the secret file."""
    boxes = tuple((kid, encrypt(key, plain, label)) for kid, key in keyring.keys(_PURPOSE).items())
    recovery = backup_key.seal(plain, keyring.backup_keys) if keyring.backup_keys else b""
    return Sealed(boxes, _recipients(keyring), recovery)


def unseal(keyring: Keyring, sealed: Sealed, label: str) -> bytes | None:
    """Decrypt a sealed secret, or return None if the secret file has none of the secrets that it was sealed with."""
    keys = keyring.keys(_PURPOSE)
    return next((decrypt([keys[kid]], box, label) for kid, box in sealed.boxes if kid in keys), None)


def is_current(keyring: Keyring, sealed: Sealed) -> bool:
    """Return whether `sealed` is encrypted for exactly the secrets and backup keys that are now in the secret file."""
    return {kid for kid, _ in sealed.boxes} == set(keyring.kids) and sealed.recipients == _recipients(keyring)


def _recipients(keyring: Keyring) -> tuple[str, ...]:
    return tuple(sorted(str(key.recipient) for key in keyring.backup_keys))
