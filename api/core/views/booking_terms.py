"""The terms that a booking's view states: the cancellation deadline, and the passes that paid for the booking."""

from collections.abc import Sequence
from operator import attrgetter
from typing import NamedTuple

from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.views.last_days import as_known_to
from deskraft.statemachine.booking import cutoff, lost_time, policies
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookSeat
from deskraft.statemachine.booking.passes import bills, debts
from deskraft.statemachine.booking.passes.dues import amounts, difference
from deskraft.statemachine.booking.passes.model import NEVER_MS, PAID_ELSEWHERE, Paid
from deskraft.statemachine.booking.passes.units import in_units
from deskraft.statemachine.booking.repricing.rules import coming_bill, is_waived
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State
from deskraft.wire.bookings import ComingCostView, PaidView


class Terms(NamedTuple):
    """A booking's terms. `cancel_by_ms` is 0 if the owner can cancel until the end."""

    cancel_by_ms: int
    paid: PaidView | None
    will_cost: ComingCostView | None = None


NO_TERMS = Terms(0, None)
_ID, _SPACE_ID, _USER_ID = attrgetter("id"), attrgetter("space_id"), attrgetter("user_id")


def may_have_terms(state: State, bookings: Sequence[Booking]) -> bool:
    """Return False if none of the bookings has terms. A list asks this once, instead of calling `terms_of` for each row."""
    return not (
        state.passes.payments.keys().isdisjoint(map(_ID, bookings))
        and not state.price_marks.to_reprice
        and state.spaces.with_cutoff.isdisjoint(map(_SPACE_ID, bookings))
        and state.accounts.own_limits.keys().isdisjoint(map(_USER_ID, bookings))
    )


def have_unsettled_terms(state: State, bookings: Sequence[Booking]) -> bool:
    """Return whether a change of a plan or of a flat rate can alter the terms of one of the bookings."""
    payments = filter(None, map(state.passes.payments.get, map(_ID, bookings)))
    is_drawn = any(paid.lot.drawn for payment in payments for paid in payment.paid)
    return is_drawn or not state.price_marks.to_reprice.keys().isdisjoint(map(_ID, bookings))


def terms_of(state: State, booking: Booking, status: str) -> Terms:
    """Return the terms of a booking with this displayed status. A completed booking has none."""
    if status not in LIVE:
        if status == "completed" or booking.id not in state.passes.payments:
            return NO_TERMS
        return Terms(0, _paid(state, booking))
    if booking.id in state.price_marks.to_reprice:
        return Terms(_cancel_by_ms(state, booking), _paid(state, booking), _will_cost(state, booking))
    if booking.id not in state.passes.payments and not cutoff.may_apply(state, booking):
        return NO_TERMS
    return Terms(_cancel_by_ms(state, booking), _paid(state, booking))


def cutoff_ms(state: State, user_id: str, place: Booking | BookSeat) -> int:
    """Return the time until which the user's policy allows cancelling this seat and time, or 0 if it has no cutoff."""
    policy = policies.policy_for(state, user_id, place.space_id, place.seat_id)
    if policy is None or not policy.cancel_cutoff_minutes:
        return 0
    if user_id not in state.accounts.users or policies.is_staff(state, user_id, place.space_id):
        return 0  # Staff are exempt, and only staff cancel for a guest.
    return place.start_cell * CELL_MS - policy.cancel_cutoff_minutes * policies.MINUTE_MS


def _cancel_by_ms(state: State, booking: Booking) -> int:
    """Return the last time at which `cutoff.check_cancel_policy` lets the owner cancel, or 0."""
    approved = approved_booking(state, booking)
    if approved is None:
        return 0
    deadline_ms = cutoff_ms(state, booking.user_id, approved)
    if not deadline_ms or lost_time.is_disrupted(state, approved, state.now_ms):
        return 0
    if cutoff.is_unseen_promotion(state, approved, deadline_ms):
        return cutoff.returnable_until_ms(state, approved)
    return deadline_ms


def has_paid(state: State, booking: Booking) -> bool:
    """Return whether passes have paid for a live booking, here or before it was imported."""
    payment = state.passes.payments.get(booking.id)
    return booking.status in LIVE and payment is not None and bool(payment.paid)


def shown_passes(state: State, booking: Booking) -> list[Paid]:
    """Return the passes that accounts have paid for a booking, in one unit. Its own desk hours outrank a shared desk day."""
    payment = state.passes.payments.get(booking.id)
    if payment is None:
        return []
    passes = [paid for paid in payment.paid if paid.account_number != PAID_ELSEWHERE]
    hours = [paid for paid in passes if paid.key.unit == "desk_hour"]
    return hours or [paid for paid in passes if paid.key.unit == passes[0].key.unit]


def _paid(state: State, booking: Booking) -> PaidView | None:
    passes = shown_passes(state, booking)
    if not passes:
        return None
    unit = passes[0].key.unit
    amount = sum(paid.lot.amount for paid in passes)
    expires_ms = min(paid.lot.expires_ms for paid in passes)
    expires_at = None if expires_ms == NEVER_MS else instant_of_ms(expires_ms)
    return PaidView(unit, in_units(unit, amount), expires_at, is_not_covered(state, booking, passes))


def _will_cost(state: State, booking: Booking) -> ComingCostView | None:
    bill = coming_bill(state, booking)
    if bill is None:
        return None
    unit = (bill.dues or bills.payment_of(state, booking).dues)[-1].unit
    costs = amounts(difference(bill.dues, bills.prepaid_dues(bill)))
    return ComingCostView(
        unit, in_units(unit, sum(cost for item, cost in costs.items() if item.unit == unit))
    )


def is_not_covered(state: State, booking: Booking, passes: list[Paid]) -> bool:
    """Return whether a booking has drawn passes for a date that no plan or flat rate pays in full.

    The owner reads this, so it does not depend on a staff list's last day.
    """
    known = as_known_to(state, booking.user_id)
    is_owed = any(paid.lot.drawn and _is_not_covered(known, paid) for paid in passes)
    return is_owed and not is_waived(state, booking)


def _is_not_covered(state: State, drawn: Paid) -> bool:
    account = state.passes.accounts.get(state.passes.key_of_source(drawn))
    if account is None or account.number != drawn.account_number:
        return False  # The account is deleted, so only the ledger shows what the plan has paid.
    return not debts.is_covered(state, account, drawn.day)
