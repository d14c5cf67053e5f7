"""The cancellation cutoff: the period before a booking's start in which its user can no longer cancel.

After the cutoff, a booking cannot be cancelled or moved to another time. A running booking can still be shortened, but time
inside the cutoff is not refunded. The cutoff does not apply to staff, to a booking disrupted by a closure or an unusable seat,
or to a waitlist promotion that came too late for the user to notice.
"""

from deskraft.statemachine import gates
from deskraft.statemachine.booking import deadlines, lost_time, policies
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.booking.policies import MINUTE_MS, LimitViolation
from deskraft.statemachine.limits import PROMOTION_NOTICE_MS, PROMOTION_RETURN_MS
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Limit
from deskraft.statemachine.store.tables import ApplyContext, Tables


def check_cancel_policy(
    tables: Tables, context: ApplyContext, actor_id: str, booking: Booking, instead: BookSeat | None = None
) -> LimitViolation | None:
    """Return the cutoff violation if the actor may no longer cancel or move the booking, or None.

    `instead` is the target of a move. If it covers all of the booking's time, nothing counts as cancelled. Only approved time
    counts, so an unapproved request can always be cancelled.
    """
    approved = approved_booking(tables, booking)
    if approved is None or not may_apply(tables, approved):
        return None
    if instead is not None and instead.space_id == approved.space_id:
        start_cell, end_cell = policies.range_of(instead)
        if start_cell <= approved.start_cell and approved.end_cell <= end_cell:
            return None
    minutes = _cutoff_minutes(tables, approved)
    if (
        not minutes
        or policies.is_staff(tables, actor_id, approved.space_id)
        or context.now_ms <= approved.start_cell * CELL_MS - minutes * MINUTE_MS
        or lost_time.is_disrupted(tables, approved, context.now_ms)
        or is_unseen_promotion(tables, approved, context.now_ms)
    ):
        return None
    return "too-late-to-cancel", Limit(minutes)


def refundable_from(tables: Tables, context: ApplyContext, actor_id: str, booking: Booking) -> int:
    """Return the first cell of a booking that is refunded if the actor gives the booking up now.

    For a running booking, the cutoff is measured from the current time. Inside the cutoff, nothing is refunded of a booking
    that has not begun or still awaits its check-in.
    """
    approved = approved_booking(tables, booking)
    if approved is None or check_cancel_policy(tables, context, actor_id, booking) is None:
        return 0
    if context.now_ms < approved.start_cell * CELL_MS or booking.id in tables.check_ins.expected:
        return approved.end_cell
    return lost_time.slot_end(
        tables, approved, context.now_ms + _cutoff_minutes(tables, approved) * MINUTE_MS
    )


def is_late_promotion(tables: Tables, booking: Booking, now_ms: int) -> bool:
    """Return whether a booking promoted from the waitlist now leaves its user too little time to cancel before the cutoff."""
    cutoff_ms = booking.start_cell * CELL_MS - _cutoff_minutes(tables, booking) * MINUTE_MS
    return now_ms > cutoff_ms - PROMOTION_NOTICE_MS


def is_unseen_promotion(tables: Tables, booking: Booking, now_ms: int) -> bool:
    """Return whether a late waitlist promotion can still be cancelled for free.

    That holds until `returnable_until_ms`, unless the user has changed the booking or checked in.
    """
    payment = tables.passes.payments.get(booking.id)
    return (
        payment is not None
        and payment.unseen
        and now_ms <= returnable_until_ms(tables, booking)
        and not is_checked_in(tables, booking)
    )


def returnable_until_ms(tables: Tables, booking: Booking) -> int:
    """Return the last time at which a late promotion can be cancelled for free.

    Its no-show is free, so giving it up before the check-in deadline must not cost more.
    """
    until_ms = booking.start_cell * CELL_MS + PROMOTION_RETURN_MS
    if tables.version < gates.PROMOTION_FREE_UNTIL_CHECK_IN:
        return until_ms
    return max(until_ms, deadlines.check_in_due_ms(tables, booking))


def may_apply(tables: Tables, booking: Booking) -> bool:
    """Return False if no policy can give this booking a cutoff. This is much cheaper than finding the booking's policy."""
    return booking.space_id in tables.spaces.with_cutoff or booking.user_id in tables.accounts.own_limits


def _cutoff_minutes(tables: Tables, booking: Booking) -> int:
    policy = policies.policy_for(tables, booking.user_id, booking.space_id, booking.seat_id)
    return 0 if policy is None else policy.cancel_cutoff_minutes
