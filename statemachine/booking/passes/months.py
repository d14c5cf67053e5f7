"""Draws passes from the later months of a plan, and returns them.

A later month takes part in charging as a lot that is marked `drawn`. No balance holds that lot: spending it raises the
account's advance for the booked date, and refunding it lowers the advance (`advances.py`).
"""

from typing import Any

from msgspec.structs import replace

from deskraft.statemachine.accounts.addresses import has_left
from deskraft.statemachine.booking.passes import advances, plans
from deskraft.statemachine.booking.passes.model import Lot, MonthlyPlan, Paid, PassAccount, PlanMonth
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.closing import day_start

MONTH_WORK = 12


def drawable(transaction: Transaction, account: PassAccount, user_id: str, days: list[int]) -> list[Lot]:
    """Return what the user can draw for these sorted dates from the later months of the account's plan."""
    plan = account.plan
    if plan is None or not plan.own_month or has_left(transaction.tables, user_id):
        return []
    later_days = range(plan.renews_on, last_drawable_day(transaction, plan) + 1)
    lots: list[Lot] = []
    for day in days:
        if day in later_days and not (lots and lots[-1].covers(day)):
            month = _later_month(transaction, plan, day)
            lots.append(replace(month, amount=remaining(transaction, account, month, day)))
    return [lot for lot in lots if lot.amount > 0]


def last_drawable_day(transaction: Transaction, plan: MonthlyPlan) -> int:
    """Return the last date for which a booking can draw on the plan today."""
    transaction.context.work += MONTH_WORK // 2
    return plans.year_after(plans.date_at(transaction.offsets_of(plan), transaction.context.now_ms))


def _later_month(transaction: Transaction, plan: MonthlyPlan, day: int) -> Lot:
    transaction.context.work += MONTH_WORK
    renews_on = plans.renewal_after(day, plan.day_of_month)
    first_day = max(plan.renews_on, plans.renewal_before(renews_on, plan.day_of_month))
    ends_ms = day_start(transaction.offsets_of(plan), renews_on) * CELL_MS
    return Lot(0, expires_ms=ends_ms, valid_until=renews_on - 1, valid_from=first_day, drawn=True)


def up_to_date(transaction: Transaction, paid: Paid) -> Paid:
    """Return drawn passes with the dates of the month that pays for them now. A restarted plan may renew on another day."""
    account = transaction.source_of(paid) if paid.lot.drawn else None
    if account is None:
        return paid
    day = paid.day
    plan = account.plan
    begun = next((month for month in account.months if month.first_day <= day <= month.last_day), None)
    if plan is not None and day >= plan.renews_on and (begun is None or advances.total(account, day, day)):
        return replace(paid, lot=_later_month(transaction, plan, day)).part(paid.lot.amount)
    if begun is None:
        return paid
    lot = replace(
        paid.lot, expires_ms=begun.lot.expires_ms, valid_until=begun.last_day, valid_from=begun.first_day
    )
    return replace(paid, lot=lot)


def _begun_month(account: PassAccount, drawn: Lot) -> PlanMonth | None:
    dates = drawn.valid_from, drawn.valid_until
    return next((month for month in account.months if (month.first_day, month.last_day) == dates), None)


def remaining(transaction: Transaction, account: PassAccount, drawn: Lot, day: int) -> int:
    """Return what is left for a date of a drawn lot's month. It is negative if passes are not covered."""
    transaction.context.work += MONTH_WORK // 2
    owed = transaction.open_advances(account, drawn.valid_from, drawn.valid_until, day)
    advanced = sum(advance.amount for advance in owed)
    plan = advances.running_plan(transaction.tables, account)
    if plan is not None and drawn.valid_from >= plan.renews_on:
        return plan.amount - advanced
    begun = _begun_month(account, drawn)
    return (0 if begun is None else account.amount_of(begun.lot)) - advanced


def not_covered(transaction: Transaction, paid: Paid) -> int:
    """Return the amount that is not covered in the month of these passes, for all bookings together."""
    account = transaction.source_of(paid) if paid.lot.drawn else None
    return 0 if account is None else max(0, -remaining(transaction, account, paid.lot, paid.day))


def spend(transaction: Transaction, account: PassAccount, paid: Paid, facts: dict[str, Any]) -> Paid:
    """Charge passes from a balance or a later month. Return them with the number of their ledger line."""
    if not paid.lot.drawn:
        transaction.take(account, paid.lot, "spent", **facts)
        return replace(paid, line=transaction.lines[-1].number)
    account = transaction.advance(account, paid.day, paid.lot.amount, paid.space_id)
    account = transaction.enter(account, replace(paid.lot, amount=-paid.lot.amount), "spent", **facts)
    paid = replace(paid, line=transaction.lines[-1].number)
    begun = _begun_month(account, paid.lot)
    if begun is not None:
        owed = transaction.open_advances(account, begun.first_day, begun.last_day, paid.day)
        transaction.pay_advances(account, begun, owed)
    return paid


def repay(transaction: Transaction, paid: Paid, facts: dict[str, Any]) -> Lot:
    """Refund drawn passes against their month's open advances: their own date's first, and then the latest.

    Return the rest, which the month has paid for since it began, as a lot of that month.
    """
    account = transaction.open(transaction.tables.passes.key_of_source(paid))
    lot = paid.lot
    owed = transaction.open_advances(account, lot.valid_from, lot.valid_until, paid.day)
    transaction.context.work += MONTH_WORK + len(owed) // 2
    amount = min(lot.amount, sum(advance.amount for advance in owed))
    begun = _begun_month(account, lot)
    rest = replace(lot if begun is None else begun.lot, amount=lot.amount - amount, drawn=False)
    if amount:
        account = transaction.enter(account, replace(lot, amount=amount), "refunded", **facts)
        transaction.refunds.append(paid.part(amount))
    for advance in sorted(owed, key=lambda advance: (advance.day != paid.day, -advance.day)):
        if not amount:
            break
        part = min(amount, advance.amount)
        account = transaction.advance(account, advance.day, -part)
        amount -= part
    return rest


def move_advance(transaction: Transaction, moved: Paid, from_day: int) -> None:
    """Let the advance follow drawn passes that now pay for another date of their month."""
    if not moved.lot.drawn or moved.day == from_day:
        return
    account = transaction.open(transaction.tables.passes.key_of_source(moved))
    amount = min(moved.lot.amount, advances.total(account, from_day, from_day))
    if amount:
        account = transaction.advance(account, moved.day, amount, moved.space_id)
        transaction.advance(account, from_day, -amount)
