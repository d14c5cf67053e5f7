"""Webhook signing secrets (Standard Webhooks 1.0).

An endpoint's secret is never stored. It is derived from the cluster secret (node/config/keyring.py), the endpoint's id, and a
*key name* in the replicated state: `kid.salt`, the id of a line of the secret file plus a random salt. Every member can
therefore sign after a failover, a snapshot or backup reveals no secret, and a retried creation (the same Idempotency-Key)
returns the same secret.

Rotation picks a new salt. During a grace period both keys sign, and the receiver verifies with whichever it has. If the line is
removed from the secret file, its data key is used instead (`node.config.data_keys`). If that is lost too, deliveries wait and
report the error until the endpoint's secret is rotated.
"""

import base64
import hmac
import re
import secrets

from deskraft.node.config.data_keys import unwrap
from deskraft.node.config.keyring import Keyring
from deskraft.statemachine.state import State

PREFIX = "whsec_"
SALT_BYTES = 12
_KEY_NAME = re.compile(r"([0-9a-f]{12})\.([0-9a-f]{24})")


class SigningKeys:
    """Derives the signing secrets of webhook endpoints from their key names."""

    def __init__(self, secret: Keyring) -> None:
        self.secret = secret

    def new_name(self) -> str:
        """Return a new key name: the id of the active cluster secret and a random salt."""
        return f"{self.secret.active_kid}.{secrets.token_hex(SALT_BYTES)}"

    def raw(self, endpoint_id: str, key_name: str, state: State | None = None) -> bytes | None:
        """Return the 32-byte signing key, or None if its cluster secret is not in the secret file and `state` has no usable
        data key for it.
        """
        match = _KEY_NAME.fullmatch(key_name)
        key = unwrap(self.secret, state, "webhook", match[1]) if match else None
        return None if key is None else hmac.digest(key, f"{endpoint_id} {key_name}".encode(), "sha256")

    def shown(self, endpoint_id: str, key_name: str, state: State | None = None) -> str | None:
        """Return the secret in the form that the receiver uses, `whsec_` followed by base64, or None if its key is lost."""
        raw = self.raw(endpoint_id, key_name, state)
        return None if raw is None else PREFIX + base64.b64encode(raw).decode()
