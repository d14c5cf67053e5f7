"""The rows of the files of balances and of the ledger."""

from collections.abc import Iterable, Iterator

from deskraft.api.booking.passes.ledger_dates import LedgerDates
from deskraft.api.booking.passes.views import balance_without_debts, line_for, line_view
from deskraft.api.core.local_time import optional_date
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.passes.model import PassAccount
from deskraft.statemachine.state import State
from deskraft.wire.passes import BalanceView

_LOT_COLUMNS = ("amount", "expires_on", "valid_until")
_PLAN_COLUMNS = ("plan_amount", "plan_renews_on", "plan_pays_for", "plan_left")
LEDGER_COLUMNS = (
    "number", "at", "kind", "login", "group", "unit", "amount", "balance", "expires_on", "space", "date", "booking_id", "by", "reason",
    "valid_until", "cause", "local_date",
)  # fmt: skip

Cells = tuple[object, ...]


def balance_table(
    state: State, accounts: list[PassAccount], now_ms: int
) -> tuple[tuple[str, ...], Iterator[Cells]]:
    """Return the columns and rows of the balances. The columns about plans are left out if they would be empty."""
    has_plans = any(account.plan or any(lot.valid_from for lot in account.lots) for account in accounts)
    columns = ("login", "group", "unit", *_LOT_COLUMNS, *(_PLAN_COLUMNS if has_plans else ()))
    return columns, (row[: len(columns)] for row in _balance_rows(state, accounts, now_ms))


def _balance_rows(state: State, accounts: Iterable[PassAccount], now_ms: int) -> Iterator[Cells]:
    """Yield a row for each lot. An account's first row also has its plan.

    An own-month plan's passes stand only under `plan_left`, because an import would grant them again as a pack.
    """
    for account in accounts:
        view = balance_without_debts(state, account, now_ms)
        holder = view.user.login if view.user else "", account.key.group_id, view.unit
        lots: list[Cells] = [
            (lot.amount, lot.expires_on, lot.valid_until) for lot in view.lots if not lot.valid_from
        ]
        if not lots and (view.plan or view.lots):
            lots = [(0, "", "")]
        for position, lot in enumerate(lots):
            plan = ("",) * len(_PLAN_COLUMNS) if position else _plan_cells(view)
            yield *holder, *lot, *plan


def _plan_cells(view: BalanceView) -> Cells:
    left = round(sum(lot.amount for lot in view.lots if lot.valid_from), 4) or ""
    if view.plan is None:
        return "", "", "", left
    return view.plan.amount, view.plan.renews_on, view.plan.pays_for, left


def ledger_rows(state: State, numbers: Iterable[int], reader: User) -> Iterator[Cells]:
    """Yield a row for each of these ledger lines that is still stored."""
    dates = LedgerDates(state)
    for stored in filter(None, map(state.passes.ledger.get, numbers)):
        line = line_for(state, reader, stored)
        view = line_view(state, line)
        login, by = (person.login if person else "" for person in (view.user, view.by))
        yield (
            view.number, view.at.isoformat(timespec="seconds"), view.kind, login, line.key.group_id, view.unit, view.amount, view.balance,
            view.expires_on, line.space_id, view.date, line.booking_id, by, line.reason, view.valid_until, view.cause,
            optional_date(dates.of(line)),
        )  # fmt: skip
