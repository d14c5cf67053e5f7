"""Builds one day of a member's week: the bookings, the fixed desk, and an offer if the member has no usable desk."""

from collections.abc import Iterator
from datetime import date, timedelta
from itertools import islice

from msgspec.structs import replace

from deskraft.api.booking.week.offers import Offers
from deskraft.api.booking.week.team import (
    WHOLE_DAY,
    bookings_during,
    fixed_desks,
)
from deskraft.api.core.local_time import instant_of_cell, local_date, open_cells, zone_of
from deskraft.api.core.views.serializers import booking_view
from deskraft.statemachine.booking.assignments.days import weekday_bit, within
from deskraft.statemachine.booking.assignments.rules import booked_days
from deskraft.statemachine.booking.assignments.seating import usable_cells
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.wire.bookings import WhoView
from deskraft.wire.week import FixedDeskView, WeekDayView

MAX_A_DAY = 20  # The most bookings and meetings that one day lists.
MAX_SKIPPED_WEEKS = 3  # A series that skips more of its first dates does not count as repeating a day.
ZONES_APART = (
    26 * CELLS_PER_DAY // 24
)  # The most cells by which a date begins earlier or later in another time zone.


def _own_date(state: State, booking: Booking) -> date:
    return local_date(state.spaces.by_id[booking.space_id], booking.start_cell)


def _own_cells(state: State, booking: Booking, day: date) -> tuple[int, int]:
    """Return the cells of a date in the time zone of a booking's space."""
    return open_cells(state.spaces.by_id[booking.space_id].timezone, WHOLE_DAY, day)


def _starting_on(state: State, space: Space, user_id: str, day: date) -> Iterator[Booking]:
    """Yield the user's live bookings that start on a date of their own space."""
    begins, ends = open_cells(space.timezone, WHOLE_DAY, day)
    near = state.bookings.starting_in(user_id, begins - ZONES_APART, ends + ZONES_APART)
    return (booking for booking in near if _own_date(state, booking) == day)


def invitations(state: State, user_id: str) -> dict[date, list[Booking]]:
    """Return the meetings that the user is invited to and has not declined, by their local start date."""
    by_date: dict[date, list[Booking]] = {}
    for booking_id in state.meetings.by_member.get(user_id, ()):
        booking = state.bookings.by_id[booking_id]
        attendee = state.meetings.by_booking[booking_id].member(user_id)
        if booking.status in LIVE and attendee is not None and attendee.status == "invited":
            by_date.setdefault(_own_date(state, booking), []).append(booking)
    return by_date


def day_view(
    offers: Offers, day: date, meetings: list[Booking], teammates: list[WhoView]
) -> WeekDayView | None:
    """Return the view of a day, or None if the space is closed for the rest of it and the user has no booking.

    A booking in another space stands under its date there, because its hours are shown in that space's time zone.
    """
    state = offers.state
    space = offers.space
    reader_id = offers.purpose.actor_id
    user_id = offers.purpose.user_id
    now = offers.now_ms // CELL_MS
    begins, ends = open_cells(space.timezone, WHOLE_DAY, day)
    starts = offers.wanted_starts(day)

    def is_desk(booking: Booking) -> bool:
        return not state.spaces.is_room(booking.space_id, booking.seat_id)

    def takes_day(booking: Booking) -> bool:
        """The end of last night's booking does not count as a desk for this day."""
        own_begins, _ = _own_cells(state, booking, day)
        first_start = own_begins + (starts[0] - begins if starts else 0)
        return booking.start_cell >= own_begins or booking.end_cell > first_start

    def is_listed(booking: Booking) -> bool:
        own_begins, own_ends = _own_cells(state, booking, day)
        is_left = max(booking.start_cell, own_begins, now) < min(booking.end_cell, own_ends)
        return is_left and (takes_day(booking) or own_begins <= now)

    own = list(filter(is_listed, bookings_during(state, user_id, begins - ZONES_APART, ends + ZONES_APART)))
    bookings = [*own, *(meeting for meeting in meetings if meeting.end_cell > now)]
    fixed = next((desk for desk in fixed_desks(state, user_id, day) if desk.end_cell > now), None)
    if fixed is not None and state.departures.is_gone_on(user_id, day.toordinal()):
        fixed = None
    if not (bookings or fixed or offers.is_open(day)):
        return None
    bookings.sort(key=lambda booking: (booking.start_cell, booking.id))
    has_desk = any(is_desk(booking) and takes_day(booking) for booking in own)
    series_goes_on = any(_series_goes_on(state, booking) for booking in own[:MAX_A_DAY] if is_desk(booking))
    series_follows = has_desk and any(map(is_desk, _later_series_dates(state, space, user_id, day)))
    view = WeekDayView(
        date=day.isoformat(),
        bookings=[
            booking_view(booking, state, booking.status, reader_id) for booking in bookings[:MAX_A_DAY]
        ],
        fixed_desk=None if fixed is None else _fixed_view(state, fixed, now),
        team=teammates,
        waiting=_is_waiting(state, user_id, space.id, range(begins, ends)),
        repeats=has_desk and any(map(is_desk, _starting_on(state, space, user_id, day + timedelta(7)))),
        in_series=series_goes_on or series_follows,
    )
    if has_desk:
        return view
    if fixed is None:
        if user_id in state.assignments.by_user:
            view = replace(view, given_away=_given_away(offers, day))
        return offers.add_to(view, day, starts, offers.habit.seat_id)
    if fixed.space_id != space.id:
        return view
    return offers.add_to(view, day, _starts_to_replace(offers, fixed, starts), fixed.seat_id)


def _given_away(offers: Offers, day: date) -> FixedDeskView | None:
    """Return the member's fixed desk in this space, if the day is released, unbooked and in service."""
    state, space, user_id, ordinal = offers.state, offers.space, offers.purpose.user_id, day.toordinal()
    if state.departures.is_gone_on(user_id, ordinal):
        return None
    for desk in state.assignments.of_user(user_id):
        is_its_day = desk.first_day <= ordinal <= desk.last_day and desk.weekdays & weekday_bit(ordinal)
        is_released = desk.space_id == space.id and is_its_day and within(desk.released, ordinal, ordinal)
        if not is_released or booked_days(state, desk, ordinal, ordinal, offers.now_ms):
            continue
        if not state.occupancy.out_of_service(
            space.id, desk.seat_id, *open_cells(space.timezone, WHOLE_DAY, day)
        ):
            label = state.spaces.labels_of(space).get(desk.seat_id, desk.seat_id)
            return FixedDeskView(desk.id, space.id, desk.seat_id, label)
    return None


def _series_goes_on(state: State, booking: Booking) -> bool:
    series = state.series.of(booking)
    if series is None:
        return False
    week_later = booking.start_cell + 7 * CELLS_PER_DAY
    unarchived = filter(None, map(state.bookings.by_id.get, reversed(series.booking_ids)))
    return any(other.status in LIVE and other.start_cell > week_later for other in unarchived)


def _later_series_dates(state: State, space: Space, user_id: str, day: date) -> Iterator[Booking]:
    """Yield the user's dates of a series on this weekday after next week, which a series may skip for a holiday."""
    for skipped_weeks in range(1, MAX_SKIPPED_WEEKS + 1):
        bookings = islice(
            _starting_on(state, space, user_id, day + timedelta(weeks=1 + skipped_weeks)), MAX_A_DAY
        )
        yield from filter(state.series.of, bookings)


def _is_waiting(state: State, user_id: str, space_id: str, cells: range) -> bool:
    entries = (state.waitlist.by_id[entry_id] for entry_id in state.waitlist.by_user.get(user_id, ()))
    return any(
        entry.status == "waiting" and entry.want.space_id == space_id and entry.want.start_cell in cells
        for entry in entries
    )


def _is_usable(state: State, fixed: Booking, start_cell: int, end_cell: int) -> bool:
    """Return whether the holder can use the fixed desk wherever its day overlaps a range of cells."""
    start_cell = max(start_cell, fixed.start_cell)
    end_cell = min(end_cell, fixed.end_cell)
    if start_cell >= end_cell:
        return True
    usable = usable_cells(state, state.assignments.by_id[fixed.id], start_cell, end_cell)
    return usable.bit_count() == end_cell - start_cell


def _starts_to_replace(offers: Offers, fixed: Booking, starts: list[int]) -> list[int]:
    """Return the wanted slots from the first to the last in which the fixed desk cannot be used."""
    if _is_usable(offers.state, fixed, fixed.start_cell, fixed.end_cell):
        return []
    slot_cells = offers.space.slot_cells
    lost = [cell for cell in starts if not _is_usable(offers.state, fixed, cell, cell + slot_cells)]
    if not lost:
        return []
    return [cell for cell in starts if lost[0] <= cell <= lost[-1]]


def _fixed_view(state: State, fixed: Booking, now_cell: int) -> FixedDeskView:
    space = state.spaces.by_id[fixed.space_id]
    zone = zone_of(space.timezone)
    return FixedDeskView(
        assignment_id=fixed.id,
        space_id=space.id,
        seat_id=fixed.seat_id,
        seat_label=state.spaces.labels_of(space).get(fixed.seat_id, fixed.seat_id),
        starts_at=instant_of_cell(fixed.start_cell, zone),
        ends_at=instant_of_cell(fixed.end_cell, zone),
        unavailable=not _is_usable(state, fixed, now_cell, fixed.end_cell),
    )
