from __future__ import annotations

from typing import Literal

from msgspec import Struct

Language = Literal["ru", "en"]
MailKind = Literal["confirmed", "moved", "cancelled", "released", "affected", "promoted"]


class Notifications(
    Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="notifications"
):
    user_id: str
    address: str
    language: Language
    kinds: tuple[MailKind, ...]
    remind_minutes: int
    confirmed: bool
    asked: int
    asked_since_ms: int
    revision: str


class Reminder(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    booking_id: str
    due_ms: int
