"""Finds out why a user's passes cannot pay for a date, where there is more to say than that they are used up."""

from itertools import chain, islice

from deskraft.statemachine.accounts.addresses import has_left
from deskraft.statemachine.booking.passes import months, plans
from deskraft.statemachine.booking.passes.dues import Item
from deskraft.statemachine.booking.passes.model import PassAccount
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.passes.units import UNITS
from deskraft.statemachine.limits import LAPSE_LINES_EXAMINED
from deskraft.statemachine.spaces.spaces.model import Shortage


def shortage_of(
    transaction: Transaction, user_id: str, accounts: list[PassAccount], item: Item
) -> Shortage | None:
    """Return the reason why the user's `accounts` in the item's unit fall short, or None if they hold too little."""
    return (
        _of_plan(transaction, user_id, accounts, item.day)
        or _beyond_validity(transaction, accounts, item.day)
        or _lapsed(transaction, accounts)
        or _wrong_unit(transaction, user_id, accounts, item)
    )


def _of_plan(
    transaction: Transaction, user_id: str, accounts: list[PassAccount], day: int
) -> Shortage | None:
    plan = next((account.plan for account in accounts if account.plan and account.plan.own_month), None)
    if plan is None or has_left(transaction.tables, user_id):
        return None
    last_day = months.last_drawable_day(transaction, plan)
    if day > last_day:
        return Shortage("beyond-validity", last_day)
    if plan.pending and day < plan.renews_on:
        return Shortage("not-started", plan.renews_on)
    return Shortage("month-used", max(plan.renews_on, plans.renewal_after(day, plan.day_of_month)) - 1)


def _beyond_validity(transaction: Transaction, accounts: list[PassAccount], day: int) -> Shortage | None:
    last_days = [lot.valid_until for account in accounts for lot in account.lots]
    transaction.context.work += len(last_days) // 8
    last_day = max((last_day for last_day in last_days if last_day < day), default=0)
    return Shortage("beyond-validity", last_day) if last_day else None


def _lapsed(transaction: Transaction, accounts: list[PassAccount]) -> Shortage | None:
    last_days = (_last_lapse(transaction, account) for account in accounts if account.expired)
    last_day = max(last_days, default=0)
    return Shortage("lapsed", last_day) if last_day else None


def _last_lapse(transaction: Transaction, account: PassAccount) -> int:
    """Return the last day of the passes that have expired since the account's latest grant or charge, or 0."""
    passes = transaction.tables.passes
    numbers = passes.lines_of.get((account.key.user_id, account.key.group_id), {})
    stored = (passes.ledger[number] for number in reversed(numbers))
    transaction.context.work += LAPSE_LINES_EXAMINED // 4
    for line in islice(chain(reversed(transaction.lines), stored), LAPSE_LINES_EXAMINED):
        if line.key != account.key:
            continue
        if line.kind in ("granted", "spent"):
            break
        if line.kind == "expired":
            return min(filter(None, (line.expires_on, line.valid_until)), default=0)
    return 0


def _wrong_unit(
    transaction: Transaction, user_id: str, accounts: list[PassAccount], item: Item
) -> Shortage | None:
    """Name another unit that the user holds, if the user has nothing in the item's unit.

    A member who has used up desk passes and also has room hours, or the reverse, holds nothing wrong.
    """
    if any(account.lots or account.plan for account in accounts):
        return None
    alike = [unit for unit, traits in UNITS.items() if traits.seat_kind == UNITS[item.unit].seat_kind]
    for unit in alike if accounts else dict.fromkeys([*alike, *UNITS]):
        if unit != item.unit and any(account.lots for account in transaction.usable(user_id, unit)):
            return Shortage("wrong-unit", unit=unit)
    return None
