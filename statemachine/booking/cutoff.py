"""The cancellation cutoff: from when on a booking binds its user.

Inside it a booking cannot be cancelled or moved away. A running one can still give time back, but that time stays paid. The cutoff does
not bind staff, a booking that the office has disrupted, or a promotion from the waitlist that came too late to be noticed.
"""

from __future__ import annotations

from deskraft.statemachine.booking import lost_time, policies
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
    """The policy the actor would break by cancelling a booking or moving it away, or None.

    `instead` is the target of a move: if it covers all of the booking's time, nothing counts as cancelled. Only what is
    approved counts: a request can be cancelled at any time.
    """
    approved = approved_booking(tables, booking)
    if approved is None:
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
    """The first cell of a booking that is refunded if the actor gives it back now.

    The cutoff moves along with a running booking. One that has not begun, or whose check-in is outstanding, is bound as a whole.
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
    """Whether a booking that the waitlist makes now leaves its user too little time to cancel it."""
    cutoff_ms = booking.start_cell * CELL_MS - _cutoff_minutes(tables, booking) * MINUTE_MS
    return now_ms > cutoff_ms - PROMOTION_NOTICE_MS


def is_unseen_promotion(tables: Tables, booking: Booking, now_ms: int) -> bool:
    """Whether a late promotion can still be given back: its user has neither changed it nor checked in, and it has hardly begun."""
    payment = tables.passes.payments.get(booking.id)
    return (
        payment is not None
        and payment.unseen
        and now_ms <= booking.start_cell * CELL_MS + PROMOTION_RETURN_MS
        and not is_checked_in(tables, booking)
    )


def _cutoff_minutes(tables: Tables, booking: Booking) -> int:
    policy = policies.policy_for(tables, booking.user_id, booking.space_id, booking.seat_id)
    return 0 if policy is None else policy.cancel_cutoff_minutes
