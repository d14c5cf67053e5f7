"""Applies erasure and retention periods to the pass ledger. Lines keep their amounts, but lose the user, booking, space and date."""

from collections.abc import Mapping

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.passes.model import (
    AccountKey,
    FormerGroup,
    LedgerLine,
    Lot,
    PassAccount,
    former_key,
)
from deskraft.statemachine.booking.passes.prices import local_day
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.passes.units import UNITS
from deskraft.statemachine.limits import LEDGER_SWEEP_STEP
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from deskraft.statemachine.store.tables import ApplyContext, Tables


def purge_places(tables: Tables, cutoffs: Mapping[str, int]) -> bool:
    """Clear the booking, space and date in the next batch of ledger lines written before their space's retention cutoff.

    Lines whose booking is still in the state are skipped. Return whether the sweep of the ledger is complete.
    """
    passes = tables.passes
    first = max(passes.swept + 1, next(iter(passes.ledger), passes.count + 1))
    numbers = range(first, min(first + LEDGER_SWEEP_STEP, passes.count + 1))
    latest_ms = max(cutoffs.values(), default=0) * CELL_MS
    passes.swept = 0
    for line in filter(None, map(passes.ledger.get, numbers)):
        if line.at_ms >= latest_ms:
            return True
        if (
            line.at_ms < cutoffs.get(line.space_id, 0) * CELL_MS
            and line.booking_id not in tables.bookings.by_id
        ):
            passes.ledger[line.number] = _anonymised(tables, line, cutoffs[line.space_id])
    if numbers.stop <= passes.count:
        passes.swept = numbers[-1]
    return not passes.swept


def _anonymised(tables: Tables, line: LedgerLine, cutoff_cell: int) -> LedgerLine:
    """Return the line without its booking. A date within the retention period stays, because reports count by it."""
    first_retained_day = EPOCH_DAY + cutoff_cell // CELLS_PER_DAY
    if tables.version >= gates.CHARGE_KEEPS_RETAINED_DATE and line.day >= first_retained_day:
        return replace(line, booking_id="")
    return replace(line, booking_id="", space_id="", day=0)


def close_accounts(tables: Tables, context: ApplyContext, user_id: str = "", group_id: str = "") -> None:
    """Expire the remaining passes of a deleted user or group, and anonymise their ledger lines. Rules version 3 deletes the lines."""
    if tables.version < gates.LEDGER_SURVIVES_ERASURE:
        context.work += tables.passes.purge(user_id, group_id, keep_lines=False)
        return
    transaction = Transaction(tables, context)
    for unit in UNITS:
        account = transaction.account(AccountKey(user_id, group_id, unit))
        while account is not None and account.lots:
            account = transaction.take(account, account.lots[0], "expired", cause="erased")
        if account is not None and account.advances:
            _return_advances(transaction, account)
    transaction.commit()
    group_name = ""
    if group_id and tables.version >= gates.FORMER_GROUP_OWES:
        group_name = tables.accounts.groups[group_id].name
        _keep_debts(tables, group_id, group_name)
    context.work += 4 * tables.passes.purge(user_id, group_id, keep_lines=True, group_name=group_name)


def _keep_debts(tables: Tables, group_id: str, name: str) -> None:
    """Copy a group's accounts that have advances to their former keys, so that its members' bookings can still reduce them."""
    for unit in UNITS:
        account = tables.passes.accounts.get(AccountKey("", group_id, unit))
        if account is not None and account.advances:
            key = former_key(account.key, account.number)
            group = FormerGroup(group_id, name, account.advances[-1].kept_until_ms)
            tables.passes.put_account(replace(account, key=key, plan=None, former_group=group))


def _return_advances(transaction: Transaction, account: PassAccount) -> None:
    """Refund what a user has drawn for later dates. Erasure cancels those bookings, but only after it has deleted the account.

    Bookings that stay, such as those of a deleted group's members, remain not covered.
    """
    tables, context = transaction.tables, transaction.context
    booking_ids = tables.passes.payments_of.get(account.key.user_id, ())
    passes = [paid for booking_id in booking_ids for paid in tables.passes.payments[booking_id].paid]
    context.work += len(passes)
    drawn = {paid.day: paid for paid in passes if paid.lot.drawn and paid.account_number == account.number}
    for advance in account.advances:
        paid = drawn.get(advance.day)
        if paid is None or paid.day <= local_day(tables, paid.space_id, context.now_ms // CELL_MS):
            continue
        facts = {"space_id": paid.space_id, "day": paid.day, "cause": "erased", "reverses": paid.line}
        account = transaction.enter(account, Lot(advance.amount), "refunded", **facts)
        account = transaction.advance(account, advance.day, -advance.amount)
