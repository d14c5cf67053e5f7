"""Settles a booking: charges or refunds passes until the amount paid matches the amount owed.

Passes are taken first from the booking's own payment, then from what its user has already paid for the same time, and only then
from a balance (`purchases.py`). Passes that the booking no longer needs are refunded (`refunds.py`).
"""

from collections.abc import Callable
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.bookings.model import LIVE
from deskraft.statemachine.booking.passes import months, refunds
from deskraft.statemachine.booking.passes.dues import (
    Dues,
    Item,
    amounts,
    difference,
    intersection,
    of_unit,
    outside,
    union,
)
from deskraft.statemachine.booking.passes.model import Cause, Paid, Payment
from deskraft.statemachine.booking.passes.purchases import (
    Needs,
    Purchase,
    choose_lots,
    from_balances,
    latest_first,
)
from deskraft.statemachine.booking.passes.transaction import Shortfall, Transaction
from deskraft.statemachine.booking.passes.units import Unit, is_per_date
from deskraft.statemachine.store.tables import Tables

SETTLE_WORK = 20
PART_WORK = 12  # Work units per due and per `Paid` entry.


class _Cover(NamedTuple):
    """The result of matching passes to needs: the used passes with their items, the spare passes, and the unmet needs."""

    used: list[tuple[Paid, Item]]
    spare: list[Paid]
    unmet: Needs


def settle(
    transaction: Transaction, payment: Payment, cause: Cause = "", *, reuse: bool = True
) -> Shortfall | None:
    """Charge or refund the difference between `payment.paid` and the payment's dues. On a shortfall, charge nothing and return it.

    With `reuse`, time that the user's other bookings have paid for is not charged again.
    """
    parts = len(payment.dues) + len(payment.approved_dues) + len(payment.paid)
    transaction.context.work += SETTLE_WORK + PART_WORK * parts + parts * parts // 4
    payment = replace(payment, dues=union(payment.dues), approved_dues=union(payment.approved_dues))
    donors: list[Payment] = []
    if reuse:
        payment = paid_date_costs_no_hours(transaction, payment)
        payment, donors = never_pay_twice(transaction, payment)
    payment = _with_current_months(transaction, payment)
    cover = _cover_both_outcomes(transaction, payment)
    purchases = choose_lots(transaction, payment.user_id, cover.unmet)
    if isinstance(purchases, Shortfall):
        return purchases
    if transaction.tables.version >= gates.MOVE_PREFERS_OWN_MONTH:
        bought = [spend(transaction, payment, purchase) for purchase in purchases]
        bought += _own_month_pays_first(transaction, payment, cover)
        passes = [_rebook(transaction, payment, paid, item) for paid, item in cover.used] + bought
    else:
        passes = [_rebook(transaction, payment, paid, item) for paid, item in cover.used]
        passes += [spend(transaction, payment, purchase) for purchase in purchases]
    for donor in donors:
        transaction.payments[donor.booking_id] = donor
    transaction.payments[payment.booking_id] = replace(payment, paid=tuple(passes))
    refunds.refund(transaction, payment, cover.spare, cause)
    return None


def _with_current_months(transaction: Transaction, payment: Payment) -> Payment:
    """Update the dates that the booking's drawn passes can move to.

    A pending change keeps the dates that it was checked against, and a shared desk day stays the same for all its bookings.
    """
    if not any(paid.lot.drawn for paid in payment.paid):
        return payment
    stored = transaction.tables.passes.payments.get(payment.booking_id)
    if stored is None or stored.approved_dues:
        return payment
    passes = (
        paid if _is_shared(transaction, payment.user_id, paid) else months.up_to_date(transaction, paid)
        for paid in payment.paid
    )
    return replace(payment, paid=tuple(passes))


def _own_month_pays_first(transaction: Transaction, payment: Payment, cover: _Cover) -> list[Paid]:
    """Charge the new date's own month instead of moving a pack there. Return those passes, and make the pack's passes spare.

    A pack that has expired moves with its booking, because its refund would be lost.
    """
    passes = []
    used = []
    for paid, item in cover.used:
        is_live_pack = paid.lot.is_pack and paid.lot.expires_ms > transaction.context.now_ms
        purchases = []
        if (
            is_live_pack
            and paid.day != item.day
            and not payment.approved_dues
            and transaction.source_of(paid)
        ):
            purchases = from_balances(
                transaction, payment.user_id, item, paid.lot.amount, lambda _, lot: not lot.is_pack
            )
        passes += [spend(transaction, payment, purchase) for purchase in purchases]
        amount = sum(purchase.lot.amount for purchase in purchases)
        if amount:
            cover.spare.append(paid.part(amount))
        if amount < paid.lot.amount:
            used.append((paid.part(paid.lot.amount - amount), item))
    cover.used[:] = used
    return passes


def paid_date_costs_no_hours(transaction: Transaction, payment: Payment) -> Payment:
    """Let new desk time share the desk day that has paid for its date. The day is then not refunded while this booking needs it."""
    if not of_unit(payment.dues, "desk_hour"):
        return payment
    shared = tuple(
        replace(due, unit="day")
        for due in of_unit(_added_hours(transaction, payment), "desk_hour")
        if transaction.paid_day((payment.user_id, due.space_id, due.day)) is not None
    )
    dues = union(shared, payment.dues) if shared else payment.dues
    return replace(payment, dues=dues, by_hour=True)


def never_pay_twice(transaction: Transaction, payment: Payment) -> tuple[Payment, list[Payment]]:
    """Reuse hours that the user paid for in another booking and no longer holds, as after a no-show. That time stays non-refundable.

    Return the payment with those passes added, and the updated payments that they came from.
    """
    donors = []
    added = _added_hours(transaction, payment)
    for booking_id in transaction.tables.passes.hourly_payments_near(payment.user_id, added):
        donor = transaction.payment(booking_id)
        transaction.context.work += 2 + len(donor.dues) * (4 + len(added))
        if booking_id == payment.booking_id or not added:
            continue
        unit = added[0].unit  # Desk hours never pay for a room, nor room hours for a desk.
        idle = idle_dues(transaction.tables, donor, unit)
        reused = idle and union(intersection(idle, of_unit(added, unit)))
        if reused:
            payment, donor = _take_over(payment, donor, reused)
            donors.append(donor)
            added = difference(added, reused)
    return payment, donors


def _added_hours(transaction: Transaction, payment: Payment) -> Dues:
    """Return the dues in hours that the booking's stored payment does not have yet."""
    hours = tuple(due for due in payment.dues if not is_per_date(due.unit))
    stored = transaction.tables.passes.payments.get(payment.booking_id)
    if stored is None:
        return hours
    return difference(hours, stored.dues + stored.approved_dues)


def idle_dues(tables: Tables, payment: Payment, unit: Unit) -> Dues:
    """Return the time that a booking has paid for in this unit and no longer holds."""
    booking = tables.bookings.by_id[payment.booking_id]
    dues = of_unit(payment.dues, unit)
    if booking.status == "requested":
        return ()
    if booking.status in LIVE:
        return outside(dues, tables.bookings.stay_start(booking), booking.end_cell)
    return dues


def _take_over(payment: Payment, donor: Payment, reused: Dues) -> tuple[Payment, Payment]:
    """Move the reused dues and their passes from the donor to the payment. Return the payment and the donor."""
    cover = _cover(amounts(reused), list(donor.paid))
    rest = difference(donor.dues, reused)
    donor = replace(donor, dues=rest, forfeited=intersection(rest, donor.forfeited), paid=tuple(cover.spare))
    passes = tuple(paid for paid, _ in cover.used)
    payment = replace(payment, forfeited=union(payment.forfeited, reused), paid=passes + payment.paid)
    if payment.approved_dues:
        payment = replace(payment, approved_dues=union(payment.approved_dues, reused))
    return payment, donor


def _cover_both_outcomes(transaction: Transaction, payment: Payment) -> _Cover:
    """Match the booking's passes to its approved and its requested time.

    A pending change ends up with only one of the two, so the same minutes pay for both. A desk day pays only for its own date.
    """
    requested_needs = amounts(payment.dues)
    approved_needs = amounts(payment.approved_dues)
    passes = _one_day_pays_for_all_desks(transaction, payment, approved_needs | requested_needs)
    approved = _cover(approved_needs, passes)
    reusable = [
        _paying_for(paid, item)
        for paid, item in approved.used
        if not is_per_date(item.unit) or item in requested_needs
    ]
    additional_needs = _cover(requested_needs, reusable).unmet
    requested = _cover(additional_needs, approved.spare)
    return _Cover(approved.used + requested.used, requested.spare, approved.unmet | requested.unmet)


def _one_day_pays_for_all_desks(transaction: Transaction, payment: Payment, needs: Needs) -> list[Paid]:
    """Return the passes available to a booking, including desk days already paid by the user's other bookings.

    A desk day that is shared with another booking cannot be moved to another date or refunded.
    """
    user_id = payment.user_id
    passes = [
        paid for paid in payment.paid if _item(paid) in needs or not _is_shared(transaction, user_id, paid)
    ]
    own_items = set(map(_item, passes))
    for item in needs:
        if not is_per_date(item.unit) or item in own_items:
            continue
        shared = transaction.paid_day((user_id, item.space_id, item.day))
        if shared is not None:
            passes.append(shared)
    return passes


def _is_shared(transaction: Transaction, user_id: str, paid: Paid) -> bool:
    if not is_per_date(paid.key.unit):
        return False
    return len(transaction.tables.passes.paid_days.get((user_id, paid.space_id, paid.day), ())) > 1


def _cover(needs: Needs, passes: list[Paid]) -> _Cover:
    """Match passes to needs, preferring passes that already pay for the same date. The others are used by `Lot.priority`."""
    cover = _Cover([], sorted(passes, key=lambda paid: paid.lot.priority), dict(needs))
    for fits in (_already_pays_for, _can_pay_for):
        if not cover.spare:
            break
        for item in latest_first(cover.unmet):
            _cover_item(cover, item, fits)
    return cover


def _cover_item(cover: _Cover, item: Item, fits: Callable[[Paid, Item], bool]) -> None:
    """Use the spare passes that fit an item until its need is met. The cover is updated in place."""
    rest = []
    for paid in cover.spare:
        if item not in cover.unmet or not fits(paid, item):
            rest.append(paid)
            continue
        amount = min(cover.unmet[item], paid.lot.amount)
        cover.used.append((paid.part(amount), item))
        cover.unmet[item] -= amount
        if not cover.unmet[item]:
            del cover.unmet[item]
        if amount < paid.lot.amount:
            rest.append(paid.part(paid.lot.amount - amount))
    cover.spare[:] = rest


def _already_pays_for(paid: Paid, item: Item) -> bool:
    return _item(paid) == item


def _can_pay_for(paid: Paid, item: Item) -> bool:
    return paid.key.unit == item.unit and paid.lot.covers(item.day)


def spend(transaction: Transaction, payment: Payment, purchase: Purchase) -> Paid:
    """Charge a purchase for a payment's booking, and return the passes."""
    key, lot, item = purchase
    facts = transaction.facts(payment, item.space_id, item.day)
    account = transaction.open(key)
    paid = Paid(key, account.number, lot, item.space_id, item.day, transaction.context.now_ms)
    paid = months.spend(transaction, account, paid, facts)
    if is_per_date(item.unit):
        transaction.new_days[payment.user_id, item.space_id, item.day] = paid
    return paid


def _rebook(transaction: Transaction, payment: Payment, paid: Paid, item: Item) -> Paid:
    """Move a spent pass to another date, even if the pass has expired. The ledger refunds the old date and charges the new date."""
    if _already_pays_for(paid, item):
        return paid
    moved = _paying_for(paid, item)
    account = transaction.source_of(paid)
    if account is None:
        return moved
    months.move_advance(transaction, moved, paid.day)
    old = transaction.refund_facts(payment, paid)
    credited = account.balance + paid.lot.amount
    transaction.write(account.key, "refunded", paid.lot, credited, cause="moved", **old)
    new = transaction.payers_facts(payment, moved)
    debit = replace(paid.lot, amount=-paid.lot.amount)
    transaction.write(account.key, "spent", debit, account.balance, cause="moved", **new)
    return replace(moved, line=transaction.lines[-1].number)


def _paying_for(paid: Paid, item: Item) -> Paid:
    return replace(paid, space_id=item.space_id, day=item.day)


def _item(paid: Paid) -> Item:
    return Item(paid.key.unit, paid.space_id, paid.day)
