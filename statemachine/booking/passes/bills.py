"""Computes what a booking owes after a change. The `after_` functions return the payment with its new dues, ready to be settled.

`principles.py` has the rules that they apply.
"""

from collections import Counter

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking import lost_time
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.bookings.model import Attendance, Booking, BookSeat
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.booking.lost_time import Ranges
from deskraft.statemachine.booking.passes import charge_replay, prices, principles
from deskraft.statemachine.booking.passes.dues import (
    Dues,
    Item,
    difference,
    intersection,
    item_of,
    outside,
    union,
    within,
)
from deskraft.statemachine.booking.passes.model import PAID_ELSEWHERE, Cause, Payment
from deskraft.statemachine.booking.passes.tariff import Tariff
from deskraft.statemachine.booking.passes.units import is_per_date
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MINUTES
from deskraft.statemachine.store.tables import ApplyContext, Tables

Bill = tuple[Payment, Cause]  # The updated payment, and the cause recorded for any refund.


def payment_of(tables: Tables, booking: Booking) -> Payment:
    """Return the payment of a booking, or an empty payment if the booking costs nothing."""
    return tables.passes.payments.get(booking.id) or Payment(
        booking.id, booking.user_id, dues=(), approved_dues=(), paid=()
    )


def prepaid_dues(payment: Payment) -> Dues:
    """Return the dues that were paid for elsewhere. Such hours pay for the beginning of their date's time."""
    left: Counter[Item] = Counter()
    for paid in payment.paid:
        if paid.account_number == PAID_ELSEWHERE:
            left[Item(paid.key.unit, paid.space_id, paid.day)] += paid.lot.amount
    dues: Dues = ()
    for due in payment.dues:
        amount = left[item_of(due)]
        if amount > 0 and is_per_date(due.unit):
            dues += (due,)
        elif amount > 0:
            dues += within((due,), 0, due.start_cell + amount // CELL_MINUTES)
            left[item_of(due)] -= (due.end_cell - due.start_cell) * CELL_MINUTES
    return dues


def after_change(
    tables: Tables,
    context: ApplyContext,
    actor_id: str,
    before: Booking,
    want: BookSeat | int,
    *,
    waits: bool,
) -> Bill:
    """Return the bill for moving a booking to `want`, or for ending it early if `want` is an end cell.

    `waits` means that the booking keeps its approved seat and time until staff decides on the change.
    """
    payment = payment_of(tables, before)
    approved_dues = prices.approved_dues(tables, before)
    lost = lost_time.lost_ranges(tables, approved_booking(tables, before) or before, payment.affected_ms)
    payment = principles.past_loss_stays_lost(tables, payment, lost, context.now_ms)
    owed = principles.lost_time_costs_nothing(approved_dues, lost)
    if isinstance(want, BookSeat):
        wanted = _dues_of_move(tables, context, actor_id, before, want, lost)
    elif before.status == "confirmed":
        wanted = within(owed, 0, want)
    else:
        wanted = within(payment.dues, 0, want)
    binding = principles.time_inside_cutoff(tables, context, actor_id, before, owed)
    forfeited = principles.lost_time_costs_nothing(intersection(payment.dues, payment.forfeited), lost)
    dues = union(forfeited, binding, wanted)
    dues = _cap_unchecked_change(tables, before, want, dues, waits=waits)
    is_kept_whole = tables.version >= gates.PREPAID_FOLLOWS_FREE_MOVE and not (waits or binding or forfeited)
    if is_kept_whole and isinstance(want, BookSeat):
        dues = _prepaid_on_free_seat(tables, before, want) or dues
    if not waits:
        given_up = within(difference(binding, wanted), principles.next_cell(context.now_ms))
        forfeited = union(forfeited, given_up)
        approved_dues = ()
    unseen = principles.stays_unseen(tables, actor_id, payment, before, want)
    payment = replace(payment, dues=dues, approved_dues=approved_dues, forfeited=forfeited, unseen=unseen)
    if lost:
        return payment, "unavailable"
    if principles.is_by_staff(tables, actor_id, payment, before):
        return payment, "staff"
    return payment, ""


def _dues_of_move(
    tables: Tables, context: ApplyContext, actor_id: str, before: Booking, want: BookSeat, lost: Ranges
) -> Dues:
    """Return the dues of the new seat and time, without the lost time that has passed."""
    payment = payment_of(tables, before)
    now_ms = context.now_ms
    is_replacement = principles.is_free_replacement(tables, actor_id, payment, before, now_ms)
    dues = principles.change_costs_what_it_adds(
        tables, actor_id, payment, before, want, now_ms, is_replacement=is_replacement
    )
    if tables.version < gates.LOSS_RECORDED:
        return charge_replay.without_past_loss(dues, lost, principles.next_cell(now_ms))
    return principles.lost_time_costs_nothing(dues, lost_time.elapsed(lost, now_ms))


def _prepaid_on_free_seat(tables: Tables, before: Booking, want: BookSeat) -> Dues:
    """Return the time that an imported payment covers after a move to a seat that costs no pass.

    The booking needs that payment again if its owner's flat rate ends.
    """
    prepaid = [paid for paid in payment_of(tables, before).paid if paid.account_number == PAID_ELSEWHERE]
    if not prepaid:
        return ()
    tariff = Tariff(tables, before.user_id, want.space_id, before)
    unit = tariff.unit_if_charged(want.seat_id)
    prepaid = [paid for paid in prepaid if paid.key.unit == unit]
    dues = () if tariff.unit_of(want.seat_id) else prices.price(tables, unit, want)
    if not is_per_date(unit):
        return within(dues, 0, want.start_cell + sum(paid.lot.amount for paid in prepaid) // CELL_MINUTES)
    # A desk day that another booking shares cannot move, and the new date must not cost a real pass instead.
    paid_days = tables.passes.paid_days
    shared = {
        (paid.space_id, paid.day)
        for paid in prepaid
        if len(paid_days.get((before.user_id, paid.space_id, paid.day), ())) > 1
    }
    staying = tuple(due for due in dues if (due.space_id, due.day) in shared)
    return union(staying, difference(dues, staying)[: len(prepaid) - len(shared)])


def _cap_unchecked_change(
    tables: Tables, before: Booking, want: BookSeat | int, dues: Dues, *, waits: bool
) -> Dues:
    """Limit the dues to the time that is already paid for, if the change skips the balance check.

    Leaving early skips the check, and so does a move to a seat that costs no pass.
    """
    current_dues = payment_of(tables, before).dues
    approved_dues = prices.approved_dues(tables, before)
    if isinstance(want, BookSeat):
        if Tariff(tables, before.user_id, want.space_id).unit_of(want.seat_id) is not None:
            return dues
        return intersection(approved_dues or current_dues, dues)
    if waits or approved_booking(tables, before) is None:
        return intersection(current_dues, dues)
    return intersection(approved_dues, dues)


def after_approval(tables: Tables, booking: Booking, payment: Payment) -> Bill:
    """Return the bill after staff has approved a request."""
    dues = payment.dues
    is_moved = payment.approved_dues and not outside(dues, booking.start_cell, booking.end_cell)
    if is_moved and not payment.forfeited and tables.version >= gates.PREPAID_FOLLOWS_FREE_MOVE:
        dues = _prepaid_on_free_seat(tables, booking, prices.request_for(booking)) or dues
    return replace(payment, dues=dues, approved_dues=()), ""


def after_decline(payment: Payment) -> Bill:
    """Return the bill after staff has declined a pending change, or the change has expired."""
    dues = payment.approved_dues or intersection(payment.dues, payment.forfeited)
    return replace(payment, dues=dues, approved_dues=()), "declined"


def after_losing_approved(payment: Payment, requested: Booking, approved: Booking) -> Bill:
    """Return the bill of a pending change whose approved place is taken away: the requested time alone."""
    here = (due for due in payment.dues if due.space_id == requested.space_id)
    forfeited = outside(intersection(payment.dues, payment.forfeited), approved.start_cell, approved.end_cell)
    dues = union(forfeited, within(here, requested.start_cell, requested.end_cell))
    payment = replace(payment, dues=dues, approved_dues=(), forfeited=forfeited, affected_ms=0)
    return payment, "unavailable"


def after_end(
    tables: Tables,
    context: ApplyContext,
    before: Booking,
    ended: Booking,
    actor_id: str,
    *,
    revoked: bool,
    attendance: Attendance = "",
) -> Bill:
    """Return the bill for a cancelled, released or declined booking. `revoked` means that a change of the space cancelled it.

    Staff who report an `attendance` correct no mistake, so the booking is billed as if its owner or the check-in timer had ended it.
    """
    payment = payment_of(tables, before)
    now_ms = context.now_ms
    place = approved_booking(tables, before) or before
    lost = lost_time.lost_ranges(tables, place, payment.affected_ms, revoked_ms=now_ms if revoked else 0)
    by_staff = not attendance and principles.is_by_staff(tables, actor_id, payment, before)
    cause = _cause_of_end(tables, before, ended, lost, now_ms, by_staff=by_staff)
    if cause == "unavailable" and (attendance == "absent" or before.id in tables.check_ins.expected):
        charged_until = 0  # The owner has not come to a seat that was unusable.
    else:
        charged_until = _charged_until(
            tables, before, ended, cause, now_ms, by_staff=by_staff and not revoked
        )
    approved_dues = prices.approved_dues(tables, before)
    owed = principles.lost_time_costs_nothing(approved_dues or payment.dues, lost)
    used = within(intersection(owed, approved_dues), 0, charged_until)
    dues = union(used, intersection(owed, payment.forfeited))
    forfeited = intersection(dues, payment.forfeited)
    return Payment(payment.booking_id, payment.user_id, dues, (), payment.paid, forfeited), cause


def _cause_of_end(
    tables: Tables, before: Booking, ended: Booking, lost: Ranges, now_ms: int, *, by_staff: bool
) -> Cause:
    if ended.status == "declined":
        return "declined"
    if lost or lost_time.is_disrupted(tables, approved_booking(tables, before) or before, now_ms):
        return "unavailable"
    if by_staff:
        return "staff"
    if principles.is_late_promotion_returned(tables, before, ended, now_ms):
        return "promotion"
    return ""


def _charged_until(
    tables: Tables, before: Booking, ended: Booking, cause: Cause, now_ms: int, *, by_staff: bool
) -> int:
    """Return the cell up to which an ended booking pays for its approved time, or 0 if all of that time is refunded."""
    approved = approved_booking(tables, before)
    if approved is None or cause == "promotion":
        return 0
    if by_staff and principles.staff_can_refund_in_full(tables, before, now_ms):
        return 0
    if ended.status == "released":
        return MAX_CELL  # A no-show pays in full.
    if (
        used_cells(ended)
        or approved.start_cell != before.start_cell
        or before.id in tables.bookings.continuations
    ):
        return lost_time.slot_end(tables, approved, now_ms)
    return 0


def after_disruption(tables: Tables, booking: Booking) -> Bill:
    """Return the bill for a finished booking that was kept despite a closure or a seat outage."""
    payment = payment_of(tables, booking)
    lost = _refundable_loss(tables, booking, payment)
    dues = principles.lost_time_costs_nothing(payment.dues, lost)
    approved_dues = principles.lost_time_costs_nothing(payment.approved_dues, lost)
    return replace(payment, dues=dues, approved_dues=approved_dues, affected_ms=0), "unavailable"


def _refundable_loss(tables: Tables, booking: Booking, payment: Payment) -> Ranges:
    if booking.status == "requested" and tables.version >= gates.LOSS_REFUNDED_DURING_CHANGE:
        booking = approved_booking(tables, booking) or booking
    if booking.status != "confirmed":
        return []
    lost = lost_time.lost_ranges(tables, booking, payment.affected_ms)
    if principles.is_used_despite_loss(tables, booking, payment, lost):
        return []
    return lost
