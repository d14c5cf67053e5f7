"""Selects the bookings and fixed-desk days of a calendar feed, and says where a limit has cut the feed.

A space or seat feed has the live bookings from yesterday to DAYS_AHEAD days ahead. It omits cancelled
bookings, so that it does not reveal people's history. A user's feed has the newest bookings, and keeps past
ones for PAST_DAYS. Both have the days of fixed desks from yesterday on.
"""

from collections import Counter
from collections.abc import Sequence
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.api.booking.bookings.attending import attended_by
from deskraft.api.booking.bookings.history import bookings_of_user
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.views.hidden_zones import is_hidden
from deskraft.api.core.views.last_days import as_known_to
from deskraft.api.core.views.seat_holders import with_pending_changes
from deskraft.api.core.views.serializers import seats_shown
from deskraft.api.delivery.calendars.fixed_desks import desks_on
from deskraft.node.archive.reader import ANY_TIME, Wanted
from deskraft.node.delivery.visits import as_visit
from deskraft.node.replica import Replica
from deskraft.statemachine.accounts.departures.dates import counted_desk
from deskraft.statemachine.booking.approval.held_places import approved_booking, approved_place
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.delivery.calendars.model import CalendarFeed
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from deskraft.statemachine.spaces.spaces.model import seat_name
from deskraft.statemachine.state import State

PAST_DAYS = 90
CANCELLED_DAYS = 30
DAYS_AHEAD = 92
# Events of a space's feed: 200 desks with two or three bookings on every day. The feed marks the days that it
# lacks.
MAX_SPACE_EVENTS = 50_000
MAX_EVENTS = 1_000  # Bookings in a user's feed. Above this, it keeps each organiser's newest, and says so.
MAX_SCANNED = 5_000  # Only this many of the user's newest bookings are considered for the feed.
DAY_MS = 24 * 3600 * 1000

# Per seat, the ids of its live bookings by UTC day.
SeatDays = Sequence[dict[int, tuple[str, ...]]]


class Selection(NamedTuple):
    """A feed's bookings. If a limit was reached, `missing_days` are the days, counted from 1970, that it
    lacks.

    `lacks_oldest` means that a user's feed lacks, or may lack, the bookings that were made first.
    """

    bookings: list[Booking]
    missing_days: range = range(0)
    lacks_oldest: bool = False


async def of_place(state: State, feed: CalendarFeed, now_ms: int) -> Selection:
    """Select the feed of a space or seat."""
    space = state.spaces.by_id[feed.space_id]
    if not feed.seat_id:
        seat_ids = [seat.id for seat in seats_shown(state, space, feed.user_id)]
    else:
        seat_ids = [] if is_hidden(state, feed.user_id, space.id, feed.seat_id) else [feed.seat_id]
    # The copies keep a booking that moves to another day meanwhile from being listed twice, or not at all.
    by_seat = (state.bookings.live_by_seat.get(seat_name(space.id, seat_id)) for seat_id in seat_ids)
    seats = [days.copy() for days in by_seat if days]
    shown = set(seat_ids)
    desks = [desk for desk in state.assignments.of_space(space.id) if desk.seat_id in shown]
    selection = await _by_day(state, seats, desks, now_ms, released=False)
    still_here = [
        booking
        async for booking in paced(selection.bookings)
        if booking.status in LIVE and booking.space_id == space.id and booking.seat_id in shown
    ]
    if state.requests.approved_by_seat:
        last_day = (selection.missing_days or [now_ms // DAY_MS + DAYS_AHEAD + 1])[0] - 1
        still_here = await _with_pending_changes(state, space.id, seat_ids, still_here, last_day)
    return selection._replace(bookings=still_here)


async def _with_pending_changes(
    state: State, space_id: str, seat_ids: list[str], bookings: list[Booking], last_day: int
) -> list[Booking]:
    """Add the approved places of pending changes. These keep the booking's id, so a request gets another."""
    by_seat: dict[str, list[Booking]] = {seat_id: [] for seat_id in seat_ids}
    async for booking in paced(bookings):
        by_seat[booking.seat_id].append(booking)
    held: list[Booking] = []
    async for seat_id, live in paced(by_seat.items(), weight=lambda item: len(item[1]) + 1):
        for part in with_pending_changes(state, space_id, seat_id, live):
            if part.start_cell // CELLS_PER_DAY <= last_day:
                is_added = part.status == "requested" and approved_place(state, part) is not None
                held.append(replace(part, id=f"{part.id}-{part.start_cell}") if is_added else part)
    return held


async def _by_day(
    state: State, seats: SeatDays, desks: Sequence[Assignment], now_ms: int, *, released: bool
) -> Selection:
    """Select whole days from yesterday on, as long as they fit into MAX_SPACE_EVENTS."""
    today = now_ms // DAY_MS
    days = range(today - 1, today + DAYS_AHEAD + 1)
    bookings: list[Booking] = []
    async for day in paced(days if seats or desks else (), weight=lambda _: len(seats) + 4 * len(desks)):
        ids = [seat[day] for seat in seats if day in seat]
        fixed = desks_on(state, desks, EPOCH_DAY + day, released=released)
        if len(bookings) + sum(map(len, ids)) + len(fixed) > MAX_SPACE_EVENTS:
            return Selection(bookings, missing_days=range(day, days.stop))
        async for of_seat in paced(ids, weight=len):
            bookings += filter(None, map(state.bookings.by_id.get, of_seat))
        bookings += fixed
    return Selection(bookings)


async def of_user(replica: Replica, user_id: str, now_ms: int) -> Selection:
    """Select a user's bookings and meetings, oldest first, and then the days of the user's fixed desks."""
    state, since_ms = replica.state, now_ms - PAST_DAYS * DAY_MS

    def fits(booking: Booking) -> bool:
        return booking.end_cell * CELL_MS >= since_ms and (
            as_visit(state, booking).status in LIVE
            or changed_ms(state, booking) >= now_ms - CANCELLED_DAYS * DAY_MS
        )

    archive_query = Wanted(ends=(since_ms // CELL_MS, ANY_TIME[1]))
    bookings, more = await bookings_of_user(replica, user_id).page(
        MAX_EVENTS + 1, archive_query, None, fits, MAX_SCANNED
    )
    if meetings := list(filter(fits, attended_by(replica.state, user_id))):
        bookings = sorted(bookings + meetings, key=lambda booking: -booking.created_at_ms)
    # A booking is one event of the user's calendar, which moves only once staff have approved the change.
    bookings = [approved_booking(state, booking) or booking for booking in bookings]
    known = as_known_to(state, user_id)
    fixed = [counted_desk(known, desk) for desk in state.assignments.of_user(user_id)]
    desks = await _by_day(state, (), fixed, now_ms, released=True)
    return Selection(
        [*reversed(_fair_selection(bookings)), *desks.bookings],
        desks.missing_days,
        lacks_oldest=more is not None or len(bookings) > MAX_EVENTS,
    )


def _fair_selection(newest_first: list[Booking]) -> list[Booking]:
    """Select up to MAX_EVENTS bookings by dropping the oldest of the organiser who has the most, so that
    invitations cannot push out the user's own bookings.
    """
    counts: Counter[str] = Counter()
    ranks = []
    for position, booking in enumerate(newest_first):
        counts[booking.user_id] += 1
        ranks.append((counts[booking.user_id], position))
    return [newest_first[position] for position in sorted(rank[1] for rank in sorted(ranks)[:MAX_EVENTS])]


def changed_ms(state: State, booking: Booking) -> int:
    """Return the time of the last change of a booking."""
    steps = state.bookings.history_of(booking)
    return steps[-1].at_ms if steps else booking.cancelled_at_ms or booking.created_at_ms
