"""Charges a refund again: from the balance that received it, or from the plan's month that it returned to."""

from deskraft.statemachine.booking.passes import months
from deskraft.statemachine.booking.passes.model import PAID_ELSEWHERE, Paid, Payment
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.undo.model import UndoRecord
from deskraft.statemachine.limits import EXACT_UNDO_MS
from deskraft.statemachine.store.tables import ApplyContext, Tables


def take_back(transaction: Transaction, payment: Payment, refund: Paid, source: UndoRecord) -> Paid | None:
    """Charge as much of a refund of `source` as its account still has. Return those passes, or None if nothing is left."""
    if refund.account_number == PAID_ELSEWHERE:
        return refund
    account = transaction.source_of(refund)
    if account is None:
        return None
    if refund.lot.drawn:
        refund = months.up_to_date(transaction, refund)
        remaining = months.remaining(transaction, account, refund.lot, refund.day)
        available = remaining + _most(source.not_covered, refund)
    else:
        if refund.lot.expires_ms <= source.expires_at_ms - EXACT_UNDO_MS:
            # These passes expired as soon as they were refunded, so their expiry is reversed too.
            account = transaction.add(account, refund.lot, "expired")
        available = account.amount_of(refund.lot)
    if available <= 0:
        return None
    paid = refund.part(min(available, refund.lot.amount))
    return months.spend(transaction, account, paid, transaction.facts(payment, paid.space_id, paid.day))


def not_covered_before(tables: Tables, context: ApplyContext, payment: Payment | None) -> tuple[Paid, ...]:
    """Return what is not covered in each month that a booking has drawn on. Its undo may leave that much not covered again.

    The amounts before the user's other recent cancellations count too, so that those can be undone in any order.
    """
    if payment is None or not any(paid.lot.drawn for paid in payment.paid):
        return ()
    booking_ids = tables.undo.by_user.get(payment.user_id, {})
    records = (tables.undo.records[booking_id] for booking_id in booking_ids)
    earlier = tuple(
        month for record in records if record.expires_at_ms > context.now_ms for month in record.not_covered
    )
    trial = Transaction(tables, context)
    passes = (months.up_to_date(trial, paid) for paid in payment.paid if paid.lot.drawn)
    by_month = {(paid.key, paid.lot.identity): paid for paid in passes}
    context.work += (len(booking_ids) + len(earlier) * len(by_month)) // 4
    amounts = (
        paid.part(max(months.not_covered(trial, paid), _most(earlier, paid))) for paid in by_month.values()
    )
    return tuple(paid for paid in amounts if paid.lot.amount)


def _most(not_covered: tuple[Paid, ...], paid: Paid) -> int:
    """Return the largest amount that is recorded for the month of `paid`, or 0."""
    in_month = (month for month in not_covered if month.key == paid.key and month.lot.covers(paid.day))
    return max((month.lot.amount for month in in_month), default=0)
