"""The rules of calendar feeds: one feed per user and target. Revoking or replacing a feed takes effect at once on all nodes.

Any user may create a feed of a space, which shows when seats are taken, like the day view. Only the space's staff may include
names. Such a feed is audited, and stops showing names when its user is no longer staff (`api/delivery/calendars/routes.py`).
"""

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.booking.bookings.placement import missing_place
from deskraft.statemachine.booking.policies import is_staff
from deskraft.statemachine.delivery.calendars.model import (
    CalendarClosed,
    CalendarFeed,
    CalendarOpened,
    CloseCalendar,
    OpenCalendar,
)
from deskraft.statemachine.limits import MAX_CALENDARS, MAX_CALENDARS_PER_USER, MAX_ID_CHARS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables

SECRET_HASH_BYTES = 32


# Access tokens may not create feeds, because the feed's URL would outlive the token.
@rule(OpenCalendar, by_token=False)
def open_calendar(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: OpenCalendar
) -> Outcome:
    """Create a calendar feed for the session's user, replacing their feed for the same space and seat."""
    accounts = tables.accounts
    user_id = accounts.sessions[envelope.session_id].user_id
    space_id, seat_id, names = command.space_id, command.seat_id, command.names
    if (
        not 0 < len(command.feed_id) <= MAX_ID_CHARS
        or len(command.secret_hash) != SECRET_HASH_BYTES
        or (not space_id and (seat_id or names))
    ):
        return context.refuse("malformed")
    if space_id and (missing := missing_place(tables, space_id, seat_id)) is not None:
        return context.refuse(missing)
    if names and not is_staff(tables, user_id, space_id):
        return context.refuse("forbidden")
    user_feeds = accounts.calendars.get(user_id, {})
    if command.feed_id in user_feeds or command.secret_hash in accounts.calendars_by_hash:
        return context.refuse("duplicate-id")
    before = next(
        (
            existing
            for existing in user_feeds.values()
            if (existing.space_id, existing.seat_id) == (space_id, seat_id)
        ),
        None,
    )
    if before is None and (
        len(user_feeds) >= MAX_CALENDARS_PER_USER
        or (not user_feeds and len(accounts.calendars) >= MAX_CALENDARS)
    ):
        return context.refuse("too-many-calendars")
    feed = CalendarFeed(
        user_id,
        command.feed_id,
        command.secret_hash,
        context.now_ms,
        context.revision,
        space_id,
        seat_id,
        names,
    )
    if before is not None:
        accounts.drop_calendar(user_id, before.id)
    accounts.add_calendar(feed)
    position = context.record(CalendarOpened(user_id, context.now_ms))
    if names:
        target = f"{space_id}/{seat_id}" if seat_id else space_id
        audit.record(tables, context.index, position, user_id, "calendar-with-names", target)
    return Outcome("ok", context.index, position, feed)


@rule(CloseCalendar, grows=False)
def close_calendar(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: CloseCalendar
) -> Outcome:
    """Delete a calendar feed of the session's user. A no-op if the feed does not exist."""
    user_id = tables.accounts.sessions[envelope.session_id].user_id
    if not tables.accounts.drop_calendar(user_id, command.feed_id):
        return Outcome("ok", context.index, len(context.events))
    return Outcome("ok", context.index, context.record(CalendarClosed(user_id, context.now_ms)))
