"""The new price of a marked booking, and the timer that settles it at the booking's start."""

from msgspec.structs import replace

from deskraft.statemachine.accounts.users.model import NOBODY
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes import advances, bills, charging, prices
from deskraft.statemachine.booking.passes.dues import intersection, union
from deskraft.statemachine.booking.passes.model import PAID_ELSEWHERE, Paid, Payment
from deskraft.statemachine.booking.passes.settlement import settle
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.past.flat_rates import has_flat_rate
from deskraft.statemachine.booking.waitlist.rules import serve_again
from deskraft.statemachine.registry import timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import PRICE_DUE


def coming_bill(tables: Tables, booking: Booking) -> Payment | None:
    """Return the payment with the dues that the booking gets at its start, or None if they stay."""
    if booking.id not in tables.bookings.to_reprice or booking.user_id in NOBODY:
        return None
    payment = bills.payment_of(tables, booking)
    if price := prices.of_booking(tables, booking):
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
    """Return whether a flat rate will refund the booking at its start."""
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


@timer_handler(PRICE_DUE)
def reprice(tables: Tables, context: ApplyContext, booking_id: str) -> None:
    """Charge or refund a marked booking that has begun. What the balances lack is not covered."""
    booking = tables.bookings.by_id[booking_id]
    bill = coming_bill(tables, booking)
    context.work += charging.TRIAL_WORK
    tables.bookings.unmark_for_repricing(booking)
    payment = bills.payment_of(tables, booking)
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
