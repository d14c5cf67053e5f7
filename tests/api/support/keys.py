"""Shared helpers for the tests of keys."""

from __future__ import annotations

from typing import Any

from joserfc import jwk
from joserfc import jwt as jose


def verified(token: str, keys: Any) -> dict[str, Any]:
    return jose.decode(token, jwk.KeySet.import_key_set(keys), ["EdDSA"]).claims
