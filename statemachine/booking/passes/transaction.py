"""The arithmetic of passes. A `Transaction` changes copies of accounts and payments, so the same code answers "could they pay?" and pays.

Every method keeps granted + corrected = spent + expired + the sum of the lots.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

from msgspec.structs import replace

from deskraft.statemachine.booking.passes.model import (
    AccountKey,
    Due,
    LedgerLine,
    LineKind,
    Lot,
    Paid,
    PassAccount,
    Payment,
    Unit,
)
from deskraft.statemachine.booking.passes.store import DeskDay
from deskraft.statemachine.limits import MAX_PASS_LOTS
from deskraft.statemachine.record import CELL_MINUTES
from deskraft.statemachine.shares import SHARES_VERSION
from deskraft.statemachine.store.tables import ApplyContext, Tables

LINE_WORK = 15
_TOTALS = {"granted": ("granted", 1), "corrected": ("corrected", 1), "expired": ("expired", -1)}


class Shortfall(NamedTuple):
    """What a booking needs of a unit beyond what it has paid, and what its user has."""

    unit: Unit
    needed: int
    available: int


class Transaction:
    """Changes of passes that take effect with `commit`, or never."""

    def __init__(self, tables: Tables, context: ApplyContext) -> None:
        self._tables, self._context, self._store = tables, context, tables.passes
        self._accounts: dict[AccountKey, PassAccount] = {}
        self._payments: list[Payment] = []
        self._new_days: dict[DeskDay, Paid] = {}
        self.lines: list[LedgerLine] = []

    def commit(self) -> None:
        """Write all changes to the tables."""
        for account in self._accounts.values():
            self._store.put_account(account)
        for payment in self._payments:
            self._store.put_payment(payment)
        for line in self.lines:
            self._store.add_line(line, fair=self._tables.version >= SHARES_VERSION)
            if line.kind == "refunded" and line.key.group_id:
                self._context.refunded_groups[line.key.group_id] = None

    def account(self, key: AccountKey) -> PassAccount | None:
        """An account as it is now. Lots expire here, if their timer has not had its turn."""
        account = self._accounts.get(key) or self._store.accounts.get(key)
        while account is not None and account.lots and account.lots[0].expires_ms <= self._context.now_ms:
            account = self.take(account, account.lots[0], "expired")
        return account

    def open(self, key: AccountKey) -> PassAccount:
        """An account, or a new one."""
        return self.account(key) or PassAccount(key, self._store.count + len(self.lines) + 1)

    def usable(self, user_id: str, unit: Unit) -> list[PassAccount]:
        """The accounts from which a user pays: their own, then their groups'."""
        groups = self._tables.accounts.groups_of(user_id)
        self._context.work += 2 + len(groups)
        keys = AccountKey(user_id, "", unit), *(AccountKey("", each, unit) for each in groups)
        return [account for key in keys if (account := self.account(key)) is not None]

    def add(self, account: PassAccount, lot: Lot, kind: LineKind, **facts: Any) -> PassAccount:
        """Add a lot to an account, or take a negative one from the lot with that expiry. `facts` are fields of the ledger's line."""
        lots = list(account.lots)
        at = next((at for at, each in enumerate(lots) if each.expires_on == lot.expires_on), None)
        if at is None:
            at = sum(each.expires_ms <= lot.expires_ms for each in lots)
            # Only refunds get here with too many lots: they join the next one.
            if len(lots) < 2 * MAX_PASS_LOTS or at == len(lots) or lot.expires_ms <= self._context.now_ms:
                lots.insert(at, replace(lot, amount=0))
        lots[at] = replace(lots[at], amount=lots[at].amount + lot.amount)
        if not lots[at].amount:
            del lots[at]
        total, sign = _TOTALS.get(kind, ("spent", -1))
        account = replace(account, lots=tuple(lots), **{total: getattr(account, total) + sign * lot.amount})
        self._accounts[account.key] = account
        number, now_ms = self._store.count + len(self.lines) + 1, self._context.now_ms
        self.lines.append(
            LedgerLine(
                number, now_ms, account.key, kind, lot.amount, account.balance, lot.expires_on, **facts
            )
        )
        self._context.work += LINE_WORK + len(lots) // 8
        return account

    def take(self, account: PassAccount, lot: Lot, kind: LineKind, **facts: Any) -> PassAccount:
        """Take some or all of one of an account's lots."""
        return self.add(account, replace(lot, amount=-lot.amount), kind, **facts)

    def charge_dues(
        self, booking_id: str, user_id: str, dues: tuple[Due, ...], approved_dues: tuple[Due, ...] = ()
    ) -> Shortfall | None:
        """Charge or refund the difference between what a booking has paid and these dues. With a shortfall, nothing is charged.

        A desk day that the booking gives up pays for one that it gains, even if its pass has expired since.
        """
        before = self._store.payments.get(booking_id)
        held = () if before is None else before.paid
        every = (*dues, *approved_dues)
        days = dict.fromkeys((each.space_id, each.day) for each in every if each.unit == "day")
        paid = [each for each in held if (each.space_id, each.day) in days]
        spare = [
            each
            for each in held
            if each.day and each not in paid and len(self._sharing(user_id, each.space_id, each.day)) == 1
        ]
        unpaid = []
        for space_id, day in days:
            if any((each.space_id, each.day) == (space_id, day) for each in paid):
                continue
            shared = next(iter(self._sharing(user_id, space_id, day).values()), None)
            if (shared := shared or self._new_days.get((user_id, space_id, day))) is not None:
                paid.append(shared)
            elif spare:
                paid.append(replace(spare.pop(0), space_id=space_id, day=day))
            else:
                unpaid.append((space_id, day))
        hours = [each for each in held if not each.day]
        rooms = [each for each in every if each.unit == "room_hour"]
        minutes = max((each.end_cell - each.start_cell for each in rooms), default=0) * CELL_MINUTES
        more = minutes - sum(each.lot.amount for each in hours)
        needs: dict[Unit, int] = {"day": len(unpaid), "room_hour": more}
        usable = {unit: self.usable(user_id, unit) for unit, needed in needs.items() if needed > 0}
        for unit, accounts in usable.items():
            if (available := sum(each.balance for each in accounts)) < needs[unit]:
                return Shortfall(unit, needs[unit], available)
        # During an erasure the ledger must not name the user again.
        named = self._tables.accounts.users[user_id].login_key
        facts = {"user_id": user_id, "booking_id": booking_id} if named else {}
        for space_id, day in unpaid:
            paid += self._spend(usable["day"], 1, space_id, day, facts)
            self._new_days[user_id, space_id, day] = paid[-1]
        if more > 0:
            hours += self._spend(usable["room_hour"], more, rooms[0].space_id, 0, facts)
        spare += _split_off(hours, -more)
        for each in spare:
            self._refund(each, facts)
        self._payments.append(Payment(booking_id, user_id, dues, approved_dues, (*paid, *hours)))
        return None

    def _sharing(self, user_id: str, space_id: str, day: int) -> dict[str, Paid]:
        return self._store.paid_days.get((user_id, space_id, day), {})

    def _spend(
        self, accounts: list[PassAccount], amount: int, space_id: str, day: int, facts: dict[str, str]
    ) -> Iterator[Paid]:
        """Earliest expiry first; of equals, the user's own. `accounts` is kept up to date."""
        while amount:
            _, at = min((each.lots[0].expires_ms, at) for at, each in enumerate(accounts) if each.lots)
            account = accounts[at]
            lot = replace(account.lots[0], amount=min(amount, account.lots[0].amount))
            accounts[at] = self.take(account, lot, "spent", space_id=space_id, day=day, **facts)
            amount -= lot.amount
            yield Paid(account.key, account.number, lot, space_id, day)

    def _refund(self, paid: Paid, facts: dict[str, str]) -> None:
        account = self.account(paid.key)
        if account is not None and account.number == paid.account_number:  # else its holder is gone
            self.add(account, paid.lot, "refunded", space_id=paid.space_id, day=paid.day, **facts)
            self.account(paid.key)  # a refund to an expired pass expires at once


def _split_off(paid: list[Paid], amount: int) -> Iterator[Paid]:
    """Remove an amount from what was paid last."""
    while amount > 0:
        last = paid.pop()
        if last.lot.amount > amount:
            paid.append(replace(last, lot=replace(last.lot, amount=last.lot.amount - amount)))
        yield replace(last, lot=replace(last.lot, amount=min(amount, last.lot.amount)))
        amount -= last.lot.amount
