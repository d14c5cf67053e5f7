"""The new price of a marked booking, and the timer that settles it at the booking's start at the latest."""

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.addresses import has_left
from deskraft.statemachine.accounts.users.model import NOBODY
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes import advances, bills, charging, prices
from deskraft.statemachine.booking.passes.dues import difference, intersection, union
from deskraft.statemachine.booking.passes.model import PAID_ELSEWHERE, Paid, Payment
from deskraft.statemachine.booking.passes.settlement import settle
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.past.flat_rates import has_flat_rate
from deskraft.statemachine.booking.waitlist.rules import serve_again
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import PRICE_DUE


def coming_bill(tables: Tables, booking: Booking) -> Payment | None:
    """Return the payment with the dues of the booking's new price, or None if they stay."""
    if booking.id not in tables.price_marks.to_reprice or booking.user_id in NOBODY:
        return None
    payment = bills.payment_of(tables, booking)
    price = prices.of_booking(tables, booking)
    if free_time := prices.paid_by_fixed_desk(tables, booking):
        dues = union(difference(payment.dues, free_time), bills.prepaid_dues(payment), price)
    elif price:
        dues = union(payment.dues, price)
    elif has_flat_rate(tables, booking.user_id, booking.space_id):
        first_day = prices.local_day(tables, booking.space_id, booking.start_cell)
        forfeited_earlier = tuple(due for due in payment.forfeited if due.day < first_day)
        dues = union(bills.prepaid_dues(payment), forfeited_earlier)
    else:
        return None
    if dues == union(payment.dues):
        return None
    return replace(payment, dues=dues, forfeited=intersection(payment.forfeited, dues))


def is_waived(tables: Tables, booking: Booking) -> bool:
    """Return whether a flat rate or a fixed desk will refund the whole booking."""
    return coming_bill(tables, booking) is not None and not prices.of_booking(tables, booking)


def is_drawn_on_giver(booking: Booking, paid: Paid) -> bool:
    """Return whether a handed-over booking has drawn this pass ahead on an earlier owner's plan."""
    return paid.lot.drawn and paid.key.user_id not in ("", booking.user_id)


def falls_to_receiver(tables: Tables, booking: Booking, paid: Paid) -> bool:
    """Return whether a giver would owe this pass after a last day that was set since the hand-over."""
    if not (is_drawn_on_giver(booking, paid) and tables.departures.is_gone_on(paid.key.user_id, paid.day)):
        return False
    account = tables.passes.accounts.get(paid.key)
    return account is not None and advances.total(account, paid.day, paid.day) > 0


def _is_locked_out(tables: Tables, booking: Booking) -> bool:
    """Return whether the booking is a desk that its blocked owner can neither use nor cancel."""
    return (
        tables.version >= gates.BLOCKED_OWNER_EXCUSED
        and has_left(tables, booking.user_id)
        and not tables.spaces.is_room(booking.space_id, booking.seat_id)
    )


def reprice_after_unblock(tables: Tables, user_id: str) -> None:
    """Mark an unblocked user's running bookings again, if they were excused. Their timers are due at once."""
    now_cell = tables.now_ms // CELL_MS
    for booking in policies.bookings_of(tables, user_id, now_cell, now_cell + 1):
        if booking.id in tables.price_marks.excused:
            del tables.price_marks.excused[booking.id]
            tables.price_marks.mark(booking)


@timer_handler(PRICE_DUE)
def reprice(tables: Tables, context: ApplyContext, booking_id: str) -> None:
    """Charge or refund a marked booking that has begun. What the balances lack is not covered."""
    booking = tables.bookings.by_id[booking_id]
    bill = coming_bill(tables, booking)
    context.work += charging.TRIAL_WORK
    tables.price_marks.unmark(booking)
    payment = bills.payment_of(tables, booking)
    if bill is not None and difference(bill.dues, payment.dues) and _is_locked_out(tables, booking):
        tables.price_marks.excused[booking.id] = None
        bill = replace(bill, dues=intersection(payment.dues, bill.dues))
    changes_payer = any(falls_to_receiver(tables, booking, paid) for paid in payment.paid)
    if not (bill or changes_payer) or not tables.accounts.users[booking.user_id].login_key:
        return
    bill = bill or payment
    if changes_payer:
        prepaid = tuple(paid for paid in payment.paid if paid.account_number == PAID_ELSEWHERE)
        refund = Transaction(tables, context)
        settle(refund, replace(payment, dues=bills.prepaid_dues(payment), approved_dues=(), forfeited=()))
        refund.commit()
        bill = replace(bill, paid=prepaid)
    transaction = Transaction(tables, context)
    charging.settle_on_credit(transaction, bill)
    transaction.commit()
    charging.note_if_disrupted(tables, booking)
    serve_again(tables, context, booking.user_id)
