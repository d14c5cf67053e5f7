"""When a booking without a check-in becomes a no-show. The check-in timer and the front desk share these rules."""

from collections.abc import Callable

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.users.model import NOBODY
from deskraft.statemachine.booking import deadlines, lost_time
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.policies import MINUTE_MS
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.store.tables import Tables

type FindStays = Callable[[Tables, str, range], dict[tuple[str, str, int], Booking]]


def excused_until(tables: Tables, booking: Booking, now_ms: int) -> int | None:
    """Return None unless a closure or an unusable seat has disrupted the booking, which is then never a no-show.

    For a disrupted booking, return its first usable cell, or 0 if its start was usable.
    """
    approved = approved_booking(tables, booking) or booking
    lost = lost_time.lost_ranges(tables, approved)
    if lost and lost[0][0] == approved.start_cell:
        return lost[0][1]
    return 0 if lost or lost_time.is_disrupted(tables, approved, now_ms) else None


def stays_of(tables: Tables, user_id: str, days: range) -> dict[tuple[str, str, int], Booking]:
    """Return the approved places of a user's bookings on these UTC days, by space, seat and end."""
    ids = tables.bookings.live_during(user_id, days)
    places = (approved_booking(tables, tables.bookings.by_id[booking_id]) for booking_id in ids)
    return {(place.space_id, place.seat_id, place.end_cell): place for place in places if place}


def is_carried_over(tables: Tables, booking: Booking, now_ms: int, stays: FindStays = stays_of) -> bool:
    """Return whether the user has checked in to an earlier booking of the seat, with no gap up to this one.

    Only the last day is searched. Nobody can stay at a seat that is unusable at the booking's start.
    A list passes a cached `stays_of`, because one host may hold every seat.
    """
    approved = approved_booking(tables, booking)
    if tables.version < gates.CHECK_IN_CARRIES_OVER or approved is None or booking.user_id in NOBODY:
        return False
    cell, seat = approved.start_cell, (approved.space_id, approved.seat_id)
    by_end = stays(tables, booking.user_id, days_of(cell - CELLS_PER_DAY, cell))
    while (earlier := by_end.get((*seat, cell))) is not None:
        if is_checked_in(tables, earlier):
            return not excused_until(tables, booking, now_ms)
        cell = earlier.start_cell
    return False


def markable_from_ms(tables: Tables, booking: Booking, now_ms: int) -> int:
    """Return the time from which staff can mark a live booking without a check-in as a no-show."""
    timed_grace_ms = deadlines.grace_ms_of(tables, booking)
    grace_ms = timed_grace_ms or deadlines.DEFAULT_GRACE_MINUTES * MINUTE_MS
    timer_ms = 0
    if timed_grace_ms and (pending := tables.check_ins.expected.get(booking.id)):
        timer_ms = now_ms + grace_ms if deadlines.awaits_restart(tables, booking) else pending.due_ms
    expected_ms = max(booking.start_cell * CELL_MS, booking.created_at_ms)
    usable_from = excused_until(tables, booking, now_ms)
    if usable_from and usable_from < booking.end_cell:
        expected_ms = max(expected_ms, usable_from * CELL_MS)
    return max(expected_ms + grace_ms, timer_ms)
