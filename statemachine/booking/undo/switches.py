"""Gives a restored booking the passes that its refund had handed to other bookings (`refunds._exchange`), and returns theirs."""

from __future__ import annotations

from collections.abc import Iterable

from msgspec.structs import replace

from deskraft.statemachine.booking.passes.model import Lot, Paid, Switch
from deskraft.statemachine.booking.passes.refunds import can_pay_instead, switch_lot
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.undo import retaking
from deskraft.statemachine.limits import PAYMENTS_EXAMINED
from deskraft.statemachine.store.tables import ApplyContext, Tables

TRADE_WORK = 10


def switch_back(tables: Tables, context: ApplyContext, booking_id: str, switches: list[Switch]) -> None:
    """Reverse the switches, latest first, as far as both bookings still have those passes."""
    transaction = Transaction(tables, context)
    for switch in reversed(switches):
        amount = switch.given.lot.amount
        holder_ids = _holders(tables, switch.booking_id)
        while amount and holder_ids:
            traded = _trade(transaction, booking_id, holder_ids[0], switch, amount)
            amount -= traded
            if not traded:
                del holder_ids[0]
    transaction.commit()


def _holders(tables: Tables, booking_id: str) -> list[str]:
    """Return a booking and, if it has been cancelled too, the bookings to which its passes went on."""
    holder_ids = [booking_id]
    for holder_id in holder_ids:
        record = tables.undo.records.get(holder_id)
        for switch in () if record is None else record.switches:
            tables.meter.charge(1)
            if switch.booking_id not in holder_ids and len(holder_ids) < PAYMENTS_EXAMINED:
                holder_ids.append(switch.booking_id)
    return holder_ids


def _trade(transaction: Transaction, booking_id: str, holder_id: str, switch: Switch, most: int) -> int:
    """Trade up to `most` of the received passes for given passes that the holder has. Return the amount traded."""
    tables = transaction.tables
    given = switch.given
    payment = transaction.payment(booking_id)
    transaction.context.work += TRADE_WORK + len(payment.paid)
    own = _find((paid for paid in payment.paid if paid.day == given.day), given, switch.received)
    if own is None or holder_id == booking_id or transaction.source_of(own) is None:
        return 0
    most = min(most, own.lot.amount)
    traded = 0
    if holder_id in tables.passes.payments:
        traded = _trade_with_payment(transaction, booking_id, own, holder_id, given.part(most))
    if not traded and holder_id in tables.undo.records:
        traded = _trade_with_refund(transaction, booking_id, own, holder_id, given.part(most))
    return traded


def _trade_with_payment(
    transaction: Transaction, booking_id: str, own: Paid, holder_id: str, given: Paid
) -> int:
    holder = transaction.payment(holder_id)
    transaction.context.work += len(holder.paid)
    other = _find((paid for paid in holder.paid if paid.lot.covers(own.day)), given, given.lot)
    if other is None or not can_pay_instead(own.lot, holder, other):
        return 0
    amount = min(given.lot.amount, other.lot.amount)
    switch_lot(transaction, holder_id, other, own.part(amount))
    switch_lot(transaction, booking_id, own, other.part(amount))
    return amount


def _trade_with_refund(
    transaction: Transaction, booking_id: str, own: Paid, holder_id: str, given: Paid
) -> int:
    """Take the given passes from a cancelled holder's refund, which gets the received passes for its own undo."""
    record = transaction.tables.undo.records[holder_id]
    transaction.context.work += len(record.refunds)
    refund = _find((paid for paid in record.refunds if paid.lot.covers(own.day)), given, given.lot)
    if refund is None or not own.lot.covers(refund.day):
        return 0
    payment = transaction.payment(booking_id)
    wanted = replace(own, lot=refund.lot).part(min(given.lot.amount, refund.lot.amount))
    taken = retaking.take_back(transaction, payment, wanted, record)
    if taken is None:
        return 0
    amount = taken.lot.amount
    switch_lot(transaction, booking_id, own, taken)
    returned = replace(own.lot, amount=amount)
    facts = transaction.facts(payment, own.space_id, own.day)
    transaction.add(transaction.open(own.key), returned, "refunded", reverses=taken.line, **facts)
    refunds = [*record.refunds, replace(refund, lot=returned), refund.part(refund.lot.amount - amount)]
    refunds.remove(refund)
    transaction.tables.undo.put(replace(record, refunds=tuple(paid for paid in refunds if paid.lot.amount)))
    return amount


def _find(passes: Iterable[Paid], source: Paid, lot: Lot) -> Paid | None:
    """Return the first of the passes that came from this lot of the account of `source`, or None."""
    wanted = source.key, source.account_number, lot.identity
    return next(
        (paid for paid in passes if (paid.key, paid.account_number, paid.lot.identity) == wanted), None
    )
