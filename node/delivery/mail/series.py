"""The email to the owner of a series: one email covers all bookings that a log entry created or changed in the same way.

The event of the first of these bookings triggers the email. The email lists the bookings as they are when it is sent, because
an email about a later change may overtake it.

A series from before rules version 4, or with a rule that Outlook cannot import, has a separate calendar entry per occurrence. An
iTIP message has only one `UID`, so each change to it gets its own email.
"""

from collections.abc import Sequence
from dataclasses import replace

from deskraft.node.delivery.localization import Language, Reader
from deskraft.node.delivery.mail import calendars
from deskraft.node.delivery.mail.changes import additions, in_words
from deskraft.node.delivery.mail.content import MailContent, about, is_restored, with_series
from deskraft.node.delivery.mail.itip import CalendarPart, SeriesPart
from deskraft.node.delivery.mail.mailboxes import CalendarEvent, Created, mailed_series, owners_series
from deskraft.node.delivery.visits import as_visit
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.rooms.model import Changes, InvitationDue
from deskraft.statemachine.booking.series.model import Series, SeriesEnding
from deskraft.statemachine.booking.series.plans import dates_of
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State

_IMPORT: dict[Language, str] = {
    "en": "Open the attached file to add the series to your calendar.",
    "ru": "Откройте вложенный файл, чтобы добавить серию в календарь.",
}


def series_bookings(events: Sequence[Event], state: State) -> tuple[Booking, ...]:
    """Return the bookings that the email about these events lists, or () for an email about a single booking."""
    changed = [event.booking for event in events if isinstance(event, CalendarEvent)]
    if len(changed) < 2:
        return ()
    current = filter(None, map(state.bookings.by_id.get, dict.fromkeys(booking.id for booking in changed)))
    listed = [booking for booking in current if (booking.status in LIVE) == (changed[0].status in LIVE)]
    if not listed:  # A later change has reversed this one on every date, and has its own email.
        listed = list({booking.id: booking for booking in changed}.values())
    return tuple(sorted(listed, key=lambda booking: booking.start_cell))


def owner_email(events: Sequence[Event], state: State, reader: Reader) -> MailContent | None:
    """Build the email about these events, which are alike. For a series, it also says what has changed, and what the series now is."""
    event = events[0]
    bookings = series_bookings(events, state)
    email = about(event, state, reader, bookings)
    if email is None or not isinstance(event, CalendarEvent | SeriesEnding):
        return email
    series = mailed_series(state, event.booking)
    if series is None:
        return email
    dates = bookings or (event.booking,)
    live = _live_dates(state, series)
    email = with_series(email, state, reader, dates, live, event.at_ms)
    if owners_series(state, event.booking) is None:
        return replace(email, remarks=(*email.remarks, _IMPORT[reader.language])) if bookings else email
    ids = {date.id for date in dates}
    others = [date for date in live if date.id not in ids]
    moves = [move for move in events if isinstance(move, BookingMoved) and move.booking.id == dates[0].id]
    if moves:
        changes = Changes(was=place_of(moves[0].before), now=place_of(moves[-1].booking))
    elif not isinstance(event, Created):
        changes = Changes()
    elif is_restored(state, event.booking):
        changes = Changes(("restored",))
    else:
        changes = additions(state, dates, others)
    words = in_words(state, reader, changes, dates, others, at_ms=event.at_ms)
    return replace(email, opening=f"{email.opening} {words}".strip())


def owner_calendar(
    events: Sequence[Event], state: State
) -> CalendarPart | SeriesPart | list[CalendarPart] | None:
    """Return the calendar part that covers these events for the owner, or None. A list is attached as an importable file."""
    changes = [event for event in events if isinstance(event, CalendarEvent | InvitationDue)]
    if not changes or isinstance(last := changes[-1], InvitationDue):
        return None
    booking = last.booking
    at_ms = last.at_ms
    series = owners_series(state, booking)
    if series is None:
        dates = []
        if any(event.booking.id != booking.id for event in changes):
            current = (
                date for date in series_bookings(events, state) if date == state.bookings.by_id.get(date.id)
            )
            dates = [calendars.booking_part(state, date, at_ms) for date in current]
        return dates or calendars.booking_part(state, booking, at_ms)
    live = _live_dates(state, series)
    changed_ids = {event.booking.id for event in changes if event.booking.status in LIVE}
    cancelled = [
        calendars.booking_part(state, event.booking, at_ms)
        for event in changes
        if event.booking.status not in LIVE
    ]
    pattern = state.series.calendars[series.id].pattern
    return calendars.series_part(
        state,
        series,
        pattern=pattern,
        dates=live,
        changed_ids=changed_ids,
        cancelled=cancelled,
        revision=booking.revision,
        at_ms=at_ms,
    )


def _live_dates(state: State, series: Series) -> list[Booking]:
    dates = (as_visit(state, date) for date in dates_of(state, series))
    live = (date for date in dates if date.status in LIVE)
    return sorted(live, key=lambda date: date.start_cell)
