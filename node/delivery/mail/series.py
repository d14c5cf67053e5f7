"""The email to the owner of a series: one email covers all bookings that a log entry created or changed in the same way.

The event of the first of these bookings triggers the email. The email lists the bookings as they are when it is sent, because
an email about a later change may overtake it.

`SEQUENCE` is the log index, and one log entry can change a booking or series in several ways. So only one of that entry's emails
to the owner has a calendar part, which covers all the changes.

A series from before rules version 4, or with a rule that Outlook cannot import, has a separate calendar entry per occurrence. An
iTIP message has only one `UID`, so each change to it gets its own email.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

import msgspec

from deskraft.node.delivery.localization import Language
from deskraft.node.delivery.mail import calendars
from deskraft.node.delivery.mail import content as mail_content
from deskraft.node.delivery.mail.changes import additions, in_words
from deskraft.node.delivery.mail.content import Fact, MailContent
from deskraft.node.delivery.mail.itip import CalendarPart, SeriesPart
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.approval.model import BookingApproved, BookingDeclined, BookingRequested
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookingCancelled, SeatBooked
from deskraft.statemachine.booking.checkin.model import BookingReleased
from deskraft.statemachine.booking.deadlines import check_in_due_ms
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.rooms.invitations import singly_mailed_series
from deskraft.statemachine.booking.rooms.model import Changes, InvitationDue
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.booking.waitlist.model import WaiterPromoted
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.event_log import EventPosition
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State

Created = SeatBooked | BookingRequested | WaiterPromoted
CalendarEvent = (
    Created | BookingApproved | BookingDeclined | BookingMoved | BookingCancelled | BookingReleased
)
"""The events that change the owner's calendar."""

_ENTRIES_CACHED = 8
AND_MORE: dict[Language, str] = {"en": "{usual} and {more} more", "ru": "{usual} и ещё {more}"}
_EACH_DAY: dict[Language, str] = {
    "en": "The same check-in time applies on each day of the series.",
    "ru": "В это же время нужно отмечаться в каждый день серии.",
}
_IMPORT: dict[Language, str] = {
    "en": "Open the attached file to add the series to your calendar.",
    "ru": "Откройте вложенный файл, чтобы добавить серию в календарь.",
}


class OwnerMail(NamedTuple):
    """An email's `events`, and the `calendar_events` that its calendar part covers. The latter are empty if another email has that part."""

    events: Sequence[Event]
    calendar_events: Sequence[Event]


class OwnerMails:
    """Groups the events of a log entry by the owner's calendar entry that they change. The latest groups are cached."""

    def __init__(self) -> None:
        self._entries: dict[tuple[int, int], dict[str, list[tuple[EventPosition, Event]]]] = {}

    def of(self, state: State, place: EventPosition, event: Event) -> OwnerMail | None:
        """Return what the event's email covers, or None if the email of an earlier event covers this event."""
        name = _entry_name(event, state)
        group = self._groups(state, place[0]).get(name, []) if name else []
        if len(group) < 2 or place not in dict(group):
            return OwnerMail((event,), (event,))
        is_series = name in state.bookings.series
        alike = [row for row in group if row[0] == place or (is_series and _kind(row[1]) == _kind(event))]
        if alike[0][0] != place:
            return None
        mailed = [row for row in group if row[0] == place or addressee(state, *row) is not None]
        return OwnerMail([row[1] for row in alike], [row[1] for row in mailed] if mailed[-1] in alike else ())

    def _groups(self, state: State, index: int) -> dict[str, list[tuple[EventPosition, Event]]]:
        key, feed = (index, state.feed.erasures), state.feed
        if key not in self._entries:
            if len(self._entries) >= _ENTRIES_CACHED:
                del self._entries[next(iter(self._entries))]
            groups = self._entries[key] = {}
            count = feed.count_after((index, -1)) - feed.count_after((index + 1, -1))
            for _, position, event in feed.after((index, -1), count):
                groups.setdefault(_entry_name(event, state), []).append(((index, position), event))
        return self._entries[key]


def _entry_name(event: Event, state: State) -> str:
    """Return the id of the series or booking that the event changes in its owner's calendar, or "" if it changes none."""
    if isinstance(event, InvitationDue) and event.user_id == event.booking.user_id and event.alert is None:
        return event.series_id or event.booking.id
    if not isinstance(event, CalendarEvent):
        return ""
    is_new = isinstance(event, Created) and not singly_mailed_series(state, event.booking)
    return (
        (state.bookings.series_of(event.booking) if is_new else _series_entry(event, state)) or event.booking
    ).id


def _kind(event: Event) -> object:
    return Created if isinstance(event, Created) else (type(event), getattr(event, "cause", ""))


def series_bookings(events: Sequence[Event], state: State) -> tuple[Booking, ...]:
    """Return the bookings that the email about these events lists, or () for an email about a single booking."""
    changed = [event.booking for event in events if isinstance(event, CalendarEvent)]
    current = filter(None, map(state.bookings.by_id.get, dict.fromkeys(booking.id for booking in changed)))
    listed = [booking for booking in current if (booking.status in LIVE) == (changed[0].status in LIVE)]
    return tuple(sorted(listed, key=lambda booking: booking.start_cell)) if len(changed) > 1 else ()


def owner_email(events: Sequence[Event], state: State, language: Language) -> MailContent | None:
    """Build the email about these events, which are alike. For a series, the opening also says what has changed in it."""
    event, bookings = events[0], series_bookings(events, state)
    email = (
        _series_email(event, bookings, state, language)
        if bookings
        else mail_content.about(event, state, language)
    )
    if (
        email is None
        or not isinstance(event, CalendarEvent)
        or (series := _series_entry(event, state)) is None
    ):
        return email
    dates, changes = bookings or (event.booking,), Changes()
    ids = {date.id for date in dates}
    if moves := [
        move for move in events if isinstance(move, BookingMoved) and move.booking.id == dates[0].id
    ]:
        changes = Changes((), place_of(moves[0].before), place_of(moves[-1].booking))
    others = [date for date in _bookings_of(series, state) if date.status in LIVE and date.id not in ids]
    if isinstance(event, Created):
        changes = additions(state, dates, others)
    words = in_words(state, language, changes, dates, others, at_ms=event.at_ms)
    return replace(email, opening=f"{email.opening} {words}".strip())


def _series_email(
    event: Event, bookings: tuple[Booking, ...], state: State, language: Language
) -> MailContent | None:
    """Build the standard email about the first of `bookings`, with one table row per booking."""
    assert isinstance(event, CalendarEvent)
    first = bookings[0]
    email = mail_content.about(msgspec.structs.replace(event, booking=first), state, language)
    if email is None:
        return None
    more = len(bookings) - 1
    remarks = list(email.remarks)
    if more and first.status in LIVE and check_in_due_ms(state, first):
        remarks.append(_EACH_DAY[language])
    if _series_entry(event, state) is None:
        remarks.append(_IMPORT[language])
    reason = email.facts[-1:] if getattr(event, "reason", "") else ()
    heading = mail_content.title_fact(state, language, first)
    if state.spaces.is_room(first.space_id, first.seat_id):
        heading = email.facts[: len(heading) + 1]  # Also keep the row that names the room.
    return replace(
        email,
        subject=AND_MORE[language].format(usual=email.subject, more=more) if more else email.subject,
        facts=(
            *heading,
            *date_facts(bookings, state, language),
            *reason,
        ),
        struck=(),
        remarks=tuple(remarks),
    )


def date_facts(bookings: Sequence[Booking], state: State, language: Language) -> Iterator[Fact]:
    """Yield one table row per booking, with its time and location."""
    for booking in bookings:
        location, time = mail_content.place_and_time(state, language, booking)
        yield Fact(time, location)


def owner_calendar(
    events: Sequence[Event], state: State
) -> CalendarPart | SeriesPart | list[CalendarPart] | None:
    """Return the calendar part that covers these events for the owner, or None. A list is attached as an importable file."""
    changes = [event for event in events if isinstance(event, CalendarEvent | InvitationDue)]
    if not changes or isinstance(last := changes[-1], InvitationDue):
        return None
    booking, at_ms, series = last.booking, last.at_ms, _series_entry(last, state)
    if series is None:
        is_several = any(event.booking.id != booking.id for event in changes)
        dates = [
            calendars.booking_part(state, date, at_ms)
            for date in series_bookings(events, state)
            if is_several
        ]
        return dates or calendars.booking_part(state, booking, at_ms)
    live = [date for date in _bookings_of(series, state) if date.status in LIVE]
    changed_ids = {event.booking.id for event in changes if event.booking.status in LIVE}
    cancelled = [
        calendars.booking_part(state, event.booking, at_ms)
        for event in changes
        if event.booking.status not in LIVE
    ]
    pattern = state.bookings.calendars[series.id].pattern
    return calendars.series_part(
        state, series, pattern, live, changed_ids, cancelled, booking.revision, at_ms
    )


def _series_entry(event: CalendarEvent, state: State) -> Series | None:
    """Return the series of the event's booking if it is a single recurring entry in the owner's calendar, else None."""
    series = state.bookings.series_of(event.booking)
    calendar = None if series is None else state.bookings.calendars.get(series.id)
    return series if calendar is not None and calendar.includes_owner else None


def _bookings_of(series: Series, state: State) -> Iterator[Booking]:
    return filter(None, map(state.bookings.by_id.get, series.booking_ids))
