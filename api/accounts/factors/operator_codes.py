"""An administrator's recovery code, derived from the secret file alone. It adds no privilege: the file's holder can act as a member."""

from __future__ import annotations

import hmac
import re

from deskraft.node.config.keyring import Keyring

VALID_MS = 15 * 60 * 1000

_PURPOSE = b"operator code"


def make(secret: Keyring, login_key: str, now_ms: int) -> str:
    """A code for this login."""
    return f"operator-{now_ms:011x}-{_mac(secret.derive(_PURPOSE), login_key, now_ms)}"


def made_at_ms(secret: Keyring, login_key: str, code: str, now_ms: int) -> int | None:
    """When a code, given without hyphens, was made. None for one that is forged, somebody else's, or too old."""
    found = re.fullmatch("operator([0-9a-f]{11})([0-9a-f]{32})", code)
    if found is None or abs(now_ms - (made_ms := int(found[1], 16))) > VALID_MS:
        return None
    macs = (_mac(key, login_key, made_ms) for key in secret.keys(_PURPOSE).values())
    return made_ms if any(hmac.compare_digest(each, found[2]) for each in macs) else None


def _mac(key: bytes, login_key: str, made_ms: int) -> str:
    return hmac.digest(key, f"{made_ms} {login_key}".encode(), "sha256")[:16].hex()
