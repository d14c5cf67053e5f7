"""Check-in and approval deadlines that pass while the cluster is down.

Users cannot check in, and staff cannot approve, during an outage. From rules version 3 on, a deadline whose timer fires more
than LATE_MS late is therefore restarted. It is restarted only once, so that repeated outages cannot hold a seat for ever.
"""

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.bookings.history import placed_at_ms
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookSeat, DayGrid
from deskraft.statemachine.booking.checkin.model import PendingCheckIn
from deskraft.statemachine.limits import LATE_MS
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import Tables

DEFAULT_GRACE_MINUTES = 15  # How long a seat is held in a space that has no grace period.


def check_in_due_ms(tables: Tables, booking: Booking) -> int:
    """Return the time at which the booking is released unless its holder checks in, or 0 if there is no such deadline."""
    pending = tables.check_ins.expected.get(booking.id)
    if pending is None or booking.status not in LIVE or not grace_ms_of(tables, booking):
        return 0
    return pending.due_ms if pending.due_ms < booking.end_cell * CELL_MS else 0


def is_overdue(tables: Tables, booking: Booking) -> bool:
    """Return whether the space has a grace period, and the period after the booking's start is over."""
    return 0 < grace_ms_of(tables, booking) <= tables.now_ms - booking.start_cell * CELL_MS


def restart_grace(tables: Tables, booking_id: str) -> bool:
    """Restart a check-in grace period if its timer fired late. Return whether it was restarted."""
    booking = tables.bookings.by_id[booking_id]
    return awaits_restart(tables, booking) and grant_grace(tables, booking)


def awaits_restart(tables: Tables, booking: Booking) -> bool:
    """Return whether the check-in deadline of an expected booking has passed during an outage, for the first time."""
    pending = tables.check_ins.expected[booking.id]
    return not pending.restarted and _is_late(tables, booking, pending.due_ms)


def grant_grace(tables: Tables, booking: Booking) -> bool:
    """Set the check-in deadline to a full grace period from now. Return False if the space has no grace period."""
    grace_ms = grace_ms_of(tables, booking)
    if grace_ms:
        tables.check_ins.put_expected(PendingCheckIn(booking.id, tables.now_ms + grace_ms, restarted=True))
        tables.changes.note(booking.user_id)
    return bool(grace_ms)


def restart_approval(tables: Tables, booking_id: str) -> bool:
    """Restart an approval deadline if its timer fired late. Return whether it was restarted.

    The request expires at the booking's start at the latest, or at its end if the booking has already begun.
    """
    request, booking = tables.requests.open[booking_id], tables.bookings.by_id[booking_id]
    if request.restarted or not _is_late(tables, booking, request.due_ms):
        return False
    grid = DayGrid(rules_revision="", slot_cells=booking.end_cell - booking.start_cell, windows=())
    place = BookSeat(booking.id, booking.space_id, booking.seat_id, booking.start_cell, 1, grid)
    due_ms = policies.approval_due_ms(tables, booking.user_id, booking.user_id, place)
    if not due_ms:  # Approval is no longer required for this seat, but the request still needs a decision.
        last_cell = booking.start_cell if booking.start_cell * CELL_MS > tables.now_ms else booking.end_cell
        due_ms = min(tables.now_ms + request.due_ms - placed_at_ms(tables, booking), last_cell * CELL_MS)
    if (approved := request.approved) is not None and approved.start_cell != booking.start_cell:
        # Check-in is impossible while the change is pending, so its deadline must not be later than the approved start.
        due_ms = min(due_ms, approved.start_cell * CELL_MS)
        if due_ms <= tables.now_ms:
            return False
    tables.requests.put(replace(request, due_ms=due_ms, restarted=True))
    return True


def _is_late(tables: Tables, booking: Booking, due_ms: int) -> bool:
    return (
        tables.version >= gates.DEADLINE_RESTARTS
        and due_ms + LATE_MS < tables.now_ms < booking.end_cell * CELL_MS
    )


def grace_ms_of(tables: Tables, booking: Booking) -> int:
    """Return the grace period that applies to a booking, or 0 if it cannot be released.

    A late promotion keeps its deadline when the space's is removed. Otherwise a user who never saw it would
    be charged.
    """
    rule = tables.check_ins.rules.get(booking.space_id)
    if rule is not None and rule.grace_minutes:
        return rule.grace_minutes * policies.MINUTE_MS
    if tables.version < gates.PROMOTION_FREE_UNTIL_CHECK_IN or booking.id not in tables.check_ins.expected:
        return 0
    payment = tables.passes.payments.get(booking.id)
    return DEFAULT_GRACE_MINUTES * policies.MINUTE_MS if payment is not None and payment.unseen else 0
