"""Shared helpers for the tests of webhooks."""

from __future__ import annotations

from typing import Any

HOOKS = "/api/v1/admin/webhooks"
AT = "2026-11-22T12:00:00.000+00:00"
HOOK: dict[str, Any] = {
    "id": "w-1",
    "url": "https://example.org/hook",
    "description": "Billing",
    "types": ["deskraft.booking"],
    "space_ids": [],
    "state": "active",
    "created_at": AT,
    "told_through": "12.0",
    "delivered": 7,
    "waiting": 0,
    "dead_letters": 2,
    "missed": 0,
    "dropped": 0,
    "troubled_since": AT,
    "why": "answered 503",
    "old_secret_until": None,
}
SECRET = "whsec_c2VjcmV0IHNlY3JldCBzZWNyZXQgc2VjcmV0"
