"""The snapshot tables of calendar feeds, sinks and notifications."""

from deskraft.statemachine.delivery.address_consent.model import CodesAsked, Declined
from deskraft.statemachine.delivery.calendars.model import CalendarFeed
from deskraft.statemachine.delivery.mail_texts.model import MailText
from deskraft.statemachine.delivery.notifications.model import AddressReview, Burst, Notifications, Reminder
from deskraft.statemachine.delivery.notifications.store import burst_name
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.statemachine.delivery.sinks.undelivered import DeadLetter, PendingRetry
from deskraft.statemachine.snapshot.frames import require
from deskraft.statemachine.snapshot.personal_data import (
    DERIVED,
    NOT_PERSONAL,
    UNLINKED,
    Erasure,
    PersonalData,
)
from deskraft.statemachine.snapshot.tables.registry import table
from deskraft.statemachine.store.frozen_view import listed, nested
from deskraft.statemachine.store.tables import Tables


@table(
    "calendars",
    CalendarFeed,
    lambda tables, _: nested(tables.accounts.calendars),
    PersonalData("calendar feeds", Erasure.DELETED, "calendars"),
)
def _load_calendar(tables: Tables, feed: CalendarFeed) -> None:
    require(feed.id not in tables.accounts.calendars.get(feed.user_id, {}), "duplicate calendar feed")
    require(feed.secret_hash not in tables.accounts.calendars_by_hash, "duplicate calendar feed secret")
    require(feed.user_id in tables.accounts.users, "calendar feed for an unknown user")
    tables.accounts.add_calendar(feed)


@table("sinks", Sink, lambda tables, _: listed(tables.outbox.sinks.values()), NOT_PERSONAL)
def _load_sink(tables: Tables, sink: Sink) -> None:
    require(sink.id not in tables.outbox.sinks, "duplicate sink")
    require(
        (sink.kind == "webhook") == (sink.webhook is not None),
        "webhook settings do not match the sink's kind",
    )
    tables.outbox.put_sink(sink)


@table(
    "held",
    PendingRetry,
    lambda tables, _: nested(tables.outbox.held),
    PersonalData("undelivered events; that of the erasure names the id", Erasure.KEEPS_ID, DERIVED),
)
def _load_held(tables: Tables, held: PendingRetry) -> None:
    require(held.sink_id in tables.outbox.sinks, "held event for an unknown sink")
    require(held.place not in tables.outbox.held[held.sink_id], "duplicate held event")
    tables.outbox.put_held(held)


@table(
    "dead_letters",
    DeadLetter,
    lambda tables, _: nested(tables.outbox.dead_letters),
    PersonalData("undeliverable events; that of the erasure names the id", Erasure.KEEPS_ID, DERIVED),
)
def _load_dead_letter(tables: Tables, letter: DeadLetter) -> None:
    require(letter.sink_id in tables.outbox.sinks, "dead letter for an unknown sink")
    require(letter.place not in tables.outbox.dead_letters[letter.sink_id], "duplicate dead letter")
    tables.outbox.put_dead_letter(letter)


@table(
    "notifications",
    Notifications,
    lambda tables, _: listed(tables.notifications.settings.values()),
    PersonalData("email address and language", Erasure.DELETED, "notifications"),
)
def _load_notifications(tables: Tables, settings: Notifications) -> None:
    require(settings.user_id not in tables.notifications.settings, "duplicate notification settings")
    require(settings.user_id in tables.accounts.users, "notification settings for an unknown user")
    tables.notifications.put_settings(settings)


@table("address_review", AddressReview, lambda tables, _: listed(tables.notifications.reviews), NOT_PERSONAL)
def _load_address_review(tables: Tables, review: AddressReview) -> None:
    require(not tables.notifications.reviews, "duplicate review of addresses")
    tables.notifications.put_review(review)


@table("reminders", Reminder, lambda tables, _: listed(tables.notifications.reminders.values()), NOT_PERSONAL)
def _load_reminder(tables: Tables, reminder: Reminder) -> None:
    booking = tables.bookings.by_id.get(reminder.booking_id)
    require(booking is not None and booking.status == "confirmed", "reminder without a confirmed booking")
    require(reminder.booking_id not in tables.notifications.reminders, "duplicate reminder")
    tables.notifications.put_reminder(reminder)


@table(
    "codes_asked",
    CodesAsked,
    lambda tables, _: listed(tables.notifications.codes_asked.values()),
    PersonalData("hashes of mailboxes and networks, for a day", Erasure.EXPIRES, UNLINKED),
)
def _load_codes_asked(tables: Tables, asked: CodesAsked) -> None:
    require(asked.key not in tables.notifications.codes_asked, "duplicate code count")
    tables.notifications.put_codes_asked(asked)


@table(
    "declined",
    Declined,
    lambda tables, _: listed(tables.notifications.declined.values()),
    PersonalData("hashes of mailboxes that opted out", Erasure.EXPIRES, UNLINKED),
)
def _load_declined(tables: Tables, declined: Declined) -> None:
    require(declined.mailbox not in tables.notifications.declined, "duplicate mailbox")
    tables.notifications.put_declined(declined)


@table("mail_texts", MailText, lambda tables, _: listed(tables.notifications.texts.values()), NOT_PERSONAL)
def _load_mail_text(tables: Tables, text: MailText) -> None:
    require(text.key not in tables.notifications.texts, "duplicate email template")
    require(not text.space_id or text.space_id in tables.spaces.by_id, "email template for an unknown space")
    require(bool(text.subject or text.opening), "empty email template")
    tables.notifications.put_text(text)


@table(
    "bursts",
    Burst,
    lambda tables, _: listed(tables.notifications.bursts.values()),
    PersonalData("whose followers are to be notified", Erasure.DELETED, DERIVED),
)
def _load_burst(tables: Tables, burst: Burst) -> None:
    owners = tables.accounts.users if burst.kind == "bookings" else tables.spaces.by_id
    is_for_administrators = burst.kind in ("sign-ons", "leavers")
    require(is_for_administrators or burst.of_id in owners, "notification burst for an unknown owner")
    require(
        burst_name(burst.kind, burst.of_id) not in tables.notifications.bursts, "duplicate notification burst"
    )
    tables.notifications.put_burst(burst)
