"""Reverses the refund of a cancellation, so that every balance is as it was before.

The booking takes back the very passes that it returned. Where those have been spent since, it pays with others.
"""

from msgspec.structs import replace

from deskraft.statemachine.booking.passes.model import Paid, Payment
from deskraft.statemachine.booking.passes.settlement import settle
from deskraft.statemachine.booking.passes.transaction import Shortfall, Transaction
from deskraft.statemachine.booking.passes.units import is_per_date
from deskraft.statemachine.booking.undo import retaking
from deskraft.statemachine.booking.undo.model import UndoRecord
from deskraft.statemachine.booking.undo.switches import switch_back
from deskraft.statemachine.store.tables import ApplyContext, Tables


def pay_again(tables: Tables, context: ApplyContext, record: UndoRecord) -> Shortfall | None:
    """Give the booking its recorded payment again. On a shortfall, change nothing and return it."""
    payment = record.payment
    if payment is None:
        return None
    transaction = Transaction(tables, context)
    remainder = tables.passes.payments.get(record.booking_id)
    passes = [] if remainder is None else list(remainder.paid)
    refunds = _refunds_for(tables, record, payment)
    for source, refund in refunds:
        paid = retaking.take_back(transaction, payment, refund, source)
        if paid is not None:
            passes.append(paid)
    shortfall = settle(transaction, replace(payment, paid=tuple(passes)), reuse=False)
    if shortfall is not None:
        return shortfall
    transaction.commit()
    for source, refund in refunds:
        stored = tables.undo.records[source.booking_id]
        unused = tuple(other for other in stored.refunds if other != refund)
        tables.undo.put(replace(stored, refunds=unused))
    sources = {source.booking_id: source for source, _ in refunds}
    switches = [switch for source in sources.values() for switch in source.switches]
    switch_back(tables, context, record, switches)
    return None


def _refunds_for(tables: Tables, record: UndoRecord, payment: Payment) -> list[tuple[UndoRecord, Paid]]:
    """Return the refunds to reverse, each with the record that lists it.

    A user's bookings share a desk day, and only the last cancellation refunds it. So another booking's record may list that refund.
    """
    refunds = [(record, refund) for refund in record.refunds if not is_per_date(refund.key.unit)]
    dues = payment.dues + payment.approved_dues
    days = {(record.user_id, due.space_id, due.day) for due in dues if is_per_date(due.unit)}
    unpaid_days = {day for day in days if day not in tables.passes.paid_days}
    for booking_id in (record.booking_id, *reversed(tables.undo.by_user[record.user_id])):
        if not unpaid_days:
            break
        source = tables.undo.records[booking_id]
        tables.meter.charge(1 + len(source.refunds))
        for refund in source.refunds:
            day = record.user_id, refund.space_id, refund.day
            if is_per_date(refund.key.unit) and day in unpaid_days:
                unpaid_days.remove(day)
                refunds.append((source, refund))
    return refunds
