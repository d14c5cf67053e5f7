"""Shared helpers for the tests of sinks."""

from __future__ import annotations

from typing import Any

AT = "2026-11-22T12:00:00.000+00:00"
SINK: dict[str, Any] = {
    "id": "mail",
    "kind": "mail",
    "state": "active",
    "created_at": AT,
    "cursor": "12.0",
    "behind": 3,
    "held": 1,
    "dead_letters": 2,
    "delivered": 7,
    "missed": 0,
    "dropped": 0,
    "troubled_since": AT,
    "why": "no connection",
    "next_attempt_at": AT,
    "revision": "12.1",
    "something_new": True,
}


def letter(event_id: str) -> dict[str, Any]:
    event = {"id": event_id, "type": "deskraft.booking.confirmed", "subject": "bookings/b1"}
    return {"id": event_id, "attempts": 12, "at": AT, "why": "answered 500", "event": event}
