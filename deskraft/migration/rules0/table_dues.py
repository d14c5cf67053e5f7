from __future__ import annotations

from heapq import heapify, heappop, heappush

from deskraft.migration.rules0.names import space_days
from deskraft.migration.rules0.notices import Notifications, Reminder
from deskraft.migration.rules0.records import CELL_MS, Booking, CheckInRule, Expected
from deskraft.migration.rules0.table_base import TableBase
from deskraft.migration.rules0.waiters import Waiter

WAITER_DUE, BOOKING_DUE, REMINDER_DUE = ("w:", "b:", "r:")
STALE_DUES_KEPT = 1000


class DueTables(TableBase):
    def __init__(self) -> None:
        super().__init__()
        self.waiters: dict[str, Waiter] = {}
        self.check_in_rules: dict[str, CheckInRule] = {}
        self.expected: dict[str, Expected] = {}
        self.notifications: dict[str, Notifications] = {}
        self.reminders: dict[str, Reminder] = {}
        self.waiters_by_user: dict[str, dict[str, None]] = {}
        self.waiting_by_day: dict[str, dict[str, None]] = {}
        self.dues: list[tuple[int, str]] = []

    def put_check_in_rule(self, rule: CheckInRule) -> None:
        self.check_in_rules[rule.space_id] = rule

    def expect(self, booking: Booking) -> None:
        rule = self.check_in_rules.get(booking.space_id)
        if rule is not None and rule.grace_minutes:
            due_ms = booking.start_cell * CELL_MS + rule.grace_minutes * 60000
            if due_ms < booking.end_cell * CELL_MS:
                self.put_expected(Expected(booking.id, due_ms))

    def put_expected(self, expected: Expected) -> None:
        self.expected[expected.booking_id] = expected
        self._note_due(expected.due_ms, BOOKING_DUE + expected.booking_id)

    def drop_expected(self, booking_id: str) -> None:
        self.expected.pop(booking_id, None)

    def put_notifications(self, settings: Notifications) -> None:
        self.notifications.pop(settings.user_id, None)
        self.notifications[settings.user_id] = settings

    def drop_notifications(self, user_id: str) -> None:
        self.notifications.pop(user_id, None)

    def remind(self, booking: Booking, now_ms: int) -> None:
        self.reminders.pop(booking.id, None)
        settings = self.notifications.get(booking.user_id)
        if settings is not None and settings.remind_minutes:
            due_ms = booking.start_cell * CELL_MS - settings.remind_minutes * 60000
            if due_ms > now_ms:
                self.put_reminder(Reminder(booking.id, due_ms))

    def put_reminder(self, reminder: Reminder) -> None:
        self.reminders[reminder.booking_id] = reminder
        self._note_due(reminder.due_ms, REMINDER_DUE + reminder.booking_id)

    def drop_reminder(self, booking_id: str) -> None:
        self.reminders.pop(booking_id, None)

    def put_waiter(self, waiter: Waiter) -> None:
        before = self.waiters.get(waiter.id)
        if before is not None:
            self._leave_line(before)
        self.waiters[waiter.id] = waiter
        self.waiters_by_user.setdefault(waiter.user_id, {})[waiter.id] = None
        if waiter.status == "waiting":
            for name in space_days(waiter.want.space_id, waiter.want.start_cell, waiter.end_cell):
                self.waiting_by_day.setdefault(name, {})[waiter.id] = None
        if before is None or before.begins_ms != waiter.begins_ms:
            self._note_due(waiter.begins_ms, WAITER_DUE + waiter.id)

    def drop_waiter(self, waiter: Waiter) -> None:
        self._leave_line(waiter)
        del self.waiters[waiter.id]
        mine = self.waiters_by_user[waiter.user_id]
        del mine[waiter.id]
        if not mine:
            del self.waiters_by_user[waiter.user_id]

    def _leave_line(self, waiter: Waiter) -> None:
        if waiter.status == "waiting":
            for name in space_days(waiter.want.space_id, waiter.want.start_cell, waiter.end_cell):
                others = self.waiting_by_day[name]
                del others[waiter.id]
                if not others:
                    del self.waiting_by_day[name]

    def waiting_around(self, space_id: str, start_cell: int, end_cell: int) -> list[Waiter]:
        if not self.waiting_by_day:
            return []
        found: dict[str, None] = {}
        for name in space_days(space_id, start_cell, end_cell):
            found.update(self.waiting_by_day.get(name, {}))
        return [self.waiters[each] for each in found]

    def _note_due(self, at_ms: int, subject: str) -> None:
        living = len(self.waiters) + len(self.expected) + len(self.reminders)
        if len(self.dues) > 2 * living + STALE_DUES_KEPT:
            self.dues = [(waiter.begins_ms, WAITER_DUE + waiter.id) for waiter in self.waiters.values()]
            self.dues += [(each.due_ms, BOOKING_DUE + each.booking_id) for each in self.expected.values()]
            self.dues += [(each.due_ms, REMINDER_DUE + each.booking_id) for each in self.reminders.values()]
            heapify(self.dues)
        heappush(self.dues, (at_ms, subject))

    def next_due(self, now_ms: int) -> str | None:
        while self.dues:
            at_ms, subject = self.dues[0]
            if self._due_of(subject) == at_ms:
                return subject if at_ms <= now_ms else None
            heappop(self.dues)
        return None

    def _due_of(self, subject: str) -> int:
        subject_id = subject[len(WAITER_DUE) :]
        if subject.startswith(WAITER_DUE):
            waiter = self.waiters.get(subject_id)
            return -1 if waiter is None else waiter.begins_ms
        of_booking: dict[str, Expected] | dict[str, Reminder] = (
            self.reminders if subject.startswith(REMINDER_DUE) else self.expected
        )
        due = of_booking.get(subject_id)
        return -1 if due is None else due.due_ms
