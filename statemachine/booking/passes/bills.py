"""What a booking owes after something has happened to it. Each function returns its payment with the new dues, to be settled.

- Time that the office took away costs nothing (`lost_time.py`).
- A change costs what it adds. What it gives back is refunded, unless that was used or lies inside the cutoff (`cutoff.py`).
"""

from __future__ import annotations

from collections import Counter

from msgspec.structs import replace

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

Bill = tuple[Payment, Cause]  # the cause of what it refunds


def payment_of(tables: Tables, booking: Booking) -> Payment:
    """The payment of a booking; an empty one if it costs nothing."""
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
    """The booking moves to a wanted place, or ends at an earlier cell. `waits`: it keeps its approved place until staff answers."""
    payment, now_cell = payment_of(tables, before), -(-context.now_ms // CELL_MS)
    approved, approved_dues = approved_booking(tables, before), prices.approved_dues(tables, before)
    lost = lost_time.lost_ranges(tables, approved or before, payment.affected_ms)
    owed = _without_lost(approved_dues, lost)
    if isinstance(want, BookSeat):
        wanted = _price_of_change(tables, before, want, context.now_ms)
        for start, end in lost:
            wanted = outside(wanted, start, min(end, now_cell))
    else:
        wanted = within(owed if before.status == "confirmed" else payment.dues, 0, want)
    binding = within(owed, 0, max(now_cell, cutoff.refundable_from(tables, context, actor_id, before)))
    forfeited = _without_lost(intersection(payment.dues, payment.forfeited), lost)
    dues = union(forfeited, binding, wanted)
    if not isinstance(want, BookSeat):  # it cannot be refused, so it must need no other passes
        dues = intersection(payment.dues if waits or approved is None else approved_dues, dues)
    elif prices.Tariff(tables, before.user_id, want.space_id).unit_of(want.seat_id) is None:  # nor can this
        dues = intersection(approved_dues or payment.dues, dues)
    if not waits:
        forfeited = union(forfeited, within(difference(binding, wanted), now_cell))
    cause: Cause = (
        "unavailable" if lost else "staff" if _is_by_staff(tables, actor_id, payment, before) else ""
    )
    fallback = approved_dues if waits else ()
    return replace(payment, dues=dues, approved_dues=fallback, forfeited=forfeited, unseen=False), cause


def _price_of_change(tables: Tables, before: Booking, want: BookSeat, now_ms: int) -> Dues:
    """Time that the booking holds keeps its price, even if it was booked before passes were required. Slots that are over cost no more."""
    tariff = prices.Tariff(tables, before.user_id, want.space_id)
    unit = tariff.unit_of(want.seat_id)
    kept: Dues = ()
    added = prices.price(tables, unit, want)
    places = (
        (before, payment_of(tables, before).dues),
        (approved_booking(tables, before), prices.approved_dues(tables, before)),
    )
    for held, dues in places:
        if held is None or held.space_id != want.space_id or tariff.unit_of(held.seat_id) != unit:
            continue
        kept += within(dues, *policies.range_of(want))
        added = outside(added, held.start_cell, held.end_cell)
        if unit == "day" and added:
            unpaid = difference(prices.dated(unit, want, held.start_cell, held.end_cell), dues)
            free_days = {due.day for due in unpaid}
            added = tuple(due for due in added if due.day not in free_days)
    if before.start_cell * CELL_MS <= now_ms:
        added = within(added, lost_time.slot_start(tables, before, now_ms))
    return union(kept, added)


def after_answer(payment: Payment, *, approved: bool) -> Bill:
    """Staff has answered a request, or a pending change has lapsed."""
    if approved:
        return replace(payment, approved_dues=()), ""
    dues = payment.approved_dues or intersection(payment.dues, payment.forfeited)
    return replace(payment, dues=dues, approved_dues=()), "declined"


def after_end(
    tables: Tables, context: ApplyContext, before: Booking, ended: Booking, actor_id: str, *, revoked: bool
) -> Bill:
    """The booking is cancelled, released or declined. `revoked`: by a change of the space."""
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
    """A booking that the office kept despite a closure or an outage is over. A user who checked in to lost time has had it after all."""
    payment = payment_of(tables, booking)
    lost = (
        lost_time.lost_ranges(tables, booking, payment.affected_ms) if booking.status == "confirmed" else []
    )
    if lost == [(booking.start_cell, booking.end_cell)] and any(
        entry.kind == "checked-in" and entry.at_ms > payment.affected_ms
        for entry in tables.bookings.history_of(booking)
    ):
        lost = []
    return replace(payment, dues=_without_lost(payment.dues, lost), affected_ms=0), "unavailable"


def _without_lost(dues: Dues, lost: lost_time.Ranges) -> Dues:
    """A room does not pay for lost minutes. A desk does not pay for a date on which it lost at least half of its time."""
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
    """Staff who change their own booking are members like any other."""
    return (
        actor_id != payment.user_id
        and actor_id in tables.accounts.users
        and policies.is_staff(tables, actor_id, booking.space_id)
    )


def _is_undone(tables: Tables, booking: Booking, now_ms: int) -> bool:
    """Whether staff undo a booking by cancelling it: it has only just begun, and nobody checked in or they made it themselves."""
    if now_ms > max(booking.start_cell * CELL_MS, booking.created_at_ms) + STAFF_UNDO_MS:
        return False
    entries = history.history_of(tables, booking)
    arrivals = [entry.by_user_id for entry in entries if entry.kind == "checked-in"]
    return not arrivals or (entries[0].by_user_id != booking.user_id and booking.user_id not in arrivals)
