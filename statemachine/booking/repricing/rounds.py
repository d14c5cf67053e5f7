"""Settles marked bookings before their start, earliest first, within the work budget.

A round never uses credit, because a pack that is sold afterwards would then pay for nothing. A booking that
the passes cannot pay in full keeps its mark.
"""

from collections import Counter

from msgspec.structs import replace

from deskraft.statemachine.accounts.addresses import has_left
from deskraft.statemachine.accounts.departures.secrecy import outlasts_membership
from deskraft.statemachine.accounts.users.model import NOBODY
from deskraft.statemachine.booking.approval.held_places import places_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes import bills, charging, prices
from deskraft.statemachine.booking.passes.dues import Dues, Item, amounts, difference, of_unit
from deskraft.statemachine.booking.passes.model import PAID_ELSEWHERE, Payment
from deskraft.statemachine.booking.passes.settlement import settle
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.passes.units import UNITS, Unit, is_per_date
from deskraft.statemachine.booking.repricing.model import PaymentRound
from deskraft.statemachine.booking.repricing.rules import coming_bill, is_drawn_on_giver
from deskraft.statemachine.booking.repricing.start_order import EVERYBODY
from deskraft.statemachine.booking.waitlist.rules import serve_holders
from deskraft.statemachine.limits import ENTRY_WORK
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import ROUND_DUE

VISIT_WORK = 3  # Work units for finding the next marked booking.
PRICE_WORK = 50  # Work units for the new price of one booking.


def begin(tables: Tables, context: ApplyContext) -> None:
    """Try the bookings that earlier rules have marked. An upgrade step."""
    if tables.price_marks.live.of(EVERYBODY):
        tables.rounds.put(PaymentRound(EVERYBODY, "", follows_refund=False, due_ms=context.now_ms))


def fire_started(tables: Tables, context: ApplyContext) -> None:
    """Fire the timers of the rounds that this entry has started, while the entry is under one allowance.

    So a read after an ordinary sale or change shows its effect. Any other round waits for the next entry.
    """
    context.allow(ENTRY_WORK - context.work)
    for name in list(tables.rounds.started):
        if not context.exhausted and name in tables.rounds.by_name and tables.steps.upkeep(ROUND_DUE + name):
            advance(tables, context, name)
    tables.rounds.started.clear()


@timer_handler(ROUND_DUE)
def advance(tables: Tables, context: ApplyContext, name: str) -> None:
    """Settle a round's next bookings. At its end, the holder's waitlist entries may use what is left."""
    current = tables.rounds.drop(name)
    position = max(current.after, (context.now_ms // CELL_MS + 1, ""))
    while (following := tables.price_marks.live.next_after(current.user_id, position)) is not None:
        position = following
        context.work += VISIT_WORK
        booking = tables.bookings.by_id[position[1]]
        if booking.user_id not in NOBODY and (
            not current.group_id or current.group_id in tables.accounts.groups_of(booking.user_id)
        ):
            _try_to_settle(tables, context, booking)
        if context.exhausted:
            if name not in tables.rounds.by_name:  # A refund may have started the round again.
                tables.rounds.put(replace(current, due_ms=context.now_ms, after=position))
            return
    serve_holders(tables, context, [current.user_id], filter(None, [current.group_id]))


def _try_to_settle(tables: Tables, context: ApplyContext, booking: Booking) -> None:
    context.work += PRICE_WORK
    if (bill := _early_bill(tables, booking)) is not None:
        if bill.approved_dues and booking.id in tables.passes.payments:
            return  # A pending change that has paid for something is priced once it is decided.
        if not tables.accounts.users[booking.user_id].login_key:
            return
        if _added(tables, booking, bill) and (
            has_left(tables, booking.user_id) or _is_after_last_day(tables, context, booking)
        ):
            return
        transaction = Transaction(tables, context)
        if not _pay(transaction, bill) or _may_lose_passes(transaction, booking):
            return
        transaction.commit()
        charging.note_if_disrupted(tables, booking)
    passes = bills.payment_of(tables, booking).paid
    # A request may yet return to its approved seat, and a giver may yet get a last day.
    if booking.status == "confirmed" and not any(is_drawn_on_giver(booking, paid) for paid in passes):
        tables.price_marks.live.charge_change()
        tables.price_marks.unmark(booking)


def _pay(transaction: Transaction, bill: Payment) -> bool:
    """Try to settle a bill. An approved place goes first, because its hours pay for the request too."""
    if bill.approved_dues:
        if settle(transaction, replace(bill, dues=bill.approved_dues, approved_dues=())) is not None:
            return False
        bill = replace(bill, paid=transaction.payment(bill.booking_id).paid)
    return settle(transaction, bill) is None


def _early_bill(tables: Tables, booking: Booking) -> Payment | None:
    """Return `coming_bill`, with the price of an unpaid approved place, so that a decline needs no pass."""
    bill, payment = coming_bill(tables, booking), bills.payment_of(tables, booking)
    for approved in () if payment.approved_dues else places_of(tables, booking)[1:]:
        if approved.start_cell * CELL_MS > tables.now_ms and (price := prices.of_booking(tables, approved)):
            return replace(bill or payment, approved_dues=price)
    return bill


def _added(tables: Tables, booking: Booking, bill: Payment) -> Dues:
    """Return what a bill adds to the booking's payment. For a pending change, the dearer outcome counts."""
    payment = bills.payment_of(tables, booking)
    outcomes = difference(bill.dues, payment.dues), difference(bill.approved_dues, payment.approved_dues)
    return max(outcomes, key=lambda dues: sum(amounts(dues).values()))


def _is_after_last_day(tables: Tables, context: ApplyContext, booking: Booking) -> bool:
    """Return whether the booking is after a last day that its owner was told, or that has passed."""
    user_id = booking.user_id
    return outlasts_membership(
        tables, user_id, user_id, booking.space_id, booking.start_cell + 1, context.now_ms
    )


def _may_lose_passes(transaction: Transaction, booking: Booking) -> bool:
    """Return whether a refund may be gone by the booking's start.

    It then waits for the start, or the booking would be paid twice if the flat rate or fixed desk ends first.
    """
    start_ms = booking.start_cell * CELL_MS
    return any(
        paid.lot.expires_ms <= start_ms or paid.account_number == PAID_ELSEWHERE
        for paid in transaction.refunds
    )


def unpaid_of(tables: Tables, user_id: str, now_ms: int, unit: Unit) -> int:
    """Return what the user's coming bookings lack in a unit, without desks that a last day frees."""
    context, is_desk = ApplyContext(0, now_ms), UNITS[unit].seat_kind == "desk"
    lacking: Counter[Item] = Counter()
    for start_cell, booking_id in tables.price_marks.live.of(user_id):
        booking = tables.bookings.by_id[booking_id]
        if (
            start_cell * CELL_MS <= now_ms
            or tables.spaces.is_room(booking.space_id, booking.seat_id) == is_desk
        ):
            continue
        if is_desk and _is_after_last_day(tables, context, booking):
            continue
        if (bill := _early_bill(tables, booking)) is not None:
            lacking.update(_lacking(tables, booking, bill, unit))
    if is_per_date(unit):
        return sum((user_id, item.space_id, item.day) not in tables.passes.paid_days for item in lacking)
    return lacking.total()


def _lacking(tables: Tables, booking: Booking, bill: Payment, unit: Unit) -> dict[Item, int]:
    """Return what a booking has yet to pay. A pending change's passes pay for either of its places."""
    added = amounts(of_unit(_added(tables, booking, bill), unit))
    if not (added and bill.approved_dues):
        return added
    missing = _dearer_place(bill, unit) - _dearer_place(bills.payment_of(tables, booking), unit)
    if missing <= 0:
        return {}
    return added if is_per_date(unit) else {min(added): missing}


def _dearer_place(payment: Payment, unit: Unit) -> int:
    return max(sum(amounts(of_unit(dues, unit)).values()) for dues in (payment.dues, payment.approved_dues))
