"""Refunds the desks that a returning leaver could not use, because they began and ended during the block."""

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.departures import dates
from deskraft.statemachine.accounts.departures.model import Lockout
from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes.charging import refund_from
from deskraft.statemachine.booking.waitlist.rules import serve_again
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import LOCKOUT_DUE

BOOKING_WORK = 2  # Work units for examining one booking.


def follow_unblock(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Start the refunds, if the unblock undoes a last day. Call this while the user is still blocked.

    An earlier block by hand refunds nothing. A list can block during the last day itself.
    """
    departures = tables.departures
    if user_id not in departures.holding or tables.version < gates.UNDONE_LAST_DAY_REFUNDS:
        return
    if user_id not in tables.passes.payments_of or user_id in departures.lockouts:
        return
    departure = departures.by_user[user_id]
    day_before = departure.last_day - 1 if departure.by_list else departure.last_day
    earliest_ms = dates.block_ms(tables, context, day_before, by_list=False)
    since_cell = max(earliest_ms, tables.accounts.statuses[user_id].blocked_at_ms) // CELL_MS
    bookings = len(tables.bookings.by_user.get(user_id, ()))
    departures.put_lockout(Lockout(user_id, since_cell, context.now_ms // CELL_MS, context.now_ms, bookings))


@timer_handler(LOCKOUT_DUE)
def refund(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Examine the user's bookings from the newest to the oldest, as far as the work budget allows."""
    lockout = tables.departures.lockouts[user_id]
    booking_ids = tables.bookings.by_user.get(user_id, ())
    unchecked = min(lockout.unchecked, len(booking_ids))
    while unchecked and not context.exhausted:
        unchecked -= 1
        context.work += BOOKING_WORK
        booking = tables.bookings.by_id[booking_ids[unchecked]]
        if booking.id in tables.passes.payments and _was_locked_out(tables, lockout, booking):
            refund_from(tables, context, booking, lockout.since_cell)
    tables.departures.put_lockout(replace(lockout, due_ms=context.now_ms, unchecked=unchecked))
    serve_again(tables, context, user_id)


def _was_locked_out(tables: Tables, lockout: Lockout, booking: Booking) -> bool:
    return (
        lockout.since_cell <= tables.bookings.stay_start(booking)
        and booking.end_cell <= lockout.until_cell
        and not tables.spaces.is_room(booking.space_id, booking.seat_id)
        and not history.is_checked_in(tables, booking)
    )
