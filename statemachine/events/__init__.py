"""Events, named in the past tense: the source of live streams, the outbox and the audit log.

Every change of the state that a command makes is exactly one event, and the place of the event in its entry
is the `position` of the change, so `index.position` names both. What time alone does (a session or a key that
expires) is no event: its moment was known when it was given.
"""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.events.accounts import PeopleEvent
from deskraft.statemachine.events.delivery import OutboxEvent
from deskraft.statemachine.records import Booking, CheckInRule, Record, Role, Session, Space
from deskraft.statemachine.records.access_tokens import TokenActed, TokenMade, TokenRevoked
from deskraft.statemachine.records.bursts import ColleagueBooked, RequestsWaiting
from deskraft.statemachine.records.calendar_feed import CalendarClosed, CalendarOpened
from deskraft.statemachine.records.factors import FactorEvent
from deskraft.statemachine.records.kiosks import KioskAdded, KioskRemoved
from deskraft.statemachine.records.mail_texts import MailTextSet
from deskraft.statemachine.records.password_recovery import AddressReplaced, ResetAsked
from deskraft.statemachine.records.pictures import PictureChanged
from deskraft.statemachine.records.registration import AccountLapsing
from deskraft.statemachine.records.security_log import SecurityNoted
from deskraft.statemachine.records.spaces import SeatDetails, SpaceRules
from deskraft.statemachine.records.waitlist import WaitlistEntry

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
    "ended-by-provider",
    "factors-changed",
    "erased",
]


class UserRegistered(Record, frozen=True, tag="user-registered"):
    """A person can log in from now on. The password's hash stays in the record; events travel further than it
    may.
    """

    user_id: str
    login: str
    role: Role
    at_ms: int


class PasswordRehashed(Record, frozen=True, tag="password-rehashed"):
    """The same password, hashed with newer parameters at log-in."""

    user_id: str
    at_ms: int


class SessionOpened(Record, frozen=True, tag="session-opened"):
    """A log-in."""

    session: Session
    at_ms: int


class SessionRotated(Record, frozen=True, tag="session-rotated"):
    """A refresh token was exchanged; the older generations are no longer good."""

    session: Session
    at_ms: int


class SessionEnded(Record, frozen=True, tag="session-ended"):
    """A session ended before its time."""

    session_id: str
    user_id: str
    reason: SessionEnd
    at_ms: int


class SeatBooked(Record, frozen=True, tag="seat-booked"):
    """A seat was taken. `by_user_id` is empty when the booking's user did it."""

    booking: Booking
    at_ms: int
    by_user_id: str = ""


class BookingCancelled(Record, frozen=True, tag="booking-cancelled"):
    """A seat was given back. `by_user_id` differs from the booking's user when an administrator did it, and `reason` is
    what they gave for it.
    """

    booking: Booking
    by_user_id: str
    at_ms: int
    reason: str = ""


class BookingAffected(Record, frozen=True, tag="booking-affected"):
    """The space or seat of a booking has changed under it: it is closed then, out of service or retired. The booking is
    kept as it is; its user should know.
    """

    booking: Booking
    reason: str
    at_ms: int


class BookingMoved(Record, frozen=True, tag="booking-moved"):
    """A booking has another place. `before` is the record that it replaces."""

    booking: Booking
    before: Booking
    by_user_id: str
    at_ms: int


class BookingCheckedIn(Record, frozen=True, tag="booking-checked-in"):
    """The booking's holder checked in."""

    booking: Booking
    by_user_id: str
    at_ms: int


class BookingNoted(Record, frozen=True, tag="booking-noted"):
    """The text on a booking changed. It is stored only in the state."""

    booking: Booking
    by_user_id: str
    at_ms: int


class BookingReleased(Record, frozen=True, tag="booking-released"):
    """Nobody came in time: the seat is free again."""

    booking: Booking
    at_ms: int


class BookingRequested(Record, frozen=True, tag="booking-requested"):
    """A seat is held for somebody until staff has approved it. `by_user_id` is empty when the booking's user asked for it."""

    booking: Booking
    at_ms: int
    by_user_id: str = ""


class BookingApproved(Record, frozen=True, tag="booking-approved"):
    """Staff has approved what was asked for."""

    booking: Booking
    by_user_id: str
    at_ms: int


class BookingDeclined(Record, frozen=True, tag="booking-declined"):
    """Staff has declined what was asked for, or, without `by_user_id`, has not answered in time: the seat is free again."""

    booking: Booking
    by_user_id: str
    at_ms: int
    reason: str = ""


class CheckInSet(Record, frozen=True, tag="check-in-set"):
    """Those who book in a space from now on have to check in, or have not."""

    rule: CheckInRule
    by_user_id: str
    at_ms: int


class WaitingBegun(Record, frozen=True, tag="waiting-begun"):
    """A user joined a waitlist."""

    waiter: WaitlistEntry
    at_ms: int


class WaiterPromoted(Record, frozen=True, tag="waiter-promoted"):
    """Somebody got the place that they waited for; the booking has its own event before this one."""

    waiter: WaitlistEntry
    booking: Booking
    at_ms: int


class WaitingEnded(Record, frozen=True, tag="waiting-ended"):
    """Somebody left the line, booked what they waited for, or its time has begun."""

    waiter: WaitlistEntry
    reason: Literal["left", "expired", "booked"]
    at_ms: int


class SpaceCreated(Record, frozen=True, tag="space-created"):
    """A coworking can be booked."""

    space: Space
    at_ms: int


class SpaceRevised(Record, frozen=True, tag="space-revised"):
    """An administrator changed a space: its name, zone, slot length, hours, exceptions or policy; or retired it."""

    space: Space
    rules: SpaceRules
    by_user_id: str
    at_ms: int


class SeatRevised(Record, frozen=True, tag="seat-revised"):
    """An administrator added a seat, or changed or retired one. `revision` is the new one of its space."""

    details: SeatDetails
    revision: str
    by_user_id: str
    at_ms: int


class ClusterBorn(Record, frozen=True, tag="cluster-born"):
    """The first administrator and the first spaces exist; everything else is allowed from now on."""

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
    | BookingNoted
    | BookingReleased
    | BookingRequested
    | BookingApproved
    | BookingDeclined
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
    | ResetAsked
    | AddressReplaced
    | FactorEvent
    | TokenMade
    | TokenRevoked
    | TokenActed
    | CalendarOpened
    | CalendarClosed
    | KioskAdded
    | KioskRemoved
    | SecurityNoted
    | AccountLapsing
    | MailTextSet
    | ColleagueBooked
    | RequestsWaiting
    | PictureChanged
    | OutboxEvent
)
