"""Notification settings, due reminders, pending bursts and confirmation code limits. No rules here."""

from __future__ import annotations

from collections import OrderedDict
from itertools import islice

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.delivery.address_consent.model import CodesAsked, Declined
from deskraft.statemachine.delivery.mail_texts.model import MailText, TextKey, TextKind
from deskraft.statemachine.delivery.notifications.model import (
    Burst,
    BurstKind,
    Language,
    Notifications,
    Reminder,
)
from deskraft.statemachine.limits import BURST_MS
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.scan_meter import ScanMeter
from deskraft.statemachine.store.timers import BURST_DUE, REMINDER_DUE, Timers


def burst_name(kind: BurstKind, of_id: str) -> str:
    """The key of a burst."""
    return f"{kind}:{of_id}"


REPORT_WORK = 2  # of noting one
REMINDER_WORK = 3  # of replacing one, with its timer


class NotificationStore:
    """The settings of users with their reminders, and the counts of codes that were mailed."""

    def __init__(self, timers: Timers, meter: ScanMeter) -> None:
        self._meter = meter
        self._timers = timers
        self.settings: dict[str, Notifications] = {}  # by user, in the order of their revisions
        self.reminders: dict[str, Reminder] = {}  # by booking
        self.codes_asked: OrderedDict[str, CodesAsked] = OrderedDict()  # by mailbox or network, oldest first
        self.texts: dict[TextKey, MailText] = {}  # in the order in which they were set
        self.declined: OrderedDict[str, Declined] = OrderedDict()  # by mailbox, oldest first
        self.bursts: dict[str, Burst] = {}  # by `burst_name`, in the order in which they began
        # Derived: who wants to hear of what waits for approval, in the order of `settings`.
        self.approvers: dict[str, None] = {}
        # Derived: the users with a confirmed or imported address, by that in lower case; no empty inner dicts.
        self.by_address: dict[str, dict[str, None]] = {}

    def put_settings(self, settings: Notifications) -> None:
        """Set what a user wants to hear."""
        self.drop_settings(settings.user_id)  # so that the order is that of the changes
        self.settings[settings.user_id] = settings
        if "requests" in settings.more:
            self.approvers[settings.user_id] = None
        if settings.address and (settings.confirmed or settings.imported):
            self.by_address.setdefault(settings.address.lower(), {})[settings.user_id] = None

    def imported_address(self, user_id: str) -> str:
        """The address that an administrator entered for a user, unless they have changed it; otherwise empty."""
        settings = self.settings.get(user_id)
        return settings.address if settings is not None and settings.imported else ""

    def due_reports(self, month: int, most: int | None) -> list[Notifications]:
        """The settings of up to `most` subscribers who have not had the report that is sent in this month."""
        self._meter.walk(len(self.settings))
        due = (settings for settings in self.settings.values() if 0 < settings.report_month < month)
        return list(islice(due, most))

    def note_report(self, user_id: str, month: int) -> None:
        """Record that a user was sent a report. That is not a settings change: their position in the order stays."""
        self._meter.charge(REPORT_WORK)
        self.settings[user_id] = replace(self.settings[user_id], report_month=month)

    def drop_settings(self, user_id: str) -> None:
        """A user wants to hear nothing; reminders that are left mean nothing."""
        settings = self.settings.pop(user_id, None)
        self.approvers.pop(user_id, None)
        if settings is not None and user_id in self.by_address.get(address := settings.address.lower(), ()):
            del self.by_address[address][user_id]
            if not self.by_address[address]:
                del self.by_address[address]

    def gather(self, kind: BurstKind, of_id: str, index: int, now_ms: int) -> None:
        """Collect events from this entry on, for a later notification."""
        if burst_name(kind, of_id) not in self.bursts:
            self.put_burst(Burst(kind, of_id, index, now_ms + BURST_MS))

    def put_burst(self, burst: Burst) -> None:
        """Store a burst and schedule its notification."""
        name = burst_name(burst.kind, burst.of_id)
        self.bursts[name] = burst
        self._timers.set(BURST_DUE + name, burst.due_ms)

    def end_burst(self, name: str) -> Burst | None:
        """Drop the pending burst, if any."""
        self._timers.cancel(BURST_DUE + name)
        return self.bursts.pop(name, None)

    def put_text(self, text: MailText) -> None:
        """Set the words of a kind of mail; they are forgotten when there are none."""
        self.texts.pop(text.key, None)
        if text.subject or text.opening:
            self.texts[text.key] = text

    def text_for(self, space_id: str, language: Language, kind: TextKind) -> MailText | None:
        """The words for bookings in a space: its own, or those for all."""
        texts = self.texts
        return texts.get((space_id, language, kind)) or texts.get(("", language, kind)) if texts else None

    def put_codes_asked(self, asked: CodesAsked) -> None:
        """Set how many codes were mailed; the place in the order is that of the first."""
        self.codes_asked[asked.key] = asked

    def put_declined(self, declined: Declined) -> None:
        """A mailbox wants no codes, from now on."""
        self.declined[declined.mailbox] = declined
        self.declined.move_to_end(declined.mailbox)

    def remind(self, booking: Booking, now_ms: int) -> None:
        """From now on the user of a live booking is to be reminded of it as they have asked for, unless the time for it is over."""
        self.drop_reminder(booking.id)
        settings = self.settings.get(booking.user_id)
        if settings is not None and settings.remind_minutes:
            due_ms = booking.start_cell * CELL_MS - settings.remind_minutes * 60_000
            if due_ms > now_ms:
                self.put_reminder(Reminder(booking.id, due_ms))

    def remind_all(self, bookings: list[Booking], now_ms: int) -> None:
        """`remind` for each of these."""
        self._meter.charge(REMINDER_WORK * len(bookings))
        for booking in bookings:
            self.remind(booking, now_ms)

    def put_reminder(self, reminder: Reminder) -> None:
        """Remind of a booking."""
        self.reminders[reminder.booking_id] = reminder
        self._timers.set(REMINDER_DUE + reminder.booking_id, reminder.due_ms)

    def drop_reminder(self, booking_id: str) -> None:
        """Remind of a booking no more."""
        if self.reminders.pop(booking_id, None) is not None:
            self._timers.cancel(REMINDER_DUE + booking_id)
