from __future__ import annotations

import msgspec
from msgspec import Struct

from deskraft.migration.rules0.audit import AuditRecord
from deskraft.migration.rules0.feed import FeedRow
from deskraft.migration.rules0.feeds import CalendarFeed
from deskraft.migration.rules0.notices import Notifications, Reminder
from deskraft.migration.rules0.outcomes import Remembered
from deskraft.migration.rules0.premises import SeatDetails, SpaceRules
from deskraft.migration.rules0.records import (
    Booking,
    CheckInRule,
    Expected,
    Failures,
    Series,
    Session,
    Space,
    Standing,
    Step,
    User,
)
from deskraft.migration.rules0.sinks import DeadLetter, Held, Sink
from deskraft.migration.rules0.waiters import Waiter

FORMAT = "deskraft.state"
VERSION = 4
OLD_VERSIONS = (1, 2, 3)


class Header(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=0):
    format: str
    version: int
    index: int
    digest: bytes
    born: bool
    now_ms: int
    counts: tuple[int, ...]


class SpaceRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=1):
    first: int
    rows: list[Space]


class UserRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=2):
    first: int
    rows: list[User]


class SessionRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=3):
    first: int
    rows: list[Session]


class BookingRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=4):
    first: int
    rows: list[Booking]


class OutcomeRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=5):
    first: int
    rows: list[Remembered]


class SpaceRulesRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=7):
    first: int
    rows: list[SpaceRules]


class SeatDetailsRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=8):
    first: int
    rows: list[SeatDetails]


class StepRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=30):
    first: int
    rows: list[Step]


class SeriesRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=31):
    first: int
    rows: list[Series]


class AuditRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=20):
    first: int
    rows: list[AuditRecord]


class StandingRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=21):
    first: int
    rows: list[Standing]


class FailureRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=22):
    first: int
    rows: list[Failures]


class WaiterRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=32):
    first: int
    rows: list[Waiter]


class CheckInRuleRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=33):
    first: int
    rows: list[CheckInRule]


class ExpectedRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=34):
    first: int
    rows: list[Expected]


class CalendarRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=50):
    first: int
    rows: list[CalendarFeed]


class FeedRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=60):
    first: int
    rows: list[FeedRow]


class SinkRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=61):
    first: int
    rows: list[Sink]


class HeldRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=62):
    first: int
    rows: list[Held]


class DeadLetterRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=63):
    first: int
    rows: list[DeadLetter]


class NotificationsRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=64):
    first: int
    rows: list[Notifications]


class ReminderRows(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, tag=65):
    first: int
    rows: list[Reminder]


class Trailer(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=6):
    frames: int
    checksum: bytes


Rows = (
    SpaceRows
    | SpaceRulesRows
    | SeatDetailsRows
    | UserRows
    | SessionRows
    | BookingRows
    | OutcomeRows
    | StepRows
    | SeriesRows
    | AuditRows
    | StandingRows
    | FailureRows
    | WaiterRows
    | CheckInRuleRows
    | ExpectedRows
    | CalendarRows
    | FeedRows
    | SinkRows
    | HeldRows
    | DeadLetterRows
    | NotificationsRows
    | ReminderRows
)
TABLES: dict[str, type[Rows]] = {
    "spaces": SpaceRows,
    "space_rules": SpaceRulesRows,
    "seat_details": SeatDetailsRows,
    "users": UserRows,
    "sessions": SessionRows,
    "bookings": BookingRows,
    "outcomes": OutcomeRows,
    "steps": StepRows,
    "series": SeriesRows,
    "audit": AuditRows,
    "standings": StandingRows,
    "failures": FailureRows,
    "waiters": WaiterRows,
    "check_in_rules": CheckInRuleRows,
    "expected": ExpectedRows,
    "calendars": CalendarRows,
    "feed": FeedRows,
    "sinks": SinkRows,
    "held": HeldRows,
    "dead_letters": DeadLetterRows,
    "notifications": NotificationsRows,
    "reminders": ReminderRows,
}
_FIVE_TABLES = ("spaces", "users", "sessions", "bookings", "outcomes")
OLD_TABLES: dict[int, tuple[str, ...]] = {
    1: _FIVE_TABLES,
    2: _FIVE_TABLES,
    3: tuple(TABLES)[: tuple(TABLES).index("feed")],
}
ROW_TYPES: tuple[type[Rows], ...] = tuple(TABLES.values())
encoder = msgspec.msgpack.Encoder()
decoder = msgspec.msgpack.Decoder(Header | Rows | Trailer)
