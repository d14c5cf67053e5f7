"""Shared helpers for the tests of webhook."""

from __future__ import annotations

import json

from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.transports.webhook_signature import SigningKeys

KEYS = SigningKeys(Keyring(["a line of the members' secret file, long enough"]))
NAME = KEYS.new_name()


def key_of(name: str) -> tuple[bytes, str]:
    """Return the test endpoint's key `name` in two forms: the raw signing bytes, and the text shown to the endpoint's owner."""
    raw, shown = KEYS.raw("wh1", name), KEYS.shown("wh1", name)
    assert raw is not None and shown is not None
    return raw, shown


RAW, SHOWN = key_of(NAME)
PAYLOAD = json.dumps(
    {"specversion": "1.0", "id": "7.0", "data": {"name": "Место у окна"}}, ensure_ascii=False
).encode()
