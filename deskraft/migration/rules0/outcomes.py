from __future__ import annotations

from typing import Literal

from msgspec import Struct

from deskraft.migration.rules0.feeds import CalendarFeed
from deskraft.migration.rules0.notices import Notifications
from deskraft.migration.rules0.premises import Affected, Limit, SpaceChange
from deskraft.migration.rules0.records import (
    Alternative,
    Booking,
    CheckInRule,
    Planned,
    PlannedLimited,
    Session,
    Space,
    Together,
    TogetherLimited,
    User,
)
from deskraft.migration.rules0.sinks import Letters, Sink
from deskraft.migration.rules0.waiters import Waiter

Code = Literal[
    "ok",
    "already-born",
    "not-born",
    "deadline-passed",
    "malformed",
    "key-reused",
    "too-many-keys",
    "unauthenticated",
    "login-taken",
    "credentials-changed",
    "refresh-reused",
    "too-many-users",
    "too-many-calendars",
    "unknown-space",
    "unknown-seat",
    "rules-changed",
    "off-grid",
    "closed",
    "past",
    "seat-taken",
    "booking-not-found",
    "booking-completed",
    "booking-cancelled",
    "booking-begun",
    "booking-changed",
    "too-early-to-check-in",
    "waiting-not-found",
    "too-many-waiting",
    "waitlist-full",
    "series-not-found",
    "too-many-changes",
    "user-blocked",
    "password-change-needed",
    "last-administrator",
    "user-not-found",
    "session-not-found",
    "sink-not-found",
    "not-a-webhook",
    "too-many-sinks",
    "outbox-moved",
    "too-many-notifications",
    "too-many-addresses",
    "address-changed",
    "duplicate-id",
    "forbidden",
    "space-exists",
    "seat-exists",
    "too-many-spaces",
    "too-many-seats",
    "affected-changed",
    "too-many-affected",
    "beyond-horizon",
    "too-long",
    "too-many-live",
    "too-many-that-day",
    "seated-elsewhere",
    "too-late-to-cancel",
    "out-of-service",
]


class Outcome(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    code: Code
    index: int
    position: int
    result: (
        Booking
        | Session
        | User
        | Space
        | SpaceChange
        | Affected
        | Limit
        | Together
        | TogetherLimited
        | Planned
        | PlannedLimited
        | Waiter
        | CheckInRule
        | CalendarFeed
        | Sink
        | Letters
        | Notifications
        | None
    ) = None
    alternatives: tuple[Alternative, ...] = ()

    @property
    def ok(self) -> bool:
        return self.code == "ok"


class Remembered(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    scope: str
    key: str
    fingerprint: bytes
    lasting: bool
    expires_at_ms: int
    outcome: Outcome
