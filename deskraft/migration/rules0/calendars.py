from __future__ import annotations

from deskraft.migration.rules0.commands import Envelope
from deskraft.migration.rules0.feeds import (
    CalendarClosed,
    CalendarFeed,
    CalendarOpened,
    CloseCalendar,
    OpenCalendar,
)
from deskraft.migration.rules0.limits import MAX_CALENDARS, MAX_ID_CHARS
from deskraft.migration.rules0.outcomes import Outcome
from deskraft.migration.rules0.tables import Entry, Tables

SECRET_HASH_BYTES = 32


def open_calendar(tables: Tables, entry: Entry, envelope: Envelope, command: OpenCalendar) -> Outcome:
    user_id = tables.sessions[envelope.session_id].user_id
    if not 0 < len(command.feed_id) <= MAX_ID_CHARS or len(command.secret_hash) != SECRET_HASH_BYTES:
        return entry.refuse("malformed")
    if command.secret_hash in tables.calendars_by_hash:
        return entry.refuse("duplicate-id")
    if user_id not in tables.calendars and len(tables.calendars) >= MAX_CALENDARS:
        return entry.refuse("too-many-calendars")
    feed = CalendarFeed(user_id, command.feed_id, command.secret_hash, entry.now_ms, entry.revision)
    tables.drop_calendar(user_id)
    tables.add_calendar(feed)
    position = entry.record(CalendarOpened(user_id, entry.now_ms))
    return Outcome("ok", entry.index, position, feed)


def close_calendar(tables: Tables, entry: Entry, envelope: Envelope, _command: CloseCalendar) -> Outcome:
    user_id = tables.sessions[envelope.session_id].user_id
    if not tables.drop_calendar(user_id):
        return Outcome("ok", entry.index, len(entry.events))
    return Outcome("ok", entry.index, entry.record(CalendarClosed(user_id, entry.now_ms)))
