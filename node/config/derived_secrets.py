"""Single-purpose secrets, as for a calendar feed or an invitation: derived from the object's id and the cluster secret.

So a repeated request gets the same one, every node can derive it again, and none is stored: the state holds a SHA-256 of it.
"""

from __future__ import annotations

import base64
import hashlib
from typing import Protocol

from deskraft.node.config.keyring import Keyring

INVITATION = b"invitation"
RESET = b"forgotten password"
TOKEN = b"personal access token"


class Opened(Protocol):
    """The purpose of a secret."""

    @property
    def id(self) -> str:
        """No two have the same one, so no two have the same secret."""
        ...

    @property
    def secret_hash(self) -> bytes:
        """See `hash_of`."""
        ...


class DerivedSecrets:
    """Makes the secrets of one purpose."""

    def __init__(self, secret: Keyring, purpose: bytes) -> None:
        self._keys = secret.keys(purpose)

    def new(self, opened_id: str) -> str:
        """The secret of one that is to be."""
        return _made(self._keys.active, opened_id)

    def of(self, opened: Opened) -> str | None:
        """The secret of one that is, under whichever key it was made; None when that is no longer known."""
        for key in self._keys.values():
            secret = _made(key, opened.id)
            if hash_of(secret) == opened.secret_hash:
                return secret
        return None


def _made(key: bytes, opened_id: str) -> str:
    digest = hashlib.blake2b(opened_id.encode(), key=key, digest_size=32).digest()
    return base64.urlsafe_b64encode(digest).rstrip(b"=").decode()


def hash_of(secret: str) -> bytes:
    """The stored hash of a secret. It has 256 random bits, so a fast hash without salt is enough."""
    return hashlib.sha256(secret.encode()).digest()
