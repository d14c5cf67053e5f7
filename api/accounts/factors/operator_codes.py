"""Operator codes: recovery codes for administrators, derived from the secret file alone.

They grant no new privilege, because the holder of the secret file can already act as a cluster node.
"""

import hmac
import re

from deskraft.node.config.keyring import Keyring

VALID_MS = 15 * 60 * 1000
PREFIX = "operator-"

# A code works only for the purpose that it was made for.
FOR_FACTOR = b"operator code"
FOR_PASSWORD = b"operator code for a password"


def make(secret: Keyring, login_key: str, now_ms: int, purpose: bytes = FOR_FACTOR) -> str:
    """Return an operator code for the login, valid for VALID_MS."""
    return f"{PREFIX}{now_ms:011x}-{_mac(secret.derive(purpose), login_key, now_ms)}"


def made_at_ms(
    secret: Keyring, login_key: str, code: str, now_ms: int, purpose: bytes = FOR_FACTOR
) -> int | None:
    """Return the creation time of an operator code, which is passed without hyphens.

    Return None if the code is forged, expired or made for another login or purpose.
    """
    match = re.fullmatch("operator([0-9a-f]{11})([0-9a-f]{32})", code)
    if match is None or abs(now_ms - (made_ms := int(match[1], 16))) > VALID_MS:
        return None
    macs = (_mac(key, login_key, made_ms) for key in secret.keys(purpose).values())
    return made_ms if any(hmac.compare_digest(mac, match[2]) for mac in macs) else None


def _mac(key: bytes, login_key: str, made_ms: int) -> str:
    return hmac.digest(key, f"{made_ms} {login_key}".encode(), "sha256")[:16].hex()
