"""Gives a restored booking the passes that its refund had handed to other bookings (`refunds._exchange`), and returns theirs."""

from collections.abc import Iterable

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.passes.model import Lot, Paid, Switch
from deskraft.statemachine.booking.passes.refunds import can_pay_instead, switch_lot
from deskraft.statemachine.booking.passes.settlement import settle
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.undo import retaking
from deskraft.statemachine.booking.undo.model import UndoRecord
from deskraft.statemachine.limits import MAX_SWITCHES, PAYMENTS_EXAMINED
from deskraft.statemachine.store.tables import ApplyContext, Tables

TRADE_WORK = 10


def switch_back(tables: Tables, context: ApplyContext, record: UndoRecord, switches: list[Switch]) -> None:
    """Reverse the switches as far as both bookings still have those passes.

    A later cancellation may have switched them again. Its undo brings them back, so that undo reverses the rest.
    """
    transaction = Transaction(tables, context)
    named = [
        replace(switch, restored_id=switch.restored_id or record.booking_id)
        for switch in switches
        if not switch.restored_id or _can_still_trade(tables, switch.restored_id)
    ]
    rest = _reverse(transaction, named)
    later = _next_with_switches(tables, record) if rest else None
    if later is None:
        _reverse(transaction, _shortcuts(rest))
    else:
        tables.undo.put(replace(later, switches=(*rest, *later.switches)[-MAX_SWITCHES:]))
    if tables.version >= gates.SWITCH_BACK_REFUNDS_SURPLUS:
        _refund_surplus(transaction, record.booking_id)
    transaction.commit()


def _refund_surplus(transaction: Transaction, restored_id: str) -> None:
    """Settle the other bookings with a pending change, because the passes that they got back may pay for both of their times."""
    for booking_id in list(transaction.payments):
        payment = transaction.payments[booking_id]
        if payment.approved_dues and booking_id != restored_id:
            settle(transaction, payment, reuse=False)


def _can_still_trade(tables: Tables, restored_id: str) -> bool:
    """Return whether a booking that was restored earlier still has passes, which no pending change relies on."""
    payment = tables.passes.payments.get(restored_id)
    return payment is not None and not payment.approved_dues


def _reverse(transaction: Transaction, switches: list[Switch]) -> list[Switch]:
    """Reverse the switches, latest first. Return the parts that could not be reversed, in their original order."""
    tables = transaction.tables
    rest: list[Switch] = []
    for switch in reversed(switches):
        amount = switch.given.lot.amount
        holder_ids = _holders(tables, switch.booking_id)
        while amount and holder_ids:
            traded = _trade(transaction, switch.restored_id, holder_ids[0], switch, amount)
            amount -= traded
            if not traded:
                del holder_ids[0]
        if amount:
            rest.insert(0, replace(switch, given=switch.given.part(amount)))
    return rest


def _next_with_switches(tables: Tables, record: UndoRecord) -> UndoRecord | None:
    """Return the record of the user's next cancellation that has switched passes, or None."""
    booking_ids = list(tables.undo.by_user[record.user_id])
    tables.meter.charge(len(booking_ids) // 4)
    later_ids = booking_ids[booking_ids.index(record.booking_id) + 1 :]
    records = (tables.undo.records[booking_id] for booking_id in later_ids)
    return next((later for later in records if later.switches), None)


def _shortcuts(switches: list[Switch]) -> list[Switch]:
    """Let each switch name the lot at the end of its chain, because another undo may have taken the lots in between."""
    last_lots: dict[object, Lot] = {}
    shortcuts: list[Switch] = []
    for switch in reversed(switches):
        chain = switch.restored_id, switch.given.key
        received = last_lots.get((chain, switch.received.identity), switch.received)
        last_lots[chain, switch.given.lot.identity] = received
        shortcuts.insert(0, replace(switch, received=received))
    return shortcuts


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
