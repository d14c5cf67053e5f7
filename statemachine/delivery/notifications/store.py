"""Storage for notification settings, reminders, pending bursts and confirmation code limits. Contains no business rules."""

from collections import OrderedDict
from itertools import islice

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.delivery.address_consent.model import CodesAsked, Declined
from deskraft.statemachine.delivery.mail_texts.model import MailText, TextKey, TextKind
from deskraft.statemachine.delivery.notifications.model import (
    AddressReview,
    Burst,
    BurstKind,
    Language,
    Notifications,
    Reminder,
)
from deskraft.statemachine.limits import BURST_MS
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.scan_meter import ScanMeter
from deskraft.statemachine.store.timers import ADDRESS_REVIEW_DUE, BURST_DUE, REMINDER_DUE, Timers


def burst_name(kind: BurstKind, of_id: str) -> str:
    """Return the key under which a notification burst and its timer are stored."""
    return f"{kind}:{of_id}"


REPORT_WORK = 2  # Work units for recording that one report was sent.
REMINDER_WORK = 3  # Work units for replacing one reminder and its timer.


class NotificationStore:
    """Users' notification settings and reminders, and the counters of emailed confirmation codes."""

    def __init__(self, timers: Timers, meter: ScanMeter) -> None:
        self._meter = meter
        self._timers = timers
        self.settings: dict[str, Notifications] = {}  # Keyed by user id, in revision order.
        self.reminders: dict[str, Reminder] = {}  # Keyed by booking id.
        # Daily counters, keyed by mailbox, network or another counter key, oldest first.
        self.codes_asked: OrderedDict[str, CodesAsked] = OrderedDict()
        self.texts: dict[TextKey, MailText] = {}  # Custom email templates, least recently set first.
        # Opt-outs, keyed by mailbox hash, oldest first.
        self.declined: OrderedDict[str, Declined] = OrderedDict()
        self.bursts: dict[str, Burst] = {}  # Keyed by `burst_name`, in start order.
        self.reviews: list[AddressReview] = []  # At most one item; empty once the upgrade step has finished.
        # Derived index: the users who subscribe to approval requests, in the order of `settings`.
        self.approvers: dict[str, None] = {}
        # Derived index: maps a lower-case confirmed or imported address to its users. Empty inner dicts are removed.
        self.by_address: dict[str, dict[str, None]] = {}
        # The same for `next_address`. Only the API reads this index.
        self.by_next_address: dict[str, dict[str, None]] = {}

    def put_settings(self, settings: Notifications) -> None:
        """Store a user's notification settings and update the indexes."""
        self.drop_settings(settings.user_id)  # Delete first, so that the dict stays in order of last change.
        self.settings[settings.user_id] = settings
        if "requests" in settings.more:
            self.approvers[settings.user_id] = None
        if settings.address and (settings.confirmed or settings.imported):
            self.by_address.setdefault(settings.address.lower(), {})[settings.user_id] = None
        if settings.next_address:
            self.by_next_address.setdefault(settings.next_address.lower(), {})[settings.user_id] = None

    def put_review(self, review: AddressReview | None) -> None:
        """Store the progress of the upgrade step, whose next part is due at once. None ends the step."""
        if review is None:
            self.reviews = []
            self._timers.cancel(ADDRESS_REVIEW_DUE)
        else:
            self.reviews = [review]
            self._timers.set(ADDRESS_REVIEW_DUE, 0)

    def imported_address(self, user_id: str) -> str:
        """Return the address that an administrator entered for the user; "" if there is none or the user has changed it."""
        settings = self.settings.get(user_id)
        return settings.address if settings is not None and settings.imported else ""

    def due_reports(self, month: int, most: int | None) -> list[Notifications]:
        """Return the settings of up to `most` subscribers who have not yet been sent the report that is due in `month`."""
        self._meter.walk(len(self.settings))
        due = (settings for settings in self.settings.values() if 0 < settings.report_month < month)
        return list(islice(due, most))

    def note_report(self, user_id: str, month: int) -> None:
        """Record that a user was sent a monthly report. The settings keep their revision and their position in the table."""
        self._meter.charge(REPORT_WORK)
        self.settings[user_id] = replace(self.settings[user_id], report_month=month)

    def drop_settings(self, user_id: str) -> None:
        """Delete a user's notification settings. Reminders that are still scheduled for the user then have no effect."""
        settings = self.settings.pop(user_id, None)
        self.approvers.pop(user_id, None)
        if settings is not None:
            _unindex(self.by_address, settings.address.lower(), user_id)
            _unindex(self.by_next_address, settings.next_address.lower(), user_id)

    def gather(self, kind: BurstKind, of_id: str, index: int, now_ms: int, length_ms: int = BURST_MS) -> None:
        """Start a notification burst at log entry `index`, unless the same burst is already pending."""
        if burst_name(kind, of_id) not in self.bursts:
            self.put_burst(Burst(kind, of_id, index, now_ms + length_ms))

    def put_burst(self, burst: Burst) -> None:
        """Store a burst and schedule its notification."""
        name = burst_name(burst.kind, burst.of_id)
        self.bursts[name] = burst
        self._timers.set(BURST_DUE + name, burst.due_ms)

    def end_burst(self, name: str) -> Burst | None:
        """Remove and return the pending burst, if any, and cancel its timer."""
        self._timers.cancel(BURST_DUE + name)
        return self.bursts.pop(name, None)

    def put_text(self, text: MailText) -> None:
        """Store a custom email template, or delete the template if both its texts are empty."""
        self.texts.pop(text.key, None)
        if text.subject or text.opening:
            self.texts[text.key] = text

    def text_for(self, space_id: str, language: Language, kind: TextKind) -> MailText | None:
        """Return the space's custom email template, falling back to the template for all spaces, or None."""
        texts = self.texts
        return texts.get((space_id, language, kind)) or texts.get(("", language, kind)) if texts else None

    def put_codes_asked(self, asked: CodesAsked) -> None:
        """Store a daily counter. An existing counter keeps its position in the table's order."""
        self.codes_asked[asked.key] = asked

    def put_declined(self, declined: Declined) -> None:
        """Store a mailbox's opt-out from confirmation codes as the newest opt-out."""
        self.declined[declined.mailbox] = declined
        self.declined.move_to_end(declined.mailbox)

    def remind(self, booking: Booking, now_ms: int) -> None:
        """Schedule or reschedule a live booking's reminder with the user's lead time, unless that time has already passed."""
        self.drop_reminder(booking.id)
        settings = self.settings.get(booking.user_id)
        if settings is not None and settings.remind_minutes:
            due_ms = booking.start_cell * CELL_MS - settings.remind_minutes * 60_000
            if due_ms > now_ms:
                self.put_reminder(Reminder(booking.id, due_ms))

    def remind_all(self, bookings: list[Booking], now_ms: int) -> None:
        """Reschedule the reminders of all these bookings, and charge the work."""
        self._meter.charge(REMINDER_WORK * len(bookings))
        for booking in bookings:
            self.remind(booking, now_ms)

    def put_reminder(self, reminder: Reminder) -> None:
        """Store a booking's reminder and set its timer."""
        self.reminders[reminder.booking_id] = reminder
        self._timers.set(REMINDER_DUE + reminder.booking_id, reminder.due_ms)

    def drop_reminder(self, booking_id: str) -> None:
        """Delete a booking's reminder, if any, and cancel its timer."""
        if self.reminders.pop(booking_id, None) is not None:
            self._timers.cancel(REMINDER_DUE + booking_id)


def _unindex(index: dict[str, dict[str, None]], address: str, user_id: str) -> None:
    if user_id in index.get(address, ()):
        del index[address][user_id]
        if not index[address]:
            del index[address]
