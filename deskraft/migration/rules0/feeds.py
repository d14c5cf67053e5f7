from __future__ import annotations

from msgspec import Struct


class CalendarFeed(
    Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="calendar"
):
    user_id: str
    id: str
    secret_hash: bytes
    created_at_ms: int
    revision: str


class OpenCalendar(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=50):
    feed_id: str
    secret_hash: bytes


class CloseCalendar(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=51):
    pass


class CalendarOpened(Struct, frozen=True, array_like=True, gc=False, tag="calendar-opened"):
    user_id: str
    at_ms: int


class CalendarClosed(Struct, frozen=True, array_like=True, gc=False, tag="calendar-closed"):
    user_id: str
    at_ms: int
