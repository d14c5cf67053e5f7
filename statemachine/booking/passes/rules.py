"""The rules for granting, correcting, renewing and expiring passes. `charging.py` handles spending them on bookings."""

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.departures.secrecy import is_known_gone_on
from deskraft.statemachine.booking import policies
from deskraft.statemachine.booking.passes import bills
from deskraft.statemachine.booking.passes.charging import charge
from deskraft.statemachine.booking.passes.model import (
    LAST_DATE,
    NEVER_MS,
    NO_DATE,
    AccountKey,
    Adjusted,
    Adjustment,
    AdjustPasses,
    LedgerLine,
    LineKind,
    Lot,
    MonthlyPlan,
    PassAccount,
    PassesChanged,
    StartPlan,
    StopPlan,
)
from deskraft.statemachine.booking.passes.plans import (
    LONGEST_MONTH,
    current_month,
    date_at,
    renewal_before,
    year_after,
)
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.passes.units import UNITS, in_units
from deskraft.statemachine.booking.waitlist.rules import serve_again, serve_holders
from deskraft.statemachine.imports.model import Imported
from deskraft.statemachine.limits import (
    MAX_IMPORTED,
    MAX_PASS_AMOUNT,
    MAX_PASS_LOTS,
    MAX_REASON_CHARS,
)
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.registry import rule, timer_handler
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import LOT_DUE, REFUND_DUE


@rule(AdjustPasses, bulk=True, waits_for_closures=True)
def adjust_passes(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: AdjustPasses
) -> Outcome:
    """Grant or correct passes, as staff of any space. Return the ledger line for a single grant or correction, and counts for an import."""
    actor_id = envelope.scope
    items = command.items
    if not policies.is_staff_anywhere(tables, actor_id):
        return context.refuse("forbidden")
    if not 0 < len(items) <= MAX_IMPORTED:
        return context.refuse("malformed")
    if not all(map(_is_valid, items)):
        return context.refuse("malformed")
    if len(items) > 1 or items[0].kind == "set":
        return _import_balances(tables, context, actor_id, items)
    transaction = Transaction(tables, context)
    result = adjust(transaction, actor_id, items[0])
    assert result is not None, "a valid grant or correction has an amount"
    if not isinstance(result, LedgerLine):
        return context.refuse(result)
    return _commit_line(transaction, result)


@rule(StartPlan, bulk=True, waits_for_closures=True)
def start_plan(tables: Tables, context: ApplyContext, envelope: Envelope, command: StartPlan) -> Outcome:
    """Start a monthly plan or change its amount, as staff of any space. Return the ledger line."""
    if not policies.is_staff_anywhere(tables, envelope.scope):
        return context.refuse("forbidden")
    if not _is_plan_valid(command, context.now_ms):
        return context.refuse("malformed")
    refusal = _check_holder(tables, command.key)
    if refusal is not None:
        return context.refuse(refusal)
    transaction = Transaction(tables, context)
    account = transaction.open(command.key)
    lot = command.lot
    facts = {"by_user_id": envelope.scope, "reason": command.reason, "monthly_amount": lot.amount}
    own_month = command.pays_for == "own-month"
    if account.plan is not None and command.starts_on:
        return context.refuse("has-plan")
    if account.plan is not None:
        own_month = own_month if command.pays_for else account.plan.own_month
        transaction.set_plan(account, replace(account.plan, amount=lot.amount, own_month=own_month))
        transaction.write(account.key, "plan-changed", Lot(0), account.balance, **facts)
        outcome = _commit_line(transaction, transaction.lines[-1])
        if own_month:  # The later months may have more to draw on.
            _serve_accounts(tables, context, [account.key])
        return outcome
    plan = MonthlyPlan(
        lot.amount,
        command.day_of_month,
        command.utc_offset,
        lot.expires_on + 1,
        lot.expires_ms,
        own_month=own_month,
    )
    today = date_at(((0, command.utc_offset),), context.now_ms)
    first_day = max(today, command.starts_on)
    is_after_last_day = is_known_gone_on(tables, envelope.scope, command.key.user_id, first_day, today)
    if is_after_last_day and tables.version >= gates.NO_PLAN_AFTER_LAST_DAY:
        return context.refuse("after-last-day")
    if command.starts_on == plan.renews_on:
        return _start_later(transaction, account, plan, **facts)
    month = current_month(plan, min(today, lot.expires_on))
    refusal = _credit(transaction, replace(account, plan=plan), month.lot, "granted", **facts)
    if refusal is not None:
        return context.refuse(refusal)
    line = transaction.lines[-1]
    account = transaction.begin_month(transaction.open(account.key), month)
    return _commit_line(transaction, replace(line, balance=account.balance))


def _start_later(
    transaction: Transaction, account: PassAccount, plan: MonthlyPlan, **facts: object
) -> Outcome:
    """Set up a plan whose first renewal grants its first month. Until then, bookings can only draw ahead."""
    tables, context = transaction.tables, transaction.context
    if not tables.passes.has_room_for(account.key):
        return context.refuse("too-many-passes")
    transaction.set_plan(account, replace(plan, pending=True))
    transaction.write(
        account.key, "plan-changed", Lot(0, valid_from=plan.renews_on), account.balance, **facts
    )
    outcome = _commit_line(transaction, transaction.lines[-1])
    _serve_accounts(tables, context, [account.key])
    return outcome


@rule(StopPlan, bulk=True, waits_for_closures=True)
def stop_plan(tables: Tables, context: ApplyContext, envelope: Envelope, command: StopPlan) -> Outcome:
    """End a monthly plan, as staff of any space. Return the ledger line."""
    if not policies.is_staff_anywhere(tables, envelope.scope):
        return context.refuse("forbidden")
    refusal = _check_holder(tables, command.key)
    if refusal is not None:
        return context.refuse(refusal)
    account = tables.passes.accounts.get(command.key)
    if account is None or account.plan is None:
        return context.refuse("no-plan")
    _catch_up(tables, context, command.key)
    transaction = Transaction(tables, context)
    account = transaction.set_plan(transaction.open(command.key), None)
    transaction.write(account.key, "plan-stopped", Lot(0), account.balance, by_user_id=envelope.scope)
    return _commit_line(transaction, transaction.lines[-1])


def _commit_line(transaction: Transaction, line: LedgerLine) -> Outcome:
    """Commit one change by staff, announce and audit it, and return its ledger line."""
    tables, context = transaction.tables, transaction.context
    transaction.commit()
    position = announce(context, line)
    holder_id = line.key.user_id or line.key.group_id
    detail = _audit_detail(line)
    audit.record(tables, context.index, position, line.by_user_id, f"passes-{line.kind}", holder_id, detail)
    _serve_credited(tables, context, [line])
    return Outcome("ok", context.index, position, Adjusted(replace(line, reason="")))


def _audit_detail(line: LedgerLine) -> str:
    unit = line.key.unit
    if line.kind == "plan-stopped":
        return unit
    if line.monthly_amount:
        return f"{in_units(unit, line.monthly_amount):+} {unit} monthly"
    return f"{in_units(unit, line.amount):+} {unit}"


def _import_balances(
    tables: Tables, context: ApplyContext, actor_id: str, items: tuple[Adjustment, ...]
) -> Outcome:
    transaction = Transaction(tables, context)
    results = [adjust(transaction, actor_id, item) for item in items]
    refused = tuple((number, result) for number, result in enumerate(results) if isinstance(result, str))
    if refused:
        return context.refuse(
            "import-refused", details=Imported(added=0, changed=0, unchanged=0, refused=refused)
        )
    transaction.commit()
    lines = [result for result in results if isinstance(result, LedgerLine)]
    position = len(context.events)
    for line in lines:
        announce(context, line)
    if lines:
        audit.record(
            tables, context.index, position, actor_id, "passes-imported", "", f"{len(lines)} changed"
        )
    _serve_credited(tables, context, lines)
    added = sum(line.kind == "granted" for line in lines)
    counts = Imported(added, len(lines) - added, len(items) - len(lines))
    return Outcome("ok", context.index, position, counts)


def announce(context: ApplyContext, line: LedgerLine) -> int:
    """Record the event for a change by staff, and return the event's position."""
    event = PassesChanged(*line.key, line.kind, line.amount, line.balance, line.by_user_id, context.now_ms)
    return context.record(event)


def _serve_credited(tables: Tables, context: ApplyContext, lines: list[LedgerLine]) -> None:
    """Retry the waitlist entries of the holders whose balances these lines raise."""
    _serve_accounts(tables, context, [line.key for line in lines if line.amount > 0])


def _serve_accounts(tables: Tables, context: ApplyContext, keys: list[AccountKey]) -> None:
    """Retry the holders' waitlist entries. If unpaid bookings go first, their round retries the entries."""
    keys = [key for key in keys if not tables.rounds.is_running(key.user_id, key.group_id)]
    user_ids = [key.user_id for key in keys]
    group_ids = [key.group_id for key in keys if key.group_id]
    serve_holders(tables, context, user_ids, group_ids)


def _is_valid(item: Adjustment) -> bool:
    if item.applies_to and item.kind != "correct":
        return False
    has_one_holder = bool(item.key.user_id) != bool(item.key.group_id)
    return has_one_holder and _is_amount_valid(item) and _are_terms_valid(item.lot) and _is_reason_valid(item)


def _is_plan_valid(command: StartPlan, now_ms: int) -> bool:
    utc_today = EPOCH_DAY + now_ms // policies.DAY_MS
    latest = utc_today + LONGEST_MONTH + 1
    if command.starts_on:
        if command.pays_for != "own-month":
            return False
        if command.starts_on == command.lot.expires_on + 1:
            latest = year_after(utc_today + 1)
    return (
        _is_valid(Adjustment("grant", command.key, command.lot, command.reason))
        and 0 < command.lot.expires_on <= latest
        and not command.lot.valid_until
        and 1 <= command.day_of_month <= LONGEST_MONTH
        and abs(command.utc_offset) < CELLS_PER_DAY
    )


def _is_amount_valid(item: Adjustment) -> bool:
    amount = item.lot.amount
    if abs(amount) > MAX_PASS_AMOUNT * UNITS[item.key.unit].scale:
        return False
    if item.kind == "grant":
        return amount > 0
    if item.kind == "correct":
        return amount != 0
    return amount >= 0


def _are_terms_valid(lot: Lot) -> bool:
    if lot.valid_from or lot.drawn:
        return False
    if not all(0 <= day <= LAST_DATE for day in lot.terms):
        return False
    if any(lot.terms):
        return 0 < lot.expires_ms < NEVER_MS
    return lot.expires_ms == NEVER_MS


def _is_reason_valid(item: Adjustment) -> bool:
    if item.kind == "correct" and not item.reason:
        return False
    return len(item.reason) <= MAX_REASON_CHARS


def adjust(transaction: Transaction, actor_id: str, item: Adjustment) -> LedgerLine | Code | None:
    """Apply one adjustment in a transaction. Return a ledger line with the total amount, a refusal code, or None if nothing changes."""
    refusal = _check_holder(transaction.tables, item.key)
    if refusal is not None:
        return refusal
    account = transaction.open(item.key)
    lot = item.lot
    if item.kind == "set":
        lot = replace(lot, amount=lot.amount - account.amount_with(lot.terms))
    if item.applies_to == "month":
        month = _month_to_correct(transaction, account, lot.valid_until)
        if month is None:
            return "balance-too-low" if lot.amount < 0 else "no-plan"
        lot = replace(month, amount=lot.amount)
    if not lot.amount:
        return None
    if item.applies_to and account.amount_of(lot) < -lot.amount:
        return "balance-too-low"
    facts = {"by_user_id": actor_id, "reason": item.reason}
    if item.kind == "set" and transaction.tables.version >= gates.IMPORTED_BALANCES_MARKED:
        facts["cause"] = "import"
    if lot.amount > 0:
        kind: LineKind = "corrected" if item.kind == "correct" else "granted"
        refusal = _credit(transaction, account, lot, kind, **facts)
    elif item.kind == "set" or item.applies_to or any(lot.terms):
        refusal = _debit_one_lot(transaction, account, lot, **facts)
    else:
        refusal = _debit_earliest_lots(transaction, account, -lot.amount, **facts)
    if refusal is not None:
        return refusal
    line = replace(transaction.lines[-1], amount=lot.amount)
    if item.applies_to == "month" and lot.amount > 0:
        return replace(line, balance=_pay_uncovered(transaction, item.key, lot).balance)
    return line


def _month_to_correct(transaction: Transaction, account: PassAccount, last_day: int) -> Lot | None:
    """Return the lot of the plan's month that ends on `last_day`, or of the current month if that is NO_DATE.

    Earlier months can have lots too, such as an extended refund. After a stop, the current month is the one that began last.
    A month that is used up has no lot in the account, so its dates come from the plan.
    """
    plan = None if account.plan is None or account.plan.pending else account.plan
    if plan is not None and last_day == NO_DATE:
        last_day = plan.renews_on - 1
    months = [lot for lot in account.lots if not lot.is_pack and last_day in (NO_DATE, lot.valid_until)]
    if months:
        return max(months, key=lambda lot: lot.valid_from)
    if plan is None or last_day != plan.renews_on - 1:
        return None
    if account.months and account.months[0].lot.valid_until == last_day:
        return account.months[0].lot
    today = date_at(transaction.offsets_of(plan), transaction.context.now_ms)
    first_day = min(today, renewal_before(plan.renews_on, plan.day_of_month))
    return current_month(plan, first_day).lot


def _pay_uncovered(transaction: Transaction, key: AccountKey, lot: Lot) -> PassAccount:
    """Let the month of a corrected lot pay for its dates that were not covered. Return the account."""
    account = transaction.open(key)
    month = next((month for month in account.months if month.lot.identity == lot.identity), None)
    if month is None:
        return account
    owed = transaction.open_advances(account, month.first_day, month.last_day)
    return transaction.pay_advances(account, month, owed)


def _credit(
    transaction: Transaction, account: PassAccount, lot: Lot, kind: LineKind, **facts: object
) -> Code | None:
    if lot.expires_ms <= transaction.context.now_ms:
        return "pass-expired"
    if not transaction.tables.passes.has_room_for(account.key):
        return "too-many-passes"
    if len(account.lots) >= MAX_PASS_LOTS and not account.amount_of(lot):
        return "too-many-passes"
    transaction.add(account, lot, kind, **facts)
    return None


def _debit_one_lot(
    transaction: Transaction, account: PassAccount, debit: Lot, **facts: object
) -> Code | None:
    """Deduct from the lot with the debit's dates, or else from the plan's month that ends on the same date."""
    if not account.amount_of(debit):
        month = next((lot for lot in account.lots if lot.terms == debit.terms), debit)
        debit = replace(debit, valid_from=month.valid_from)
    if account.amount_of(debit) < -debit.amount:
        return "balance-too-low"
    transaction.add(account, debit, "corrected", **facts)
    return None


def _debit_earliest_lots(
    transaction: Transaction, account: PassAccount, amount: int, **facts: object
) -> Code | None:
    if account.balance < amount:
        return "balance-too-low"
    while amount:
        earliest = account.lots[0]
        part = replace(earliest, amount=min(amount, earliest.amount))
        account = transaction.take(account, part, "corrected", **facts)
        amount -= part.amount
    return None


def _check_holder(tables: Tables, key: AccountKey) -> Code | None:
    if key.group_id:
        return None if key.group_id in tables.accounts.groups else "unknown-group"
    user = tables.accounts.users.get(key.user_id)
    return None if user is not None and user.login_key else "user-not-found"


@timer_handler(LOT_DUE)
def expire_and_renew(tables: Tables, context: ApplyContext, subject_id: str) -> None:
    """Expire an account's lots and renew its plan when its timer fires. Delete a former group's account once it owes nothing."""
    account = tables.passes.account_of_timer(subject_id)
    if account.former_group is not None and not account.advances:
        tables.passes.drop_account(account.key)
    else:
        _catch_up(tables, context, account.key)


def _catch_up(tables: Tables, context: ApplyContext, key: AccountKey) -> None:
    """Store the expiry and renewal that are due. Announce a renewal, even if a booking has caused it, and serve the waitlist."""
    transaction = Transaction(tables, context)
    account = transaction.open(key)
    transaction.commit()
    plan = account.plan
    if plan is None or not plan.unannounced:
        return
    tables.passes.put_account(replace(account, plan=replace(plan, unannounced=0)))
    context.record(PassesChanged(*key, "granted", plan.unannounced, account.balance, "", context.now_ms))
    _serve_accounts(tables, context, [key])


@timer_handler(REFUND_DUE)
def refund_lost_time(tables: Tables, context: ApplyContext, booking_id: str) -> None:
    """Refund the lost time of a finished booking that was kept despite a closure or a seat outage."""
    payment, cause = bills.after_disruption(tables, tables.bookings.by_id[booking_id])
    charge(tables, context, payment, cause)
    serve_again(tables, context, payment.user_id)
