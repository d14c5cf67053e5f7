"""One mail for a new series, instead of one for each of its bookings.

The event of the first booking carries it. It lists the bookings as they are when it is sent, because a mail about a later change to
another of them may overtake it. Later changes are mailed booking by booking: an invitation updates one calendar entry (RFC 5546, 3.2).
"""

from __future__ import annotations

from bisect import bisect_left
from dataclasses import replace

import msgspec

from deskraft.node.delivery import mail_content
from deskraft.node.delivery.localization import Language
from deskraft.node.delivery.mail_content import Fact, MailContent
from deskraft.statemachine.booking.approval.model import BookingRequested
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, SeatBooked
from deskraft.statemachine.booking.deadlines import check_in_due_ms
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


def is_mailed_with_another(event: Event, state: State) -> bool:
    """Whether the event made a booking of a series other than its first."""
    return (
        isinstance(event, SeatBooked | BookingRequested) and event.booking.id in _series_ids(event, state)[1:]
    )


def series_bookings(event: Event, state: State) -> tuple[Booking, ...]:
    """The live bookings of the series that the event began; empty if it began none, or one of a single booking."""
    if not isinstance(event, SeatBooked | BookingRequested):
        return ()
    ids = _series_ids(event, state)
    if len(ids) <= 1 or ids[0] != event.booking.id:
        return ()
    found = (state.bookings.by_id.get(each) for each in ids)
    return tuple(booking for booking in found if booking is not None and booking.status in LIVE)


def series_letter(
    event: Event, bookings: tuple[Booking, ...], state: State, language: Language
) -> MailContent | None:
    """The usual mail about the first of `bookings`, with a line for each."""
    assert isinstance(event, SeatBooked | BookingRequested)
    letter = mail_content.about(msgspec.structs.replace(event, booking=bookings[0]), state, language)
    if letter is None:
        return None
    more = len(bookings) - 1
    rows = (mail_content.place_and_time(state, language, booking) for booking in bookings)
    each_day = (_EACH_DAY[language],) if more and check_in_due_ms(state, bookings[0]) else ()
    return replace(
        letter,
        subject=_SUBJECT[language].format(usual=letter.subject, more=more) if more else letter.subject,
        facts=tuple(Fact(time, place) for place, time in rows),
        remarks=(*letter.remarks, *each_day, _REMARK[language]),
    )


def _series_ids(event: SeatBooked | BookingRequested, state: State) -> tuple[str, ...]:
    every = state.bookings.series_by_user.get(event.booking.user_id)
    if every is None:
        return ()
    first, end = (bisect_left(every, event.at_ms + ms, key=lambda each: each.created_at_ms) for ms in (0, 1))
    for series in every[first:end]:
        if event.booking.id in series.booking_ids:
            return series.booking_ids
    return ()
