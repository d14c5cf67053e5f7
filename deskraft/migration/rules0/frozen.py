from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import TYPE_CHECKING, Any

from deskraft.migration.rules0.feeds import CalendarFeed
from deskraft.migration.rules0.notices import Notifications, Reminder
from deskraft.migration.rules0.outcomes import Remembered
from deskraft.migration.rules0.pages import RUN_ITEMS
from deskraft.migration.rules0.premises import SeatDetails, SpaceRules
from deskraft.migration.rules0.records import (
    Booking,
    CheckInRule,
    Expected,
    Failures,
    Session,
    Space,
    Standing,
    User,
)
from deskraft.migration.rules0.sinks import DeadLetter, Held, Sink
from deskraft.migration.rules0.waiters import Waiter

if TYPE_CHECKING:
    from deskraft.migration.rules0.tables import Tables
USERS_EXAMINED = 1024
Runs = Iterator[list[Any]]


class FrozenTables:
    __slots__ = (
        "__weakref__",
        "_audit",
        "_booking_ids",
        "_bookings",
        "_calendars",
        "_check_in_rules",
        "_client_keys",
        "_dead_letters",
        "_expected",
        "_failures",
        "_feed",
        "_held",
        "_node_keys",
        "_notifications",
        "_reminders",
        "_seat_details",
        "_series",
        "_sessions",
        "_sessions_by_user",
        "_sinks",
        "_space_rules",
        "_spaces",
        "_standings",
        "_steps",
        "_user_ids",
        "_users",
        "_waiters",
        "bookings_before",
        "counts",
        "sessions_before",
        "users_before",
    )

    def __init__(self, tables: Tables) -> None:
        self.users_before: dict[str, User] = {}
        self.bookings_before: dict[str, Booking] = {}
        self.sessions_before: dict[str, list[Session]] = {}
        self._spaces: list[Space] = list(tables.spaces.values())
        self._space_rules: list[SpaceRules] = list(tables.space_rules.values())
        self._seat_details: list[SeatDetails] = list(tables.seat_details.values())
        self._users = tables.users
        self._user_ids = tables.user_ids.view()
        self._sessions = tables.sessions
        self._sessions_by_user = tables.sessions_by_user
        self._bookings = tables.bookings
        self._booking_ids = tables.booking_ids.view()
        self._node_keys = tables.node_keys.view()
        self._client_keys = tables.client_keys.view()
        self._steps = tables.steps.view()
        self._check_in_rules: list[CheckInRule] = list(tables.check_in_rules.values())
        self._expected: list[Expected] = list(tables.expected.values())
        self._waiters: list[Waiter] = list(tables.waiters.values())
        self._series = tables.series_list.view()
        self._audit = tables.audit.view()
        self._standings: list[Standing] = list(tables.standings.values())
        self._failures: list[Failures] = list(tables.failures.values())
        self._calendars: list[CalendarFeed] = list(tables.calendars.values())
        self._feed = tables.feed.view()
        self._sinks: list[Sink] = list(tables.sinks.values())
        self._held: list[Held] = [held for of_sink in tables.held.values() for held in of_sink.values()]
        self._dead_letters: list[DeadLetter] = [
            letter for of_sink in tables.dead_letters.values() for letter in of_sink.values()
        ]
        self._notifications: list[Notifications] = list(tables.notifications.values())
        self._reminders: list[Reminder] = list(tables.reminders.values())
        self.counts: tuple[int, ...] = (
            len(self._spaces),
            len(self._space_rules),
            len(self._seat_details),
            len(self._user_ids),
            len(tables.sessions),
            len(self._booking_ids),
            len(self._node_keys) + len(self._client_keys),
            len(self._steps),
            len(self._series),
            len(self._audit),
            len(self._standings),
            len(self._failures),
            len(self._waiters),
            len(self._check_in_rules),
            len(self._expected),
            len(self._calendars),
            len(self._feed),
            len(self._sinks),
            len(self._held),
            len(self._dead_letters),
            len(self._notifications),
            len(self._reminders),
        )

    def tables(self) -> tuple[Runs, ...]:
        return (
            ([space] for space in self._spaces),
            ([rules] for rules in self._space_rules),
            _runs_of(self._seat_details),
            self._walk_users(),
            self._walk_sessions(),
            self._walk_bookings(),
            self._walk_outcomes(),
            self._steps.runs(),
            self._series.runs(),
            self._audit.runs(),
            _runs_of(self._standings),
            _runs_of(self._failures),
            _runs_of(self._waiters),
            _runs_of(self._check_in_rules),
            _runs_of(self._expected),
            _runs_of(self._calendars),
            self._feed.runs(),
            _runs_of(self._sinks),
            _runs_of(self._held),
            _runs_of(self._dead_letters),
            _runs_of(self._notifications),
            _runs_of(self._reminders),
        )

    def _walk_users(self) -> Iterator[list[User]]:
        before, now = (self.users_before, self._users)
        for ids in self._user_ids.runs():
            yield [before[user_id] if user_id in before else now[user_id] for user_id in ids]

    def _walk_bookings(self) -> Iterator[list[Booking]]:
        before, now = (self.bookings_before, self._bookings)
        for ids in self._booking_ids.runs():
            yield [before[booking_id] if booking_id in before else now[booking_id] for booking_id in ids]

    def _walk_sessions(self) -> Iterator[list[Session]]:
        found: list[Session] = []
        examined = 0
        for ids in self._user_ids.runs():
            for user_id in ids:
                if user_id in self.sessions_before:
                    found += self.sessions_before[user_id]
                else:
                    open_ids = self._sessions_by_user.get(user_id, ())
                    found += [self._sessions[session_id] for session_id in open_ids]
                if len(found) >= RUN_ITEMS:
                    yield found
                    found = []
                    examined = 0
            examined += len(ids)
            if examined >= USERS_EXAMINED:
                yield found
                found = []
                examined = 0
        if found:
            yield found

    def _walk_outcomes(self) -> Iterator[list[Remembered]]:
        yield from self._node_keys.runs()
        yield from self._client_keys.runs()


def _runs_of(rows: list[Any]) -> Runs:
    left = iter(rows)
    while run := list(islice(left, RUN_ITEMS)):
        yield run
