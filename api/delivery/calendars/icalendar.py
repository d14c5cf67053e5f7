"""Bookings as an iCalendar object, those of a user or of a place: RFC 5545, with the properties of RFC 7986 that make it a feed.

A single booking is encoded by `node.delivery.icalendar`. Calendar clients also rely on this:
- A booking that was cancelled, or released as a no-show, stays for CANCELLED_DAYS with `STATUS:CANCELLED`; a reader that only merges,
  and never deletes what a feed no longer names, would otherwise keep it for ever.
- The same bookings give the same bytes: `DTSTAMP` is the time of the last change and not of the reading.

Limits: MAX_EVENTS of the newest MAX_SCANNED bookings; past ones stay for PAST_DAYS. For a space or seat: the nearest MAX_EVENTS from
yesterday to DAYS_AHEAD days ahead; cancelled bookings are omitted, so that the feed is not a history of people. Fixed desks add up to
MAX_EVENTS of their days, from yesterday to DAYS_AHEAD days ahead.
"""

from __future__ import annotations

import hashlib
from collections import Counter

from msgspec.structs import replace

from deskraft.api.booking.bookings.attending import attended_by
from deskraft.api.booking.bookings.history import bookings_of_user
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.views.hidden_zones import is_hidden
from deskraft.api.core.views.serializers import seats_shown, subject_of
from deskraft.api.delivery.calendars.fixed_desks import days_of_desks
from deskraft.node.archive.reader import ANY_TIME, Wanted
from deskraft.node.delivery.icalendar import content, event_lines, label_of, text
from deskraft.node.replica import Replica
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.booking.policies import is_staff
from deskraft.statemachine.delivery.calendars.model import CalendarFeed
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from deskraft.statemachine.spaces.spaces.model import seat_name
from deskraft.statemachine.state import State

PAST_DAYS = 90
CANCELLED_DAYS = 30
DAYS_AHEAD = 92
MAX_EVENTS = 1_000  # beyond it: the newest of each organiser are in the feed
MAX_SCANNED = 5_000  # beyond it: of the newest bookings, those that belong are in the feed
EVENTS_A_TURN = 100
REFRESH = "PT1H"
_DAY_MS = 24 * 3600 * 1000


async def calendar_of(replica: Replica, feed: CalendarFeed, cluster: str, now_ms: int) -> bytes:
    """The iCalendar document of a feed."""
    state = replica.state
    name = f"Deskraft {text(cluster)}"
    if feed.space_id:
        space = state.spaces.by_id[feed.space_id]
        names_seat = feed.seat_id and not is_hidden(state, feed.user_id, space.id, feed.seat_id)
        name = text(f"{label_of(space, feed.seat_id)}, {space.name}" if names_seat else space.name)
    lines = [
        *_head(cluster),
        f"NAME:{name}",
        f"X-WR-CALNAME:{name}",  # readers older than RFC 7986
        f"REFRESH-INTERVAL;VALUE=DURATION:{REFRESH}",
        f"X-PUBLISHED-TTL:{REFRESH}",
    ]
    parts = [content(lines)]
    found = _of_place(state, feed, now_ms) if feed.space_id else await _shown(replica, feed.user_id, now_ms)
    found += await _of_fixed_desks(state, feed, now_ms)
    async for booking in paced(found, EVENTS_A_TURN):
        if not feed.space_id:
            lines = _event(state, booking, cluster, subject_of(booking, state))
        elif feed.names and is_staff(state, feed.user_id, feed.space_id):
            lines = _event(state, booking, cluster, _name_of(state, booking), busy=True)
        else:
            lines = _taken(state, booking, cluster)
        parts.append(content(lines))
    return b"".join((*parts, content(["END:VCALENDAR"])))


def calendar_of_booking(state: State, booking: Booking, cluster: str, reader_id: str) -> bytes:
    """One booking, to be imported once. Only its owner and attendees get the title."""
    meeting = state.meetings.by_booking.get(booking.id)
    takes_part = reader_id == booking.user_id or (meeting is not None and meeting.member(reader_id))
    title = subject_of(booking, state) if takes_part else ""
    return content([*_head(cluster), *_event(state, booking, cluster, title), "END:VCALENDAR"])


def _head(cluster: str) -> tuple[str, ...]:
    return (
        "BEGIN:VCALENDAR",
        "VERSION:2.0",
        f"PRODID:-//Deskraft//{text(cluster)}//EN",
        "CALSCALE:GREGORIAN",
        "METHOD:PUBLISH",
    )


def _event(state: State, booking: Booking, cluster: str, who: str = "", *, busy: bool = False) -> list[str]:
    space = state.spaces.by_id.get(booking.space_id)
    label = "" if space is None else state.spaces.labels_of(space).get(booking.seat_id, booking.seat_id)
    busy = busy or state.spaces.is_room(booking.space_id, booking.seat_id)
    return event_lines(booking, space, cluster, _changed_ms(state, booking), who=who, label=label, busy=busy)


def _taken(state: State, booking: Booking, cluster: str) -> list[str]:
    """An anonymous event for a taken seat. The booking id is private, so a hash replaces it."""
    name = hashlib.blake2b(booking.id.encode(), digest_size=16).hexdigest()
    return _event(state, replace(booking, id=name), cluster, busy=True)


def _name_of(state: State, booking: Booking) -> str:
    """The name of a booking's owner; empty if erased."""
    user, details = state.accounts.users.get(booking.user_id), state.bookings.details.get(booking.id)
    return (
        user.display_name or user.login if user is not None else details.guest if details is not None else ""
    )


def _of_place(state: State, feed: CalendarFeed, now_ms: int) -> list[Booking]:
    """The live bookings of a space or seat from yesterday on, by day and seat. Whole days, so the last one may go beyond MAX_EVENTS."""
    space_id = feed.space_id
    if feed.seat_id and is_hidden(state, feed.user_id, space_id, feed.seat_id):
        return []
    shown = seats_shown(state, state.spaces.by_id[space_id], feed.user_id)
    listed = (feed.seat_id,) if feed.seat_id else [seat.id for seat in shown]
    seats = [days for each in listed if (days := state.bookings.live_by_seat.get(seat_name(space_id, each)))]
    today = now_ms // _DAY_MS
    found: list[Booking] = []
    for day in range(today - 1, today + DAYS_AHEAD + 1):
        if len(found) >= MAX_EVENTS:
            break
        found += [state.bookings.by_id[each] for days in seats for each in days.get(day, ())]
    return found


async def _of_fixed_desks(state: State, feed: CalendarFeed, now_ms: int) -> list[Booking]:
    desks = (
        state.assignments.of_space(feed.space_id)
        if feed.space_id
        else state.assignments.of_user(feed.user_id)
    )
    if feed.space_id and desks:
        shown = {seat.id for seat in seats_shown(state, state.spaces.by_id[feed.space_id], feed.user_id)}
        desks = [each for each in desks if each.seat_id in shown and feed.seat_id in ("", each.seat_id)]
    today = EPOCH_DAY + now_ms // _DAY_MS
    return await days_of_desks(
        state, desks, today - 1, today + DAYS_AHEAD, MAX_EVENTS, released=not feed.space_id
    )


async def _shown(replica: Replica, user_id: str, now_ms: int) -> list[Booking]:
    """Oldest first."""
    state, since_ms = replica.state, now_ms - PAST_DAYS * _DAY_MS

    def fits(booking: Booking) -> bool:
        return booking.end_cell * CELL_MS >= since_ms and (
            booking.status in LIVE or _changed_ms(state, booking) >= now_ms - CANCELLED_DAYS * _DAY_MS
        )

    wanted = Wanted(ends=(since_ms // CELL_MS, ANY_TIME[1]))
    shown, _ = await bookings_of_user(replica, user_id).page(MAX_EVENTS, wanted, None, fits, MAX_SCANNED)
    meetings = list(filter(fits, attended_by(replica.state, user_id)))
    if meetings:
        shown = _fair_selection(sorted(shown + meetings, key=lambda each: -each.created_at_ms))
    return shown[::-1]


def _fair_selection(newest_first: list[Booking]) -> list[Booking]:
    """MAX_EVENTS of them. The organiser with the most loses their oldest, so invitations cannot push out the user's own bookings."""
    counts: Counter[str] = Counter()
    ranks = []
    for position, booking in enumerate(newest_first):
        counts[booking.user_id] += 1
        ranks.append((counts[booking.user_id], position))
    return [newest_first[position] for position in sorted(rank[1] for rank in sorted(ranks)[:MAX_EVENTS])]


def _changed_ms(state: State, booking: Booking) -> int:
    steps = state.bookings.history_of(booking)
    return steps[-1].at_ms if steps else booking.cancelled_at_ms or booking.created_at_ms
