"""Chooses the lots that pay for a booking, from the balances of its user and the user's groups."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.statemachine.booking.passes.dues import Item
from deskraft.statemachine.booking.passes.model import AccountKey, Lot
from deskraft.statemachine.booking.passes.transaction import Shortfall, Transaction, next_renewal
from deskraft.statemachine.booking.passes.units import UNITS

Needs = dict[Item, int]
Balances = dict[AccountKey, list[Lot]]


class Purchase(NamedTuple):
    """Passes of one account that are chosen to pay for an item."""

    key: AccountKey
    lot: Lot
    item: Item


def latest_first(items: Iterable[Item]) -> list[Item]:
    """Sort items for matching. The latest date comes first, because the fewest passes are valid for it."""
    return sorted(items, key=lambda item: -item.day)


def choose_lots(transaction: Transaction, user_id: str, needs: Needs) -> list[Purchase] | Shortfall:
    """Return the purchases that pay for the needs, earliest date first, or the shortfall. Nothing is spent."""
    purchases = []
    for unit in UNITS:
        items = latest_first(item for item in needs if item.unit == unit)
        if not items:
            continue
        accounts = transaction.usable(user_id, unit)
        balances = {account.key: list(account.lots) for account in accounts}
        chosen = []
        for item in items:
            chosen += _take(transaction, balances, item, needs[item])
        needed = sum(needs[item] for item in items)
        available = sum(purchase.lot.amount for purchase in chosen)
        if available < needed:
            return Shortfall(unit, needed, available, next_renewal(accounts))
        purchases += chosen
    return sorted(purchases, key=lambda purchase: purchase.item.day)


def _take(transaction: Transaction, balances: Balances, item: Item, amount: int) -> list[Purchase]:
    """Remove up to `amount` passes for an item from `balances`, and return them."""
    purchases = []
    while amount:
        choice = _first_to_expire(transaction, balances, item.day)
        if choice is None:
            break
        key, position = choice
        lot = balances[key].pop(position)
        taken = min(amount, lot.amount)
        if taken < lot.amount:
            balances[key].insert(position, replace(lot, amount=lot.amount - taken))
        purchases.append(Purchase(key, replace(lot, amount=taken), item))
        amount -= taken
    return purchases


def _first_to_expire(transaction: Transaction, balances: Balances, day: int) -> tuple[AccountKey, int] | None:
    """Return the account and position of the earliest-expiring lot that is valid for `day`, or None.

    On a tie, the user's own lot is preferred to a group's.
    """
    orders = {}
    examined = 0
    for key, lots in balances.items():
        for position, lot in enumerate(lots):
            examined += 1
            if lot.covers(day):
                orders[key, position] = lot.order
                break
    transaction.context.work += examined
    return min(orders, key=orders.__getitem__, default=None)
