"""One event of every kind, with something of everything in it: for tests and for the samples of the generated reference."""

from __future__ import annotations

from deskraft.statemachine import events
from deskraft.statemachine.commands import BookSeat, DayGrid
from deskraft.statemachine.events import Event
from deskraft.statemachine.events import accounts as events_accounts
from deskraft.statemachine.events import delivery as events_delivery
from deskraft.statemachine.records import Booking, CheckInRule, Group, Seat, Session, Space
from deskraft.statemachine.records.access_tokens import TokenActed, TokenMade, TokenRevoked
from deskraft.statemachine.records.bursts import ColleagueBooked, RequestsWaiting
from deskraft.statemachine.records.calendar_feed import CalendarClosed, CalendarOpened
from deskraft.statemachine.records.factors import CodesThrottled, FactorChecked, FactorsChanged
from deskraft.statemachine.records.kiosks import KioskAdded, KioskRemoved
from deskraft.statemachine.records.mail_texts import MailTextSet
from deskraft.statemachine.records.password_recovery import AddressReplaced, ResetAsked
from deskraft.statemachine.records.pictures import PictureChanged
from deskraft.statemachine.records.registration import AccountLapsing
from deskraft.statemachine.records.security_log import SecurityNoted
from deskraft.statemachine.records.spaces import Policy, SeatDetails, SpaceRules
from deskraft.statemachine.records.waitlist import WaitlistEntry

AT_MS = 1_800_000_000_005  # 2027-01-15 08:00:00.005 UTC
START_CELL = 6_000_000  # the same hour

_SESSION = Session("a-session", "ann", 1, AT_MS, AT_MS, AT_MS + 2_592_000_000, "7.2")
_BOOKING = Booking("b1", "hq", "A1", "ann", START_CELL + 24, START_CELL + 36, "confirmed", AT_MS, 0, "7.2")
_CANCELLED = Booking(
    "b1", "hq", "A1", "ann", START_CELL + 24, START_CELL + 36, "cancelled", AT_MS, AT_MS, "7.2"
)
_RELEASED = Booking(
    "b1", "hq", "A1", "ann", START_CELL + 24, START_CELL + 36, "released", AT_MS, AT_MS, "7.2"
)
_REQUESTED = Booking("b1", "hq", "A1", "ann", START_CELL + 24, START_CELL + 36, "requested", AT_MS, 0, "7.2")
_DECLINED = Booking(
    "b1", "hq", "A1", "ann", START_CELL + 24, START_CELL + 36, "declined", AT_MS, AT_MS, "7.2"
)
_BEFORE = Booking("b1", "hq", "A2", "ann", START_CELL + 12, START_CELL + 24, "confirmed", AT_MS, 0, "6.0")
_SEATS = (Seat("A1", "A1"), Seat("A2", "By the window"))
_SPACE = Space("hq", "HQ", "Europe/Moscow", 480, 1320, 60, _SEATS, "7.2")
_WANT = BookSeat("b1", "hq", "A1", START_CELL + 24, 1, DayGrid("1.1", 12, ((START_CELL, 14),)))
_WAITER = WaitlistEntry("w1", "ann", _WANT, "waiting", AT_MS, 7, 2, "7.2")

EVERY_EVENT: tuple[Event, ...] = (
    events.SeatBooked(_BOOKING, AT_MS),
    events.BookingMoved(_BOOKING, _BEFORE, "ann", AT_MS),
    events.BookingCancelled(_CANCELLED, "root", AT_MS, "a burst pipe"),
    events.BookingAffected(_BOOKING, "closed", AT_MS),
    events.BookingCheckedIn(_BOOKING, "ann", AT_MS),
    events.BookingNoted(_BOOKING, "ann", AT_MS),
    events.BookingReleased(_RELEASED, AT_MS),
    events.BookingRequested(_REQUESTED, AT_MS),
    events.BookingApproved(_BOOKING, "root", AT_MS),
    events.BookingDeclined(_DECLINED, "root", AT_MS, "a workshop"),
    events_accounts.BookingsErased(("b1",), AT_MS),
    events.WaitingBegun(_WAITER, AT_MS),
    events.WaiterPromoted(_WAITER, _BOOKING, AT_MS),
    events.WaitingEnded(_WAITER, "expired", AT_MS),
    events.SpaceCreated(_SPACE, AT_MS),
    events.SpaceRevised(_SPACE, SpaceRules("hq", policy=Policy(horizon_days=30)), "root", AT_MS),
    events.CheckInSet(CheckInRule("hq", 15, "7.2"), "root", AT_MS),
    events.SeatRevised(SeatDetails("hq", "A2", "By the window", "quiet"), "7.2", "root", AT_MS),
    events.UserRegistered("ann", "Ann Example", "user", AT_MS),
    events.PasswordRehashed("ann", AT_MS),
    events_accounts.PasswordChanged("ann", AT_MS),
    events_accounts.PasswordReset("ann", "root", AT_MS),
    events_accounts.UserBlocked("ann", "root", AT_MS),
    events_accounts.UserUnblocked("ann", "root", AT_MS),
    events_accounts.RoleChanged("ann", "admin", "root", AT_MS),
    events_accounts.StaffChanged("ann", ("hq",), "root", AT_MS),
    events_accounts.GroupsChanged("ann", ("founders",), "root", AT_MS),
    events_accounts.GroupSet(Group("founders", "Founders", "7.2"), "root", AT_MS),
    events_accounts.GroupRemoved("founders", "root", AT_MS),
    events_accounts.Invited("i1", "root", AT_MS),
    events_accounts.LimitsChanged("ann", "root", AT_MS),
    events_accounts.ChoicesChanged("ann", AT_MS),
    AccountLapsing("ann", AT_MS),
    events_accounts.AccountErased("ann", AT_MS),
    FactorsChanged("ann", "added", "ann", AT_MS),
    FactorChecked("ann", "totp", True, AT_MS),
    CodesThrottled("ann", AT_MS),
    ResetAsked("ann", AT_MS),
    AddressReplaced("ann", "ann@example.com", "en", AT_MS),
    TokenMade("ann", "t1", AT_MS),
    TokenRevoked("ann", "t1", AT_MS),
    TokenActed("ann", "t1", 7, 0, 1, AT_MS),
    CalendarOpened("ann", AT_MS),
    CalendarClosed("ann", AT_MS),
    KioskAdded("k1", "hq", "A1", "root", AT_MS),
    KioskRemoved("k1", "hq", "A1", "root", AT_MS),
    PictureChanged("hq", "2", "7.2", "root", AT_MS),
    events.SessionOpened(_SESSION, AT_MS),
    events.SessionRotated(_SESSION, AT_MS),
    events.SessionEnded("a-session", "ann", "logged-out", AT_MS),
    events.ClusterBorn("root", AT_MS),
    events_accounts.LogInsFailed(2, AT_MS),
    events_accounts.ActNoted("backup", AT_MS),
    SecurityNoted("log-in-failed", AT_MS),
    events_delivery.BookingReminded(_BOOKING, AT_MS),
    events_delivery.NotificationsSet("ann", True, AT_MS),
    events_delivery.AddressConfirmed("ann", AT_MS),
    ColleagueBooked(_BOOKING, "bob", 2, AT_MS),
    RequestsWaiting("hq", "bob", 3, AT_MS),
    MailTextSet("hq", "en", "confirmed", "root", AT_MS),
    events_delivery.ReportDue("ann", 12 * 2026 + 11, AT_MS),
    events_delivery.SinkChanged("hook", "created", "root", AT_MS),
)
