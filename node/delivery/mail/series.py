"""One mail when a series is booked, moved or cancelled, instead of one for each of its bookings.

The event of the first booking carries it. It lists the bookings as they are when it is sent, because a mail about a later change to
another of them may overtake it. A change to a single booking is mailed as usual, with an invitation for its calendar entry (RFC 5546, 3.2).
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import replace
from itertools import islice, takewhile

import msgspec

from deskraft.node.delivery.localization import Language
from deskraft.node.delivery.mail import content as mail_content
from deskraft.node.delivery.mail.content import Fact, MailContent
from deskraft.statemachine.booking.approval.model import BookingRequested
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookingCancelled, SeatBooked
from deskraft.statemachine.booking.deadlines import check_in_due_ms
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State

_SUBJECT: dict[Language, str] = {"en": "{usual} and {more} more", "ru": "{usual} и ещё {more}"}
_EACH_DAY: dict[Language, str] = {
    "en": "The same check-in time applies on each day of the series.",
    "ru": "В это же время нужно отмечаться в каждый день серии.",
}
_REMARK: dict[Language, str] = {
    "en": "Open the attached file to add the series to your calendar.",
    "ru": "Откройте вложенный файл, чтобы добавить серию в календарь.",
}
_UPDATE: dict[Language, str] = {
    "en": "Open the attached file to update your calendar. If it keeps the old entries, delete them.",
    "ru": "Откройте вложенный файл, чтобы обновить календарь. Если старые записи останутся, удалите их.",
}


def is_mailed_with_another(event: Event, state: State) -> bool:
    """Whether the event made or changed a booking of a series, and not the first that its command did."""
    if isinstance(event, BookingCancelled | BookingMoved):
        changed = [each.id for each in _changed_together(event, state)]
        return event.booking.id in changed[1:] and _is_current(event.booking, state)
    return (
        isinstance(event, SeatBooked | BookingRequested) and event.booking.id in _series_ids(event, state)[1:]
    )


def series_bookings(event: Event, state: State) -> tuple[Booking, ...]:
    """The bookings that the event's mail lists; empty for a mail about a single booking."""
    if isinstance(event, BookingCancelled | BookingMoved):
        changed = _changed_together(event, state)
        return changed if any(each.id != event.booking.id for each in changed) else ()
    if not isinstance(event, SeatBooked | BookingRequested):
        return ()
    ids = _series_ids(event, state)
    if len(ids) <= 1 or ids[0] != event.booking.id:
        return ()
    found = (state.bookings.by_id.get(each) for each in ids)
    return tuple(booking for booking in found if booking is not None and booking.status in LIVE)


def series_email(
    event: Event, bookings: tuple[Booking, ...], state: State, language: Language
) -> MailContent | None:
    """The usual mail about the first of `bookings`, with a line for each."""
    assert isinstance(event, SeatBooked | BookingRequested | BookingCancelled | BookingMoved)
    email = mail_content.about(msgspec.structs.replace(event, booking=bookings[0]), state, language)
    if email is None:
        return None
    more = len(bookings) - 1
    rows = (mail_content.place_and_time(state, language, booking) for booking in bookings)
    each_day = (
        (_EACH_DAY[language],)
        if more and bookings[0].status in LIVE and check_in_due_ms(state, bookings[0])
        else ()
    )
    reason = email.facts[-1:] if isinstance(event, BookingCancelled) and event.reason else ()
    calendar = _REMARK if isinstance(event, SeatBooked | BookingRequested) else _UPDATE
    return replace(
        email,
        subject=_SUBJECT[language].format(usual=email.subject, more=more) if more else email.subject,
        facts=(*(Fact(time, place) for place, time in rows), *reason),
        struck=(),
        remarks=(*email.remarks, *each_day, calendar[language]),
    )


def _changed_together(event: BookingCancelled | BookingMoved, state: State) -> tuple[Booking, ...]:
    """The event's booking, and those of its series that the same log entry left cancelled, or moved, and that have not changed since."""
    own = event.booking
    if isinstance(event, BookingMoved) and event.cause:
        return ()
    every = state.bookings.series_by_user.get(own.user_id, ())
    at = bisect_left(every, own.created_at_ms, key=lambda each: each.created_at_ms)
    same_moment = takewhile(lambda each: each.created_at_ms == own.created_at_ms, islice(every, at, None))
    ids = next((each.booking_ids for each in same_moment if own.id in each.booking_ids), ())
    statuses = LIVE if isinstance(event, BookingMoved) else ("cancelled",)
    return tuple(
        each
        for each in filter(None, map(state.bookings.by_id.get, ids))
        if each.status in statuses and (each.id == own.id or _entry_of(each) == _entry_of(own))
    )


def _is_current(booking: Booking, state: State) -> bool:
    now = state.bookings.by_id.get(booking.id)
    return now is not None and _entry_of(now) == _entry_of(booking)


def _entry_of(booking: Booking) -> str:
    """The index of the log entry that last changed it."""
    return booking.revision.partition(".")[0]


def _series_ids(event: SeatBooked | BookingRequested, state: State) -> tuple[str, ...]:
    every = state.bookings.series_by_user.get(event.booking.user_id)
    if every is None:
        return ()
    first, end = (bisect_left(every, event.at_ms + ms, key=lambda each: each.created_at_ms) for ms in (0, 1))
    for series in every[first:end]:
        if event.booking.id in series.booking_ids:
            return series.booking_ids
    return ()
