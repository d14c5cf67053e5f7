"""Single-purpose secrets, such as those of calendar feeds and invitations, derived from the object's id and the cluster secret.

A retried request therefore gets the same secret, every node can derive it again, and it is never stored: the state holds only
its SHA-256 hash.
"""

import base64
import hashlib
from typing import Protocol

from deskraft.node.config.keyring import Keyring

INVITATION = b"invitation"
RESET = b"forgotten password"
TOKEN = b"personal access token"


class Opened(Protocol):
    """An object that a derived secret gives access to, such as an invitation or a calendar feed."""

    @property
    def id(self) -> str:
        """The object's unique id, which makes its secret unique too."""
        ...

    @property
    def secret_hash(self) -> bytes:
        """The stored hash of the object's secret, as computed by `hash_of`."""
        ...


class DerivedSecrets:
    """Derives the secrets of one purpose from the cluster's keyring."""

    def __init__(self, secret: Keyring, purpose: bytes) -> None:
        self._keys = secret.keys(purpose)

    def new(self, opened_id: str) -> str:
        """Derive the secret of a new object with the active key."""
        return _made(self._keys.active, opened_id)

    def of(self, opened: Opened) -> str | None:
        """Derive an existing object's secret again, trying every key. Return None if its key is no longer in the secret file."""
        for key in self._keys.values():
            secret = _made(key, opened.id)
            if hash_of(secret) == opened.secret_hash:
                return secret
        return None


def _made(key: bytes, opened_id: str) -> str:
    digest = hashlib.blake2b(opened_id.encode(), key=key, digest_size=32).digest()
    return base64.urlsafe_b64encode(digest, padded=False).decode()


def hash_of(secret: str) -> bytes:
    """Return the hash under which a secret is stored. The secret has 256 random bits, so a fast, unsalted hash is enough."""
    return hashlib.sha256(secret.encode()).digest()
