"""Prices a handed-over booking for its receiver, and decides who pays. The preview runs the same code.

What was imported as paid stays paid. If the receiver's passes cannot pay for the rest, these pay in turn:

1. A group, for what the booking had drawn ahead on the group's plan, whether or not the plan still runs.
2. The giver, up to what the booking had cost them. Their own plan pays for no date after their last day.
3. The receiver. What their balances lack is not covered.
"""

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes import bills, charging, prices
from deskraft.statemachine.booking.passes.dues import Item, amounts, difference, union
from deskraft.statemachine.booking.passes.model import PAID_ELSEWHERE, Paid, Payment
from deskraft.statemachine.booking.passes.purchases import Purchase, from_balances
from deskraft.statemachine.booking.passes.settlement import settle, spend
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.passes.units import is_per_date
from deskraft.statemachine.booking.repricing.rules import is_waived
from deskraft.statemachine.store.tables import Tables


def givers_payment(tables: Tables, booking: Booking) -> Payment:
    """Return what a booking costs its present owner, without what a flat rate will refund."""
    payment = bills.payment_of(tables, booking)
    return replace(payment, paid=_prepaid(payment)) if is_waived(tables, booking) else payment


def pay(transaction: Transaction, copy: Booking, old: Payment) -> list[Paid]:
    """Pay for the receiver's copy of a booking, whose payment `old` was just refunded.

    Return the passes that the giver or a group pays in the receiver's place.
    """
    prepaid_dues = bills.prepaid_dues(old)
    price = difference(prices.of_booking(transaction.tables, copy), prepaid_dues)
    prepaid = tuple(replace(paid, key=paid.key._replace(user_id=copy.user_id)) for paid in _prepaid(old))
    by_hour = bool(prepaid) and old.by_hour
    payment = Payment(copy.id, copy.user_id, union(prepaid_dues, price), (), prepaid, by_hour=by_hour)
    if not payment.dues or settle(transaction, payment) is None:
        return []
    passes = []
    for item, amount in amounts(price).items():
        if not (is_per_date(item.unit) and transaction.paid_day((copy.user_id, item.space_id, item.day))):
            passes += _pay_as_before(transaction, payment, old, item, amount)
    for paid in passes:
        if is_per_date(paid.key.unit):
            transaction.new_days[copy.user_id, paid.space_id, paid.day] = paid
    charging.settle_on_credit(transaction, replace(payment, paid=(*prepaid, *passes)))
    return passes


def _prepaid(payment: Payment) -> tuple[Paid, ...]:
    return tuple(paid for paid in payment.paid if paid.account_number == PAID_ELSEWHERE)


def _pay_as_before(
    transaction: Transaction, payment: Payment, old: Payment, item: Item, amount: int
) -> list[Paid]:
    """Charge up to `amount` for an item to those who had paid for it, and return the passes."""
    tables = transaction.tables
    before = [
        paid
        for paid in old.paid
        if (paid.key.unit, paid.space_id, paid.day) == item and paid.account_number != PAID_ELSEWHERE
    ]
    amount = min(amount, sum(paid.lot.amount for paid in before))
    passes = []
    for paid in before:
        if amount and paid.lot.drawn and paid.key.group_id and transaction.source_of(paid):
            lot = replace(paid.lot, amount=min(amount, paid.lot.amount))
            passes.append(spend(transaction, payment, Purchase(tables.passes.key_of_source(paid), lot, item)))
            amount -= lot.amount
    is_gone = tables.departures.is_gone_on(old.user_id, item.day)
    purchases = from_balances(
        transaction, old.user_id, item, amount, lambda key, lot: not is_gone or lot.is_pack or not key.user_id
    )
    as_giver = replace(payment, user_id=old.user_id)
    return passes + [spend(transaction, as_giver, purchase) for purchase in purchases]
