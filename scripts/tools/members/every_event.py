"""A sample event of every type, for tests and for the examples in the generated reference."""

from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.accounts.choices.model import ChoicesChanged, VisibilityNarrowed
from deskraft.statemachine.accounts.deletion.model import AccountLapsing
from deskraft.statemachine.accounts.departures.model import LastDaySet, LeaversBlocked
from deskraft.statemachine.accounts.factors.model import CodesThrottled, FactorChecked, FactorsChanged
from deskraft.statemachine.accounts.groups.model import Group, GroupRemoved, GroupsChanged, GroupSet
from deskraft.statemachine.accounts.login_throttle.model import LogInsFailed
from deskraft.statemachine.accounts.password_recovery.model import AddressReplaced, ResetAsked
from deskraft.statemachine.accounts.registration.model import Invited, UserRegistered
from deskraft.statemachine.accounts.security_log.model import SecurityNoted
from deskraft.statemachine.accounts.service_accounts.model import MakerLeft
from deskraft.statemachine.accounts.sessions.model import (
    PasswordRehashed,
    Session,
    SessionEnded,
    SessionOpened,
    SessionRotated,
)
from deskraft.statemachine.accounts.tokens.model import TokenActed, TokenMade, TokenRevoked
from deskraft.statemachine.accounts.user_limits.model import LimitsChanged
from deskraft.statemachine.accounts.users.model import (
    AccountErased,
    BookingsErased,
    PasswordChanged,
    PasswordReset,
    RoleChanged,
    StaffChanged,
    UserBlocked,
    UserUnblocked,
)
from deskraft.statemachine.booking.approval.model import BookingApproved, BookingDeclined, BookingRequested
from deskraft.statemachine.booking.assignments.model import (
    NO_END,
    Assignment,
    AssignmentAffected,
    AssignmentChanged,
)
from deskraft.statemachine.booking.bookings.model import (
    Booking,
    BookingAffected,
    BookingCancelled,
    BookSeat,
    DayGrid,
    SeatBooked,
)
from deskraft.statemachine.booking.checkin.model import (
    BookingCheckedIn,
    BookingReleased,
    CheckInRule,
    CheckInSet,
)
from deskraft.statemachine.booking.front_desk.model import BookingNoted
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.passes.model import PassesChanged
from deskraft.statemachine.booking.rooms.model import (
    AttendeeAffected,
    AttendeeDeclined,
    AttendeeNotified,
    AttendeeReminded,
    InvitationDue,
)
from deskraft.statemachine.booking.series.model import SeriesEnding
from deskraft.statemachine.booking.waitlist.model import (
    WaiterPromoted,
    WaitingBegun,
    WaitingEnded,
    WaitlistEntry,
)
from deskraft.statemachine.cluster.bootstrap.model import ClusterBorn
from deskraft.statemachine.delivery.calendars.model import CalendarClosed, CalendarOpened
from deskraft.statemachine.delivery.mail_texts.model import MailTextSet
from deskraft.statemachine.delivery.notifications.model import (
    AddressConfirmed,
    ApplicantsWaiting,
    BookingReminded,
    ColleagueBooked,
    EmailsPaused,
    NotificationsSet,
    ReportDue,
    RequestsWaiting,
)
from deskraft.statemachine.delivery.sinks.model import SinkChanged
from deskraft.statemachine.imports.model import AdministratorDemoted, RowsHeld
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.spaces.inventory.model import SeatDeleted, SpaceDeleted
from deskraft.statemachine.spaces.kiosks.model import KioskAdded, KioskRemoved
from deskraft.statemachine.spaces.pictures.model import PictureChanged
from deskraft.statemachine.spaces.spaces.model import (
    Policy,
    Seat,
    SeatDetails,
    SeatRevised,
    Space,
    SpaceCreated,
    SpaceRevised,
    SpaceRules,
)
from deskraft.statemachine.spaces.time_zones.model import BookingShifted

AT_MS = 1_800_000_000_005  # 2027-01-15 08:00:00.005 UTC
START_CELL = 6_000_000  # 2027-01-15 08:00 UTC, as a five-minute cell index.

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
_ASSIGNMENT = Assignment("f1", "hq", "A1", "ann", 739_951, NO_END, 0b11111, START_CELL, "7.2")

EVERY_EVENT: tuple[Event, ...] = (
    SeatBooked(_BOOKING, AT_MS),
    BookingMoved(_BOOKING, _BEFORE, "ann", AT_MS),
    BookingCancelled(_CANCELLED, "root", AT_MS, "a burst pipe"),
    BookingAffected(_BOOKING, "closed", AT_MS),
    BookingShifted(_BOOKING, "bob", 540, AT_MS),
    BookingCheckedIn(_BOOKING, "ann", AT_MS),
    BookingNoted(_BOOKING, "ann", AT_MS),
    BookingReleased(_RELEASED, AT_MS),
    BookingRequested(_REQUESTED, AT_MS),
    BookingApproved(_BOOKING, "root", AT_MS),
    BookingDeclined(_DECLINED, "root", AT_MS, "a workshop"),
    BookingsErased(("b1",), AT_MS),
    WaitingBegun(_WAITER, AT_MS),
    WaiterPromoted(_WAITER, _BOOKING, AT_MS),
    WaitingEnded(_WAITER, "expired", AT_MS),
    AssignmentAffected(_ASSIGNMENT, (739_964, 739_968), None, "Repairs", AT_MS),
    AssignmentChanged("released", _ASSIGNMENT, "ann", AT_MS, ((739_964, 739_968),)),
    SpaceCreated(_SPACE, AT_MS),
    SpaceRevised(_SPACE, SpaceRules("hq", policy=Policy(horizon_days=30)), "root", AT_MS),
    CheckInSet(CheckInRule("hq", 15, "7.2"), "root", AT_MS),
    SeatRevised(SeatDetails("hq", "A2", "By the window", "quiet"), "7.2", "root", AT_MS),
    SeatDeleted("hq", "A2", "quiet", "7.2", "root", AT_MS),
    SpaceDeleted("hq", "root", AT_MS),
    UserRegistered("ann", "Ann Example", "user", AT_MS),
    PasswordRehashed("ann", AT_MS),
    PasswordChanged("ann", AT_MS),
    PasswordReset("ann", "root", AT_MS),
    UserBlocked("ann", "root", AT_MS),
    UserUnblocked("ann", "root", AT_MS),
    RoleChanged("ann", "admin", "root", AT_MS),
    StaffChanged("ann", ("hq",), "root", AT_MS),
    GroupsChanged("ann", ("founders",), "root", AT_MS),
    GroupSet(Group("founders", "Founders", "7.2"), "root", AT_MS),
    GroupRemoved("founders", "root", AT_MS),
    PassesChanged("", "founders", "day", "granted", 10, 10, "root", AT_MS),
    Invited("i1", "root", AT_MS),
    LimitsChanged("ann", "root", AT_MS),
    ChoicesChanged("ann", AT_MS),
    VisibilityNarrowed("ann", AT_MS),
    AccountLapsing("ann", AT_MS),
    AccountErased("ann", AT_MS),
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
    SessionOpened(_SESSION, AT_MS),
    SessionRotated(_SESSION, AT_MS),
    SessionEnded("a-session", "ann", "logged-out", AT_MS),
    ClusterBorn("root", AT_MS),
    LogInsFailed(2, AT_MS),
    ActNoted("backup", AT_MS),
    SecurityNoted("log-in-failed", AT_MS),
    BookingReminded(_BOOKING, AT_MS),
    SeriesEnding(_BOOKING, "series", AT_MS),
    NotificationsSet("ann", True, AT_MS),
    AddressConfirmed("ann", AT_MS),
    EmailsPaused("ann", "list", AT_MS),
    ColleagueBooked(_BOOKING, "bob", 2, AT_MS),
    AttendeeNotified(_BOOKING, "bob", 1, "invited", AT_MS),
    InvitationDue(_BOOKING, "bob", 1, "invited", AT_MS),
    AttendeeReminded(_BOOKING, "bob", AT_MS),
    AttendeeAffected(_BOOKING, "bob", 1, "closed", AT_MS),
    AttendeeDeclined(_BOOKING, "bob", 1, AT_MS),
    RequestsWaiting("hq", "bob", 3, AT_MS),
    ApplicantsWaiting("bob", 2, AT_MS),
    MakerLeft("bob", "ann", 1, 1, ("sync: HR",), ("backups: Nightly",), AT_MS),
    RowsHeld("bob", 2, AT_MS),
    AdministratorDemoted("bob", "ann", AT_MS),
    LastDaySet("ann", 739_981, "root", AT_MS),
    LeaversBlocked("bob", 2, AT_MS),
    MailTextSet("hq", "en", "confirmed", "root", AT_MS),
    ReportDue("ann", 12 * 2026 + 11, AT_MS),
    SinkChanged("hook", "created", "root", AT_MS),
)
