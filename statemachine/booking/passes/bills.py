"""Computes what a booking owes after a change. The `after_` functions return the payment with its new dues, ready to be settled.

- Time lost to a closure or an unusable seat costs nothing (`lost_time.py`). Nor does the seat that staff give in its place.
- A change is charged for the time that it adds. Time that it gives up is refunded, unless that time was used or lies inside the
  cancellation cutoff (`cutoff.py`).
"""

from __future__ import annotations

from collections import Counter

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking import cutoff, lost_time, policies
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.booking.passes import prices
from deskraft.statemachine.booking.passes.dues import Dues, difference, intersection, outside, union, within
from deskraft.statemachine.booking.passes.model import Cause, Payment
from deskraft.statemachine.limits import MAX_CELL, STAFF_UNDO_MS
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import ApplyContext, Tables

Bill = tuple[Payment, Cause]  # The updated payment, and the cause recorded for any refund.


def payment_of(tables: Tables, booking: Booking) -> Payment:
    """Return the payment of a booking, or an empty payment if the booking costs nothing."""
    return tables.passes.payments.get(booking.id) or Payment(booking.id, booking.user_id, (), (), ())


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
    payment, now_cell = payment_of(tables, before), -(-context.now_ms // CELL_MS)
    approved, approved_dues = approved_booking(tables, before), prices.approved_dues(tables, before)
    lost = lost_time.lost_ranges(tables, approved or before, payment.affected_ms)
    owed = _without_lost(approved_dues, lost)
    if tables.version >= gates.LOSS_RECORDED and payment.affected_ms:
        payment = replace(
            payment, lost=tuple(lost_time.elapsed(lost, context.now_ms)), recorded_ms=context.now_ms
        )
    if isinstance(want, BookSeat):
        is_replacement = (
            tables.version >= gates.FREE_REPLACEMENT
            and _is_by_staff(tables, actor_id, payment, before)
            and lost_time.is_disrupted(tables, approved or before, context.now_ms)
        )
        requested_dues = _price_of_change(tables, before, want, context.now_ms, is_replacement=is_replacement)
        if tables.version >= gates.LOSS_RECORDED:
            requested_dues = _without_lost(requested_dues, lost_time.elapsed(lost, context.now_ms))
        else:
            for start, end in lost:
                requested_dues = outside(requested_dues, start, min(end, now_cell))
    else:
        requested_dues = within(owed if before.status == "confirmed" else payment.dues, 0, want)
    binding = within(owed, 0, max(now_cell, cutoff.refundable_from(tables, context, actor_id, before)))
    forfeited = _without_lost(intersection(payment.dues, payment.forfeited), lost)
    dues = union(forfeited, binding, requested_dues)
    # Leaving early cannot be refused, so it must not require additional passes.
    if not isinstance(want, BookSeat):
        dues = intersection(payment.dues if waits or approved is None else approved_dues, dues)
    elif prices.Tariff(tables, before.user_id, want.space_id).unit_of(want.seat_id) is None:
        # A move to a seat that costs no pass skips the balance check, so it must not require additional passes.
        dues = intersection(approved_dues or payment.dues, dues)
    if not waits:
        forfeited = union(forfeited, within(difference(binding, requested_dues), now_cell))
    cause: Cause = (
        "unavailable" if lost else "staff" if _is_by_staff(tables, actor_id, payment, before) else ""
    )
    fallback = approved_dues if waits else ()
    return replace(payment, dues=dues, approved_dues=fallback, forfeited=forfeited, unseen=False), cause


def _price_of_change(
    tables: Tables, before: Booking, want: BookSeat, now_ms: int, *, is_replacement: bool
) -> Dues:
    """Return the dues of a booking after a move.

    Time that the booking already holds keeps its price, even if it was booked before passes were required. Past slots add no cost.
    On a replacement for an unusable seat, time that was free stays free, whatever the new seat costs.
    """
    tariff = prices.Tariff(tables, before.user_id, want.space_id)
    unit = tariff.unit_of(want.seat_id)
    retained: Dues = ()
    added = prices.price(tables, unit, want)
    places = (
        (before, payment_of(tables, before).dues),
        (approved_booking(tables, before), prices.approved_dues(tables, before)),
    )
    for booking, dues in places:
        if booking is None:
            continue
        if booking.space_id == want.space_id and tariff.unit_of(booking.seat_id) == unit:
            retained += within(dues, *policies.range_of(want))
            added = outside(added, booking.start_cell, booking.end_cell)
            if unit == "day":
                added = _without_free(tables, added, want, booking, dues)
        elif is_replacement:
            dues_there = tuple(replace(due, space_id=want.space_id) for due in dues)
            added = _without_free(tables, added, want, booking, dues_there)
    if before.start_cell * CELL_MS <= now_ms:
        added = within(added, lost_time.slot_start(tables, before, now_ms))
    return union(retained, added)


def _without_free(tables: Tables, added: Dues, want: BookSeat, booking: Booking, dues: Dues) -> Dues:
    """Return `added` without the time that the booking holds free of charge. At a desk, such time makes its whole date free."""
    if not added:
        return added
    free = difference(prices.dated(tables, added[0].unit, want, booking.start_cell, booking.end_cell), dues)
    if added[0].unit != "day":
        return difference(added, free)
    free_days = {due.day for due in free}
    return tuple(due for due in added if due.day not in free_days)


def after_answer(payment: Payment, *, approved: bool) -> Bill:
    """Return the bill after staff has approved or declined a request, or a pending change has expired."""
    if approved:
        return replace(payment, approved_dues=()), ""
    dues = payment.approved_dues or intersection(payment.dues, payment.forfeited)
    return replace(payment, dues=dues, approved_dues=()), "declined"


def after_end(
    tables: Tables, context: ApplyContext, before: Booking, ended: Booking, actor_id: str, *, revoked: bool
) -> Bill:
    """Return the bill for a cancelled, released or declined booking. `revoked` means that a change of the space cancelled it."""
    payment, now_ms = payment_of(tables, before), context.now_ms
    approved = approved_booking(tables, before)
    place = approved or before
    lost = lost_time.lost_ranges(tables, place, payment.affected_ms, revoked_ms=now_ms if revoked else 0)
    cause: Cause = ""
    if ended.status == "declined":
        cause = "declined"
    elif lost or lost_time.is_disrupted(tables, place, now_ms):
        cause = "unavailable"
    elif _is_by_staff(tables, actor_id, payment, before):
        cause = "staff"
    elif cutoff.is_unseen_promotion(tables, before, 0 if ended.status == "released" else now_ms):
        cause = "promotion"
    if (
        approved is None
        or cause == "promotion"
        or (cause == "unavailable" and before.id in tables.check_ins.expected)
        or (
            _is_by_staff(tables, actor_id, payment, before)
            and not revoked
            and _is_undone(tables, before, now_ms)
        )
    ):
        paid_until = 0
    elif ended.status == "released":
        paid_until = MAX_CELL
    elif used_cells(ended) or approved.start_cell != before.start_cell:
        paid_until = lost_time.slot_end(tables, approved, now_ms)
    else:
        paid_until = 0
    owed = _without_lost(prices.approved_dues(tables, before) or payment.dues, lost)
    used = within(intersection(owed, prices.approved_dues(tables, before)), 0, paid_until)
    dues = union(used, intersection(owed, payment.forfeited))
    forfeited = intersection(dues, payment.forfeited)
    return Payment(payment.booking_id, payment.user_id, dues, (), payment.paid, forfeited), cause


def after_disruption(tables: Tables, booking: Booking) -> Bill:
    """Return the bill for a finished booking that was kept despite a closure or a seat outage.

    If all of its time was lost but the user checked in afterwards, the time counts as used and is not refunded.
    """
    payment = payment_of(tables, booking)
    if booking.status == "requested" and tables.version >= gates.LOSS_REFUNDED_DURING_CHANGE:
        booking = approved_booking(tables, booking) or booking
    lost = (
        lost_time.lost_ranges(tables, booking, payment.affected_ms) if booking.status == "confirmed" else []
    )
    if lost == [(booking.start_cell, booking.end_cell)] and any(
        entry.kind == "checked-in" and entry.at_ms > payment.affected_ms
        for entry in tables.bookings.history_of(booking)
    ):
        lost = []
    return replace(
        payment,
        dues=_without_lost(payment.dues, lost),
        approved_dues=_without_lost(payment.approved_dues, lost),
        affected_ms=0,
    ), "unavailable"


def _without_lost(dues: Dues, lost: lost_time.Ranges) -> Dues:
    """Return the dues minus the lost time. A room's lost minutes are free; a desk day is free if at least half of its time is lost."""
    if not lost:
        return dues
    usable = dues
    for start, end in lost:
        usable = outside(usable, start, end)
    booked, left = _cells_by_day(dues), _cells_by_day(usable)
    desks = (due for due in dues if due.unit == "day" and 2 * left[due.day] > booked[due.day])
    return (*desks, *(due for due in usable if due.unit != "day"))


def _cells_by_day(dues: Dues) -> Counter[int]:
    cells: Counter[int] = Counter()
    for due in dues:
        cells[due.day] += due.end_cell - due.start_cell
    return cells


def _is_by_staff(tables: Tables, actor_id: str, payment: Payment, booking: Booking) -> bool:
    """Return whether the actor is staff acting on another user's booking. Staff who change their own booking count as members."""
    return (
        actor_id != payment.user_id
        and actor_id in tables.accounts.users
        and policies.is_staff(tables, actor_id, booking.space_id)
    )


def _is_undone(tables: Tables, booking: Booking, now_ms: int) -> bool:
    """Return whether a cancellation by staff counts as undoing the booking.

    That requires a cancellation within STAFF_UNDO_MS of the booking's start or creation. There must also be no check-in, unless
    the owner neither made the booking nor checked in personally.
    """
    if now_ms > max(booking.start_cell * CELL_MS, booking.created_at_ms) + STAFF_UNDO_MS:
        return False
    entries = history.history_of(tables, booking)
    arrivals = [entry.by_user_id for entry in entries if entry.kind == "checked-in"]
    return not arrivals or (entries[0].by_user_id != booking.user_id and booking.user_id not in arrivals)
