"""Chooses the lots that pay for a booking, from the balances of its user and the user's groups."""

from collections.abc import Callable, Iterable
from typing import NamedTuple

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.passes import months
from deskraft.statemachine.booking.passes.dues import Item
from deskraft.statemachine.booking.passes.model import AccountKey, Lot, Paid, PassAccount
from deskraft.statemachine.booking.passes.shortage import shortage_of
from deskraft.statemachine.booking.passes.transaction import Shortfall, Transaction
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
        balances = _balances(transaction, user_id, accounts, [item.day for item in items])
        missing: Needs = {}
        for item in items:
            chosen = _take(transaction, balances, item, needs[item])
            purchases += chosen
            if lacking := needs[item] - sum(purchase.lot.amount for purchase in chosen):
                missing[item] = lacking
        overdraft = transaction.overdraft
        if overdraft is not None and overdraft.key.unit == unit:
            purchases += [_overdrawn(overdraft, item, amount) for item, amount in missing.items()]
        elif missing:
            needed = sum(needs[item] for item in items)
            shortfall = Shortfall(unit, needed, needed - sum(missing.values()), accounts)
            if transaction.tables.version < gates.SHORTFALL_NAMES_REASON:
                return shortfall
            return shortfall._replace(shortage=shortage_of(transaction, user_id, accounts, min(missing)))
    return sorted(purchases, key=lambda purchase: purchase.item.day)


def _overdrawn(overdraft: Paid, item: Item, amount: int) -> Purchase:
    lot = replace(overdraft.lot, amount=amount)
    if not lot.covers(item.day):
        lot = replace(lot, valid_from=item.day, valid_until=item.day)
    return Purchase(overdraft.key, lot, item)


def from_balances(
    transaction: Transaction,
    user_id: str,
    item: Item,
    amount: int,
    may_pay: Callable[[AccountKey, Lot], bool],
) -> list[Purchase]:
    """Return purchases of up to `amount` passes for an item, from those of the user's lots that may pay."""
    balances = _balances(transaction, user_id, transaction.usable(user_id, item.unit), [item.day])
    allowed = {key: [lot for lot in lots if may_pay(key, lot)] for key, lots in balances.items()}
    return _take(transaction, allowed, item, amount)


def left_for(transaction: Transaction, user_id: str, accounts: list[PassAccount], day: int) -> int:
    """Return how much the user can spend from these accounts on a booking for a date."""
    balances = _balances(transaction, user_id, accounts, [day])
    return sum(lot.amount for lots in balances.values() for lot in lots if lot.covers(day))


def _balances(
    transaction: Transaction, user_id: str, accounts: list[PassAccount], days: list[int]
) -> Balances:
    """Return each account's lots, with its later months for these dates, in the order in which they are spent."""
    balances = {}
    for account in accounts:
        own_months = [lot for lot in account.lots if not lot.is_pack]
        own_months += months.drawable(transaction, account, user_id, days)
        packs = [lot for lot in account.lots if lot.is_pack] if own_months else account.lots
        balances[account.key] = [*sorted(own_months, key=lambda lot: lot.order), *packs]
    return balances


def _take(transaction: Transaction, balances: Balances, item: Item, amount: int) -> list[Purchase]:
    """Remove up to `amount` passes for an item from `balances`, and return them."""
    purchases = []
    while amount:
        choice = _first_to_spend(transaction, balances, item.day)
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


def _first_to_spend(transaction: Transaction, balances: Balances, day: int) -> tuple[AccountKey, int] | None:
    """Return the account and position of the first lot by `Lot.priority` that is valid for `day`, or None.

    On a tie, the user's own lot is preferred to a group's.
    """
    orders = {}
    examined = 0
    for key, lots in balances.items():
        for position, lot in enumerate(lots):
            examined += 1
            if lot.covers(day):
                orders[key, position] = lot.priority
                break
    transaction.context.work += examined
    return min(orders, key=orders.__getitem__, default=None)
