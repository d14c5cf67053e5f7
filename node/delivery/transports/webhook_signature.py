"""Webhook signing secrets (Standard Webhooks 1.0).

No secret of an endpoint is stored anywhere. It is made from the members' shared secret (node/config/keyring.py), the endpoint's id
and a *key name* that the replicated state keeps: the id of a line of the secret file and a random salt, `kid.salt`. So every
member can sign after a failover; a snapshot or a backup gives nothing to whoever reads it; and a repeated creation (the same
Idempotency-Key) is answered with the same secret. Rotation is a new salt; for a grace period both keys sign, and the receiver takes
whichever of the two it knows. When the line is gone, its data key stands in (`node.config.data_keys`). Without that
either, deliveries wait and say so until the endpoint is rotated.
"""

from __future__ import annotations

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
    """Makes the secrets of endpoints from their key names."""

    def __init__(self, secret: Keyring) -> None:
        self.secret = secret

    def new_name(self) -> str:
        """The name of a key that is to be, under the line that is active now."""
        return f"{self.secret.active_kid}.{secrets.token_hex(SALT_BYTES)}"

    def raw(self, endpoint_id: str, key_name: str, state: State | None = None) -> bytes | None:
        """The 32 bytes that sign; None when neither the secret file has their line nor `state` its data key."""
        match = _KEY_NAME.fullmatch(key_name)
        key = unwrap(self.secret, state, "webhook", match[1]) if match else None
        return None if key is None else hmac.digest(key, f"{endpoint_id} {key_name}".encode(), "sha256")

    def shown(self, endpoint_id: str, key_name: str, state: State | None = None) -> str | None:
        """The secret as its receiver gets it: `whsec_` and base64."""
        raw = self.raw(endpoint_id, key_name, state)
        return None if raw is None else PREFIX + base64.b64encode(raw).decode()
