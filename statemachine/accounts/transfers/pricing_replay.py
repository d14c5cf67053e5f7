"""How a hand-over paid for a booking before rules version 12. Only those versions run this."""

from msgspec.structs import replace

from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes.charging import charge
from deskraft.statemachine.booking.passes.model import PAID_ELSEWHERE, Payment
from deskraft.statemachine.booking.passes.settlement import settle
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.store.tables import ApplyContext, Tables


def pay_again(tables: Tables, context: ApplyContext, booking: Booking, old: Payment) -> None:
    """Charge for a booking whose `old` payment was just refunded. What was paid for elsewhere stays paid."""
    payments = tables.passes.payments
    payment = Payment(booking.id, booking.user_id, old.dues, approved_dues=(), paid=(), by_hour=old.by_hour)
    prepaid = tuple(
        replace(paid, key=paid.key._replace(user_id=booking.user_id))
        for paid in old.paid
        if paid.account_number == PAID_ELSEWHERE
    )
    charge(tables, context, replace(payment, paid=prepaid))
    if booking.id not in payments and tables.spaces.is_room(booking.space_id, booking.seat_id):
        charge(tables, context, replace(payment, user_id=old.user_id))
        if booking.id in payments:
            tables.passes.put_payment(replace(payments[booking.id], user_id=booking.user_id))
    if booking.id not in payments:
        _overdraw(tables, context, replace(payment, paid=prepaid), old)


def _overdraw(tables: Tables, context: ApplyContext, payment: Payment, old: Payment) -> None:
    """Draw again what a booking had drawn ahead and its new owner cannot pay, so that it stays charged or not
    covered.

    The advance stays with a group, or with a plan that was not handed over. Otherwise it goes to the new
    owner's balance, if any.
    """
    transaction = Transaction(tables, context)
    drawn = next((paid for paid in old.paid if paid.lot.drawn and transaction.source_of(paid)), None)
    if drawn is None:
        return
    drawn = replace(drawn, key=tables.passes.key_of_source(drawn))
    new_key = drawn.key._replace(user_id=payment.user_id)
    if new_key in tables.passes.accounts and transaction.open(drawn.key).plan is None:
        drawn = replace(drawn, key=new_key)
    transaction.overdraft = drawn
    if settle(transaction, payment) is None:
        transaction.commit()
