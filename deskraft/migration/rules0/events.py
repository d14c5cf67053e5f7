from __future__ import annotations

from typing import Literal

from msgspec import Struct

from deskraft.migration.rules0.feeds import CalendarClosed, CalendarOpened
from deskraft.migration.rules0.outbox_events import OutboxEvent
from deskraft.migration.rules0.people_events import PeopleEvent
from deskraft.migration.rules0.premises import SeatDetails, SpaceRules
from deskraft.migration.rules0.records import Booking, CheckInRule, Role, Session, Space
from deskraft.migration.rules0.waiters import Waiter

SessionEnd = Literal[
    "logged-out",
    "refresh-reused",
    "displaced",
    "logged-out-everywhere",
    "ended-by-user",
    "password-changed",
    "password-reset",
    "blocked",
    "ended-by-administrator",
    "erased",
]


class UserRegistered(Struct, frozen=True, array_like=True, gc=False, tag="user-registered"):
    user_id: str
    login: str
    role: Role
    at_ms: int


class PasswordRehashed(Struct, frozen=True, array_like=True, gc=False, tag="password-rehashed"):
    user_id: str
    at_ms: int


class SessionOpened(Struct, frozen=True, array_like=True, gc=False, tag="session-opened"):
    session: Session
    at_ms: int


class SessionRotated(Struct, frozen=True, array_like=True, gc=False, tag="session-rotated"):
    session: Session
    at_ms: int


class SessionEnded(Struct, frozen=True, array_like=True, gc=False, tag="session-ended"):
    session_id: str
    user_id: str
    reason: SessionEnd
    at_ms: int


class SeatBooked(Struct, frozen=True, array_like=True, gc=False, tag="seat-booked"):
    booking: Booking
    at_ms: int


class BookingCancelled(Struct, frozen=True, array_like=True, gc=False, tag="booking-cancelled"):
    booking: Booking
    by_user_id: str
    at_ms: int
    reason: str = ""


class BookingAffected(Struct, frozen=True, array_like=True, gc=False, tag="booking-affected"):
    booking: Booking
    reason: str
    at_ms: int


class BookingMoved(Struct, frozen=True, array_like=True, gc=False, tag="booking-moved"):
    booking: Booking
    before: Booking
    by_user_id: str
    at_ms: int


class BookingCheckedIn(Struct, frozen=True, array_like=True, gc=False, tag="booking-checked-in"):
    booking: Booking
    by_user_id: str
    at_ms: int


class BookingReleased(Struct, frozen=True, array_like=True, gc=False, tag="booking-released"):
    booking: Booking
    at_ms: int


class CheckInSet(Struct, frozen=True, array_like=True, gc=False, tag="check-in-set"):
    rule: CheckInRule
    by_user_id: str
    at_ms: int


class WaitingBegun(Struct, frozen=True, array_like=True, gc=False, tag="waiting-begun"):
    waiter: Waiter
    at_ms: int


class WaiterPromoted(Struct, frozen=True, array_like=True, gc=False, tag="waiter-promoted"):
    waiter: Waiter
    booking: Booking
    at_ms: int


class WaitingEnded(Struct, frozen=True, array_like=True, gc=False, tag="waiting-ended"):
    waiter: Waiter
    reason: Literal["left", "expired"]
    at_ms: int


class SpaceCreated(Struct, frozen=True, array_like=True, gc=False, tag="space-created"):
    space: Space
    at_ms: int


class SpaceRevised(Struct, frozen=True, array_like=True, gc=False, tag="space-revised"):
    space: Space
    rules: SpaceRules
    by_user_id: str
    at_ms: int


class SeatRevised(Struct, frozen=True, array_like=True, gc=False, tag="seat-revised"):
    details: SeatDetails
    revision: str
    by_user_id: str
    at_ms: int


class ClusterBorn(Struct, frozen=True, array_like=True, gc=False, tag="cluster-born"):
    admin_id: str
    at_ms: int


Event = (
    UserRegistered
    | PasswordRehashed
    | SessionOpened
    | SessionRotated
    | SessionEnded
    | SeatBooked
    | BookingCancelled
    | BookingMoved
    | BookingCheckedIn
    | BookingReleased
    | CheckInSet
    | WaitingBegun
    | WaiterPromoted
    | WaitingEnded
    | BookingAffected
    | SpaceCreated
    | SpaceRevised
    | SeatRevised
    | ClusterBorn
    | PeopleEvent
    | CalendarOpened
    | CalendarClosed
    | OutboxEvent
)
