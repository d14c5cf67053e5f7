"""The arithmetic of passes. A `Transaction` changes copies of accounts and payments, so the same code answers "could they pay?" and pays.

Every method keeps granted + corrected = spent + expired + the sum of the lots.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from msgspec.structs import replace

from deskraft.statemachine.booking.passes.model import (
    AccountKey,
    LedgerLine,
    LineKind,
    Lot,
    Paid,
    PassAccount,
    Payment,
    Unit,
)
from deskraft.statemachine.booking.passes.store import UserDay
from deskraft.statemachine.limits import MAX_PASS_LOTS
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
        self.tables, self.context, self._store = tables, context, tables.passes
        self._accounts: dict[AccountKey, PassAccount] = {}
        self.payments: dict[str, Payment] = {}  # by booking
        self.new_days: dict[UserDay, Paid] = {}
        self.lines: list[LedgerLine] = []

    def commit(self) -> None:
        """Write all changes to the tables."""
        for account in self._accounts.values():
            self._store.put_account(account)
        for payment in self.payments.values():
            self._store.put_payment(payment)
        for line in self.lines:
            self._store.add_line(line)
            if line.kind == "refunded" and line.key.group_id:
                self.context.refunded_groups[line.key.group_id] = None

    def account(self, key: AccountKey) -> PassAccount | None:
        """An account as it is now. Lots expire here, if their timer has not had its turn."""
        account = self._accounts.get(key) or self._store.accounts.get(key)
        while account is not None and account.lots and account.lots[0].expires_ms <= self.context.now_ms:
            account = self.take(account, account.lots[0], "expired")
        return account

    def open(self, key: AccountKey) -> PassAccount:
        """An account, or a new one."""
        return self.account(key) or PassAccount(key, self._store.count + len(self.lines) + 1)

    def usable(self, user_id: str, unit: Unit) -> list[PassAccount]:
        """The accounts from which a user pays: their own, then their groups'."""
        groups = self.tables.accounts.groups_of(user_id)
        self.context.work += 2 + len(groups)
        keys = AccountKey(user_id, "", unit), *(AccountKey("", each, unit) for each in groups)
        return [account for key in keys if (account := self.account(key)) is not None]

    def add(self, account: PassAccount, lot: Lot, kind: LineKind, **facts: Any) -> PassAccount:
        """Add a lot to an account, or take a negative one from the lot with those dates. `facts` are fields of the ledger's line."""
        lots = list(account.lots)
        at = next((at for at, each in enumerate(lots) if each.terms == lot.terms), None)
        if at is None:
            at = sum(each.order <= lot.order for each in lots)
            # Only refunds get here with too many lots: they join the next one.
            if len(lots) < 2 * MAX_PASS_LOTS or at == len(lots) or lot.expires_ms <= self.context.now_ms:
                lots.insert(at, replace(lot, amount=0))
        lots[at] = replace(lots[at], amount=lots[at].amount + lot.amount)
        if not lots[at].amount:
            del lots[at]
        total, sign = _TOTALS.get(kind, ("spent", -1))
        account = replace(account, lots=tuple(lots), **{total: getattr(account, total) + sign * lot.amount})
        self._accounts[account.key] = account
        self.write(account.key, kind, lot, account.balance, **facts)
        self.context.work += len(lots) // 8
        return account

    def take(self, account: PassAccount, lot: Lot, kind: LineKind, **facts: Any) -> PassAccount:
        """Take some or all of one of an account's lots."""
        return self.add(account, replace(lot, amount=-lot.amount), kind, **facts)

    def write(self, key: AccountKey, kind: LineKind, lot: Lot, balance: int, **facts: Any) -> None:
        """Add a line to the ledger."""
        number, now_ms = self._store.count + len(self.lines) + 1, self.context.now_ms
        self.lines.append(
            LedgerLine(
                number,
                now_ms,
                key,
                kind,
                lot.amount,
                balance,
                lot.expires_on,
                valid_until=lot.valid_until,
                **facts,
            )
        )
        self.context.work += LINE_WORK

    def facts(self, payment: Payment, space_id: str, day: int) -> dict[str, Any]:
        """The fields of a booking's line. During an erasure the ledger must not name the user again."""
        place = {"space_id": space_id, "day": day}
        if not self.tables.accounts.users[payment.user_id].login_key:
            return place
        return place | {"user_id": payment.user_id, "booking_id": payment.booking_id}

    def payment(self, booking_id: str) -> Payment:
        """The payment of a booking as it is now."""
        return self.payments.get(booking_id) or self._store.payments[booking_id]

    def source_of(self, paid: Paid) -> PassAccount | None:
        """The account that passes were taken from; None if its holder is gone."""
        account = self.account(paid.key)
        return account if account is not None and account.number == paid.account_number else None
