"""The paths and response bodies with which a fake node answers the command line."""

from typing import Any

from tests.client import fake

ALTERNATIVE = {
    "space_id": "hq",
    "seat_id": "A2",
    "starts_at": "2026-12-01T10:00:00+03:00",
    "ends_at": "2026-12-01T11:00:00+03:00",
}


DAY = {
    "space_id": "hq",
    "date": "2026-12-01",
    "timezone": "Europe/Moscow",
    "slots": [
        {"starts_at": f"2026-12-01T{hour:02}:00:00+03:00", "ends_at": f"2026-12-01T{hour + 1:02}:00:00+03:00"}
        for hour in (8, 9, 10)
    ],
    "seats": [
        {"id": "A1", "label": "A1", "slots": ["past", "mine", "taken"]},
        {"id": "A2", "label": "У окна", "slots": ["past", "free", "closed"]},
    ],
}


ADMIN_SPACES = "/api/v1/admin/spaces"


HQ = ADMIN_SPACES + "/hq"


SEAT = {
    "id": "A1",
    "label": "Desk A1",
    "zone": "hall",
    "attributes": ["quiet"],
    "x": 1,
    "y": 2,
    "outages": [],
}


SPACE = fake.SPACE | {
    "seats": [SEAT],
    "revision": "7.0",
    "hours": fake.SPACE["hours"] | {"mon": {"opens": "08:00", "closes": "22:00"}, "sun": None},
    "special_days": [
        {"first": "2026-12-31", "last": "2027-01-08", "opens": None, "closes": None, "reason": "New Year"}
    ],
    "zones": ["hall"],
    "policy": fake.SPACE["policy"] | {"horizon_days": 30},
}


MANAGED = {"space": SPACE, "retired": False, "retired_seats": [{"id": "Z9", "label": "Old"}]}


def space_change(affected: int = 0, cancelled: int = 0, **more: object) -> dict[str, object]:
    base = {"dry_run": False, "index": 9, "space_id": "hq", "seat_id": None, "revision": "9.0"}
    return {**base, "affected": affected, "cancelled": cancelled, **more}


USERS = "/api/v1/admin/users"


AT = "2026-11-22T12:00:00.000+00:00"


ANN: dict[str, Any] = {
    "id": "u-1",
    "login": "annie",
    "role": "user",
    "created_at": AT,
    "blocked_at": None,
    "password_change_needed": False,
    "sessions": 1,
    "staff_of": [],
}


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


def dead_letter(event_id: str) -> dict[str, Any]:
    event = {"id": event_id, "type": "deskraft.booking.confirmed", "subject": "bookings/b1"}
    return {"id": event_id, "attempts": 12, "at": AT, "why": "answered 500", "event": event}


HOOKS = "/api/v1/admin/webhooks"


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


HOOK_SECRET = "whsec_c2VjcmV0IHNlY3JldCBzZWNyZXQgc2VjcmV0"
