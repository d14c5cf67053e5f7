"""Storage for pass accounts, booking payments and the ledger. It contains no business rules."""

from bisect import bisect_left, insort
from collections import OrderedDict
from collections.abc import Iterable, Sequence
from itertools import chain, islice
from typing import Any, cast

from msgspec.structs import replace

from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.passes.model import (
    NEVER_MS,
    PAID_ELSEWHERE,
    AccountKey,
    Due,
    LedgerLine,
    Paid,
    PassAccount,
    Payment,
    former_key,
)
from deskraft.statemachine.booking.passes.units import UNITS, Unit, is_per_date
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.limits import (
    LEDGER_LINES_EXAMINED,
    LEDGER_SALES_SPARED,
    MAX_LEDGER_LINES,
    MAX_LEDGER_LINES_PER_GROUP,
    MAX_LEDGER_LINES_PER_HOLDER,
    MAX_PASS_ACCOUNTS,
)
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.authors import AuthorIndex
from deskraft.statemachine.store.timers import LOT_DUE, REFUND_DUE, Timers

UserDay = tuple[str, str, int]  # A user id, a space id and a day.
Holder = tuple[str, str]  # A user id and a group id; the id that does not apply is empty.
_ALL: Holder = ("", "")
_SALES = ("granted", "corrected")  # The kinds of lines from which invoices are written.


class PassStore:
    """Pass accounts, payments and the ledger. Each account stores its own totals, so the ledger can be shortened."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.accounts: dict[AccountKey, PassAccount] = {}
        self.payments: dict[str, Payment] = {}  # Each booking's payment, by booking id.
        self.ledger: OrderedDict[int, LedgerLine] = OrderedDict()  # The ledger lines by number, oldest first.
        self.count = 0  # The number of ledger lines ever written.
        self.swept = 0  # The last line that the `retention.py` sweep has processed; 0 if none is running.
        # The remaining attributes are derived indexes.
        self.paid_days: dict[UserDay, dict[str, Paid]] = {}  # Paid desk days, by local date and booking.
        self.hourly_days: dict[UserDay, dict[str, None]] = {}  # Ids of bookings paid in hours, by UTC day.
        self.payments_of: dict[str, dict[str, None]] = {}  # Each user's booking ids, in `payments` order.
        # The space, first cell and booking id of each payment with `affected_ms`, sorted.
        self.affected: list[tuple[str, int, str]] = []
        # Each holder's ledger line numbers, oldest first. A line in which a user spent a group's passes is listed under the
        # user, under the group, and under the pair of both ids.
        self.lines_of: dict[Holder, dict[int, None]] = {}
        # Each holder's refund line numbers, oldest first.
        self.refunds_of: dict[Holder, dict[int, None]] = {}
        self.authors: AuthorIndex[int] = AuthorIndex()  # Line numbers by the user who adjusted the passes.

    def put_account(self, account: PassAccount) -> None:
        """Add or replace an account, and set the timer of its next expiry or renewal."""
        self.accounts[account.key] = account
        due_ms = account.lots[0].expires_ms if account.lots else NEVER_MS
        if account.plan is not None:
            due_ms = min(due_ms, account.plan.due_ms)
        if account.advances:
            due_ms = min(due_ms, account.advances[0].kept_until_ms)
        elif account.former_group is not None:
            due_ms = account.former_group.kept_until_ms
        if due_ms == NEVER_MS:
            self._timers.cancel(_timer_of(account.key))
        else:
            self._timers.set(_timer_of(account.key), due_ms)

    def drop_account(self, key: AccountKey) -> None:
        """Delete an account and its timer, if the account exists."""
        if self.accounts.pop(key, None) is not None:
            self._timers.cancel(_timer_of(key))

    def key_of_source(self, paid: Paid) -> AccountKey:
        """Return the present key of the account that passes were taken from. Only drawn passes follow a deleted group's account."""
        if paid.lot.drawn and paid.key.group_id:
            key = former_key(paid.key, paid.account_number)
            if key in self.accounts:
                return key
        return paid.key

    def has_room_for(self, key: AccountKey) -> bool:
        """Return whether this account exists or can be opened."""
        return key in self.accounts or len(self.accounts) < MAX_PASS_ACCOUNTS

    def account_of_timer(self, subject_id: str) -> PassAccount:
        """Return the account that an expiry timer's subject id refers to."""
        unit, kind, holder_id = subject_id.split(" ", 2)
        ids = (holder_id, "") if kind == "user" else ("", holder_id)
        return self.accounts[AccountKey(*ids, cast("Unit", unit))]

    def has_balance(self, now_ms: int, user_id: str = "", group_id: str = "") -> bool:
        """Return whether a user or a group has unexpired passes."""
        accounts = filter(None, (self.accounts.get(AccountKey(user_id, group_id, unit)) for unit in UNITS))
        return any(lot.expires_ms > now_ms for account in accounts for lot in account.lots)

    def put_payment(self, payment: Payment) -> None:
        """Store the payment of a booking. A payment with no dues and no `unseen` flag is deleted instead."""
        booking_id, dues = payment.booking_id, payment.dues + payment.approved_dues
        self.drop_payment(booking_id)
        if not (dues or payment.unseen):
            return
        self.payments[booking_id] = payment
        self.payments_of.setdefault(payment.user_id, {})[booking_id] = None
        for desk_day, paid in _desk_days(payment):
            self.paid_days.setdefault(desk_day, {})[booking_id] = paid
        for hourly_day in _hourly_days(payment.user_id, payment.dues):
            self.hourly_days.setdefault(hourly_day, {})[booking_id] = None
        for entry in _affected_entries(payment):
            insort(self.affected, entry)
        if payment.affected_ms and dues:
            self._timers.set(REFUND_DUE + booking_id, max(due.end_cell for due in dues) * CELL_MS)

    def drop_payment(self, booking_id: str) -> None:
        """Delete the payment of a booking, if it has one. Nothing is refunded."""
        if (payment := self.payments.pop(booking_id, None)) is None:
            return
        _unlist(self.payments_of, payment.user_id, booking_id)
        for desk_day, _ in _desk_days(payment):
            _unlist(self.paid_days, desk_day, booking_id)
        for hourly_day in _hourly_days(payment.user_id, payment.dues):
            _unlist(self.hourly_days, hourly_day, booking_id)
        for entry in _affected_entries(payment):
            del self.affected[bisect_left(self.affected, entry)]
        if payment.affected_ms:
            self._timers.cancel(REFUND_DUE + booking_id)

    def affected_since(self, space_id: str, now_cell: int) -> list[str]:
        """Return the ids of a space's disrupted bookings whose paid time has begun and whose refund is still due."""
        first, last = (bisect_left(self.affected, (space_id, cell, "")) for cell in (0, now_cell + 1))
        return [booking_id for _, _, booking_id in self.affected[first:last]]

    def record_loss(self, booking_id: str, lost: tuple[tuple[int, int], ...], now_ms: int) -> None:
        """Replace the recorded loss of a payment, which keeps its position among the user's payments."""
        self.payments[booking_id] = replace(self.payments[booking_id], lost=lost, recorded_ms=now_ms)

    def is_day_charged(self, desk_day: UserDay) -> bool:
        """Return whether a pass from an account has paid for this desk day."""
        paid = next(iter(self.paid_days.get(desk_day, {}).values()), None)
        return paid is not None and paid.account_number != PAID_ELSEWHERE

    def hourly_payments_near(self, user_id: str, dues: Iterable[Due]) -> list[str]:
        """Return the ids of the user's bookings that have paid in hours in the spaces and on the UTC days of these dues."""
        lists = (self.hourly_days.get(hourly_day, ()) for hourly_day in _hourly_days(user_id, dues))
        return list(dict.fromkeys(chain.from_iterable(lists)))

    def add_line(
        self,
        line: LedgerLine,
        *,
        carry: bool = False,
        sales_from_ms: int = NEVER_MS,
        large_groups: bool = True,
    ) -> int:
        """Append a line to the ledger, and make room if a size limit is exceeded. Return the number of old lines examined.

        With `carry`, old lines are added together instead of deleted. Sales since `sales_from_ms` are added
        together last. Without `large_groups`, a group has only as many lines as a user.
        """
        self.ledger[line.number] = line
        self.count = max(self.count, line.number)
        self.authors.add(line.by_user_id, line.number)
        holders = _holders_of(line)
        for holder in holders:
            self.lines_of.setdefault(holder, {})[line.number] = None
        for holder in (*holders, _ALL) if line.reverses else ():
            self.refunds_of.setdefault(holder, {})[line.number] = None
        examined = 0
        for holder in holders:
            most = (
                MAX_LEDGER_LINES_PER_GROUP if large_groups and not holder[0] else MAX_LEDGER_LINES_PER_HOLDER
            )
            if len(self.lines_of.get(holder, ())) > most:
                lists = [self.lines_of[holder]]
                examined += self._evict(lists, (holders[-1], holder), sales_from_ms, carry=carry)
        if len(self.ledger) > MAX_LEDGER_LINES:
            # Lines with nothing to be added to gather at the ledger's start. The holder of a line from the middle probably has
            # many old lines, and is a different holder each time.
            middle = self.ledger.get(line.number - MAX_LEDGER_LINES // 2, line)
            of_holders = [
                self.lines_of.get(holder, {}) for holder in (*_holders_of(middle)[:1], *holders[:1])
            ]
            examined += self._evict(
                [self.ledger, *of_holders], (*holders[-1:], _ALL), sales_from_ms, carry=carry
            )
        return examined

    def _evict(
        self, lists: Sequence[Iterable[int]], holders: Iterable[Holder], sales_from_ms: int, *, carry: bool
    ) -> int:
        """Remove a line from the first of `lists`, which is full, and return the number of lines examined.

        The oldest refund of the first holder in `holders` that has one is netted against its charge. That changes no date's
        total, so repeated booking and cancelling evicts no other lines. Otherwise two old lines of one of the lists are added
        together. The oldest line is deleted only if that is impossible.
        """
        refunds = next(filter(None, map(self.refunds_of.get, holders)), None)
        line = self.ledger[next(iter(refunds or lists[0]))]
        examined = 0
        if carry and not (refunds and line.reverses in self.ledger):
            if refunds:
                # The refund's charge has been carried forward, so the refund becomes an ordinary line.
                for holder in (*_holders_of(line), _ALL):
                    _unlist(self.refunds_of, holder, line.number)
                self.ledger[line.number] = replace(line, reverses=0)
            pair, examined = self._pair_to_carry(lists, sales_from_ms)
            if pair is not None:
                self._carry(*pair)
                return examined
        self._drop_line(line.number)
        if (charge := self.ledger.get(line.reverses)) is not None:
            amount, balance = charge.amount + line.amount, charge.balance + line.amount
            self.ledger[charge.number] = replace(charge, amount=amount, balance=balance)
            if not amount:
                self._drop_line(charge.number)
        return examined

    def _pair_to_carry(
        self, lists: Iterable[Iterable[int]], sales_from_ms: int
    ) -> tuple[tuple[LedgerLine, LedgerLine] | None, int]:
        """Return two old lines of one account and kind, if there are any, and the number of lines examined.

        Recent sales may not be invoiced yet, so up to LEDGER_SALES_SPARED of them are passed over.
        """
        examined = 0
        sales = []
        for numbers in lists:
            oldest: dict[tuple[AccountKey, str], LedgerLine] = {}
            for later in map(self.ledger.__getitem__, islice(numbers, LEDGER_LINES_EXAMINED)):
                examined += 1
                if later.reverses or (earlier := oldest.setdefault((later.key, later.kind), later)) is later:
                    continue
                if later.at_ms < sales_from_ms or later.kind not in _SALES:
                    return (earlier, later), examined
                sales.append((earlier, later))
                if len(sales) > LEDGER_SALES_SPARED:
                    return sales[0], examined
        return (sales[0] if sales else None), examined

    def _carry(self, earlier: LedgerLine, later: LedgerLine) -> None:
        """Replace two lines of one account and kind by their sum, which takes the later line's place."""
        self._drop_line(earlier.number)
        self.authors.discard(later.by_user_id, later.number)
        total = LedgerLine(
            later.number, later.at_ms, later.key, later.kind, earlier.amount + later.amount, later.balance,
            user_id=later.user_id if later.user_id == earlier.user_id else "", carried=True,
        )  # fmt: skip
        self.ledger[later.number], remaining = total, _holders_of(total)
        self._unlist_line(later, [holder for holder in _holders_of(later) if holder not in remaining])

    def anonymise_author(self, number: int, user_id: str) -> int:
        """Remove the author and the reason from a ledger line. Return 1, the number of rows changed."""
        self.authors.discard(user_id, number)
        self.ledger[number] = replace(self.ledger[number], by_user_id=ERASED, reason="")
        return 1

    def _drop_line(self, number: int) -> None:
        line = self.ledger.pop(number)
        self._unlist_line(line, _holders_of(line))
        if line.reverses:
            _unlist(self.refunds_of, _ALL, number)
        self.authors.discard(line.by_user_id, number)

    def _unlist_line(self, line: LedgerLine, holders: Iterable[Holder]) -> None:
        for holder in holders:
            _unlist(self.lines_of, holder, line.number)
            if line.reverses:
                _unlist(self.refunds_of, holder, line.number)

    def purge(self, user_id: str, group_id: str, *, keep_lines: bool, group_name: str = "") -> int:
        """Delete a holder's accounts, anonymise or delete their ledger lines, and remove a user's id from their groups' lines.

        Return the number of lines processed.
        """
        for unit in UNITS:
            self.drop_account(AccountKey(user_id, group_id, unit))
        numbers = tuple(self.lines_of.get((user_id, group_id), ()))
        for number in numbers:
            before = line = self.ledger[number]
            if user_id:
                line = replace(line, user_id="", booking_id="")
            if group_id or not line.key.group_id:
                if not keep_lines:
                    self._drop_line(number)
                    continue
                key = AccountKey(ERASED, group_id, line.key.unit)
                line = replace(line, key=key, reason=line.reason if group_id else "", group_name=group_name)
            self.ledger[number], remaining = line, _holders_of(line)
            self._unlist_line(before, [holder for holder in _holders_of(before) if holder not in remaining])
        return len(numbers)


def _unlist(index: dict[Any, dict[Any, Any]], key: object, entry: object) -> None:
    del index[key][entry]
    if not index[key]:
        del index[key]


def _affected_entries(payment: Payment) -> list[tuple[str, int, str]]:
    starts: dict[str, int] = {}
    for due in payment.dues + payment.approved_dues if payment.affected_ms else ():
        starts[due.space_id] = min(due.start_cell, starts.get(due.space_id, due.start_cell))
    return [(space_id, start_cell, payment.booking_id) for space_id, start_cell in starts.items()]


def _desk_days(payment: Payment) -> list[tuple[UserDay, Paid]]:
    return [
        ((payment.user_id, paid.space_id, paid.day), paid)
        for paid in payment.paid
        if is_per_date(paid.key.unit)
    ]


def _hourly_days(user_id: str, dues: Iterable[Due]) -> Iterable[UserDay]:
    hourly = (due for due in dues if not is_per_date(due.unit))
    return {
        (user_id, due.space_id, day): None for due in hourly for day in days_of(due.start_cell, due.end_cell)
    }


def _timer_of(key: AccountKey) -> str:
    return f"{LOT_DUE}{key.unit} {'user' if key.user_id else 'group'} {key.user_id or key.group_id}"


def _holders_of(line: LedgerLine) -> list[Holder]:
    holder = line.key.user_id, line.key.group_id
    if line.key.user_id == ERASED:
        return [(line.user_id, "")] if line.user_id else []
    if line.key.group_id and line.user_id:
        return [holder, (line.user_id, ""), (line.user_id, line.key.group_id)]
    return [holder]
