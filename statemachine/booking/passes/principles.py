"""The principles of charging, as `docs/integrating/passes.md` states them. `bills.py` combines them into a booking's bill.

The principles that depend on the passes themselves are `settlement.never_pay_twice`, `settlement.paid_date_costs_no_hours` and
`refunds.keep_usable`.
"""

from collections import Counter

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking import cutoff, lost_time, policies
from deskraft.statemachine.booking.approval.held_places import approved_booking
from deskraft.statemachine.booking.bookings import history
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.booking.lost_time import Ranges
from deskraft.statemachine.booking.passes import prices
from deskraft.statemachine.booking.passes.dues import Dues, difference, intersection, outside, union, within
from deskraft.statemachine.booking.passes.model import PAID_ELSEWHERE, Payment
from deskraft.statemachine.booking.passes.replacements import without_free_time, without_own_desk
from deskraft.statemachine.booking.passes.tariff import Tariff
from deskraft.statemachine.booking.passes.units import Unit, is_per_date
from deskraft.statemachine.limits import STAFF_UNDO_MS
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import ApplyContext, Tables


def lost_time_costs_nothing(dues: Dues, lost: Ranges) -> Dues:
    """Return the dues minus the lost time. Lost minutes are free, and so is a desk day that has lost at least half of its time."""
    if not lost:
        return dues
    usable = dues
    for start, end in lost:
        usable = outside(usable, start, end)
    booked_cells = _cells_by_day(dues)
    usable_cells = _cells_by_day(usable)
    charged_days = {day for day, cells in booked_cells.items() if 2 * usable_cells[day] > cells}
    dates = tuple(due for due in dues if is_per_date(due.unit) and due.day in charged_days)
    hours = tuple(due for due in usable if not is_per_date(due.unit))
    return dates + hours


def _cells_by_day(dues: Dues) -> Counter[int]:
    cells: Counter[int] = Counter()
    for due in dues:
        cells[due.day] += due.end_cell - due.start_cell
    return cells


def is_used_despite_loss(tables: Tables, booking: Booking, payment: Payment, lost: Ranges) -> bool:
    """Return whether the user checked in after the booking had lost its whole time. Such a booking is charged."""
    if lost != [(tables.bookings.stay_start(booking), booking.end_cell)]:
        return False
    entries = tables.bookings.history_of(booking)
    return any(entry.kind == "checked-in" and entry.at_ms > payment.affected_ms for entry in entries)


def past_loss_stays_lost(tables: Tables, payment: Payment, lost: Ranges, now_ms: int) -> Payment:
    """Return the payment with a record of the lost time that has passed, so that no later change charges that time."""
    if tables.version >= gates.LOSS_RECORDED and payment.affected_ms:
        return replace(payment, lost=tuple(lost_time.elapsed(lost, now_ms)), recorded_ms=now_ms)
    return payment


def is_free_replacement(
    tables: Tables, actor_id: str, payment: Payment, booking: Booking, now_ms: int
) -> bool:
    """Return whether staff move a booking away from a seat that is closed, out of service or too small."""
    return (
        tables.version >= gates.FREE_REPLACEMENT
        and is_by_staff(tables, actor_id, payment, booking)
        and lost_time.is_disrupted(tables, approved_booking(tables, booking) or booking, now_ms)
    )


def is_by_staff(tables: Tables, actor_id: str, payment: Payment, booking: Booking) -> bool:
    """Return whether the actor is staff acting on another user's booking. Staff who change their own booking count as members."""
    return (
        actor_id != payment.user_id
        and actor_id in tables.accounts.users
        and policies.is_staff(tables, actor_id, booking.space_id)
    )


def staff_can_refund_in_full(tables: Tables, booking: Booking, now_ms: int) -> bool:
    """Return whether a cancellation by staff counts as undoing the booking.

    That requires a cancellation within STAFF_UNDO_MS of the booking's start or creation. There must also be no check-in, unless
    the owner neither made the booking nor checked in personally.
    """
    if now_ms > max(tables.bookings.stay_start(booking) * CELL_MS, booking.created_at_ms) + STAFF_UNDO_MS:
        return False
    entries = history.history_of(tables, booking)
    checked_in_by = [entry.by_user_id for entry in entries if entry.kind == "checked-in"]
    if not checked_in_by:
        return True
    made_by = entries[0].by_user_id
    return booking.user_id not in (made_by, *checked_in_by)


def time_inside_cutoff(
    tables: Tables, context: ApplyContext, actor_id: str, booking: Booking, dues: Dues
) -> Dues:
    """Return the dues that no change refunds, because their time has passed or lies inside the cancellation cutoff."""
    refundable_from = cutoff.refundable_from(tables, context, actor_id, booking)
    return within(dues, 0, max(next_cell(context.now_ms), refundable_from))


def next_cell(now_ms: int) -> int:
    """Return the first cell that starts at or after an instant."""
    return -(-now_ms // CELL_MS)


def change_costs_what_it_adds(
    tables: Tables,
    actor_id: str,
    payment: Payment,
    before: Booking,
    want: BookSeat,
    now_ms: int,
    *,
    is_replacement: bool,
) -> Dues:
    """Return the dues of a booking after a move.

    Time that the booking already holds keeps its price, even if it was booked before passes were required. Past slots add no cost.
    On a replacement for an unusable seat, time that was free stays free, whatever the new seat costs.
    A move to the holder's own fixed desk is refunded, and a move away from it is charged.
    """
    tariff = Tariff(tables, before.user_id, want.space_id, before)
    unit = tariff.unit_of(want.seat_id)
    retained: Dues = ()
    is_continued = before.id in tables.bookings.continuations
    began = tables.bookings.stay_start(before) if is_continued else want.start_cell
    full = prices.price(tables, unit, want)
    added = without_free_time(tables, full, actor_id, before.user_id, want.seat_id, before)
    is_holder = before.user_id in tables.assignments.by_user and tables.version >= gates.FIXED_DESK_PAYS
    is_prepaid = any(paid.account_number == PAID_ELSEWHERE for paid in payment.paid)
    refunded = difference(full, added) if is_holder and not is_prepaid else ()
    held_places = [(before, payment.dues)]
    approved = approved_booking(tables, before)
    if approved is not None:
        held_places.append((approved, prices.approved_dues(tables, before)))
    for booking, dues in held_places:
        if booking.space_id == want.space_id and tariff.unit_of(booking.seat_id) == unit:
            retained += within(dues, began, policies.range_of(want)[1])
            left_behind = (
                _on_own_desk(tables, added, full, booking) if is_holder and not is_replacement else ()
            )
            added = outside(added, booking.start_cell, booking.end_cell) + left_behind
            if (
                unit is not None
                and is_per_date(unit)
                and not _replaces_fixed_desk(tables, want, booking, unit)
            ):
                added = _free_time_stays_free(tables, added, want, booking, dues)
        elif is_replacement:
            dues_there = tuple(replace(due, space_id=want.space_id) for due in dues)
            added = _free_time_stays_free(tables, added, want, booking, dues_there)
    if before.start_cell * CELL_MS <= now_ms:
        added = within(added, lost_time.slot_start(tables, before, now_ms))
    return union(difference(retained, refunded), added)


def _on_own_desk(tables: Tables, added: Dues, full: Dues, booking: Booking) -> Dues:
    """Return the part of `added` that the booking holds on its owner's fixed desk, and is free only there."""
    own = difference(full, without_own_desk(tables, full, booking.user_id, booking.seat_id))
    return within(intersection(added, own), booking.start_cell, booking.end_cell)


def _replaces_fixed_desk(tables: Tables, want: BookSeat, booking: Booking, unit: Unit) -> bool:
    """Return whether a booking is free only because of a fixed desk, and so makes no whole date free."""
    if booking.user_id not in tables.assignments.by_user or tables.version < gates.FREE_DESK_FOR_HOLDER:
        return False
    held_time = prices.dated(tables, unit, want, booking.start_cell, booking.end_cell)
    return (
        without_free_time(tables, held_time, booking.user_id, booking.user_id, booking.seat_id, booking)
        != held_time
    )


def _free_time_stays_free(tables: Tables, added: Dues, want: BookSeat, booking: Booking, dues: Dues) -> Dues:
    """Return `added` without the time that the booking holds free of charge. In desk days, such time makes its whole date free."""
    if not added:
        return added
    unit = added[0].unit
    held_time = prices.dated(tables, unit, want, booking.start_cell, booking.end_cell)
    free_time = difference(held_time, dues)
    if not is_per_date(unit):
        return difference(added, free_time)
    free_days = {due.day for due in free_time}
    return tuple(due for due in added if due.day not in free_days)


def stays_unseen(
    tables: Tables, actor_id: str, payment: Payment, before: Booking, want: BookSeat | int
) -> bool:
    """Return whether a late promotion stays free after a change.

    Another seat from staff does not show that its user has seen it.
    """
    return (
        payment.unseen
        and tables.version >= gates.PROMOTION_FREE_UNTIL_CHECK_IN
        and isinstance(want, BookSeat)
        and want.seat_id != before.seat_id
        and policies.range_of(want)[1] == before.end_cell
        and is_by_staff(tables, actor_id, payment, before)
        and not history.is_checked_in(tables, before)
    )


def is_late_promotion_returned(tables: Tables, before: Booking, ended: Booking, now_ms: int) -> bool:
    """Return whether a late promotion from the waitlist ends free of charge: by a timely cancellation, or as a no-show."""
    if ended.status == "released":
        return cutoff.is_unseen_promotion(tables, before, 0)
    return cutoff.is_unseen_promotion(tables, before, now_ms)
