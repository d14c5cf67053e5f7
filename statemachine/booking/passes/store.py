"""The tables of passes: accounts, payments of bookings, and the ledger. No rules here."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Collection, Iterable

from msgspec.structs import replace

from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.passes.model import (
    NEVER_MS,
    UNITS,
    AccountKey,
    LedgerLine,
    Paid,
    PassAccount,
    Payment,
)
from deskraft.statemachine.limits import LEDGER_LINES_SHARE, MAX_LEDGER_LINES, MAX_LEDGER_LINES_PER_HOLDER
from deskraft.statemachine.store.authors import AuthorIndex
from deskraft.statemachine.store.timers import LOT_DUE, Timers

DeskDay = tuple[str, str, int]  # a user, a space and a local date
Holder = tuple[str, str]  # a user's id or a group's; the other is empty


class PassStore:
    """An account keeps its totals, so the ledger can forget its oldest lines."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.accounts: dict[AccountKey, PassAccount] = {}
        self.payments: dict[str, Payment] = {}  # by booking
        self.ledger: OrderedDict[int, LedgerLine] = OrderedDict()  # by number, oldest first
        self.count = 0  # of all lines that were ever written
        self.swept = 0  # the number up to which a walk of `retention.py` has come; 0: none is under way
        # Derived from here on.
        self.paid_days: dict[DeskDay, dict[str, Paid]] = {}  # by booking
        # Numbers, oldest first. A user's include what they spent of their groups' passes; that is also listed under both ids.
        self.lines_of: dict[Holder, dict[int, None]] = {}
        self.authors: AuthorIndex[int] = AuthorIndex()  # lines by who granted or corrected

    def put_account(self, account: PassAccount) -> None:
        """Add or replace an account, and set the timer of its next expiry."""
        self.accounts[account.key] = account
        if account.lots and account.lots[0].expires_ms != NEVER_MS:
            self._timers.set(_timer_of(account.key), account.lots[0].expires_ms)
        else:
            self._timers.cancel(_timer_of(account.key))

    def account_of_timer(self, subject_id: str) -> PassAccount:
        """The account whose timer has fired."""
        unit, kind, holder_id = subject_id.split(" ", 2)
        ids = (holder_id, "") if kind == "user" else ("", holder_id)
        return self.accounts[AccountKey(*ids, "day" if unit == "day" else "room_hour")]

    def has_balance(self, now_ms: int, user_id: str = "", group_id: str = "") -> bool:
        """Whether a user or a group has passes that can still be spent."""
        accounts = filter(None, (self.accounts.get(AccountKey(user_id, group_id, unit)) for unit in UNITS))
        return any(lot.expires_ms > now_ms for account in accounts for lot in account.lots)

    def put_payment(self, payment: Payment) -> None:
        """Set the payment of a booking; one without dues is dropped."""
        self.drop_payment(payment.booking_id)
        if payment.dues or payment.approved_dues:
            self.payments[payment.booking_id] = payment
            for paid in payment.paid:
                if paid.day:
                    desk_day = payment.user_id, paid.space_id, paid.day
                    self.paid_days.setdefault(desk_day, {})[payment.booking_id] = paid

    def drop_payment(self, booking_id: str) -> None:
        """Forget the payment of a booking, if it has one. Nothing is refunded."""
        if (payment := self.payments.pop(booking_id, None)) is None:
            return
        for paid in payment.paid:
            if paid.day:
                desk_day = payment.user_id, paid.space_id, paid.day
                del self.paid_days[desk_day][booking_id]
                if not self.paid_days[desk_day]:
                    del self.paid_days[desk_day]

    def add_line(self, line: LedgerLine, *, fair: bool = False) -> None:
        """Append to the ledger, and forget the oldest lines beyond its limits. `fair`: a user beyond their share loses their own."""
        self.ledger[line.number] = line
        self.count = max(self.count, line.number)
        self.authors.add(line.by_user_id, line.number)
        holders = _holders_of(line)
        for holder in holders:
            self.lines_of.setdefault(holder, {})[line.number] = None
        own = self.lines_of[holders[-1]] if fair else {}
        for holder in holders:
            if len(self.lines_of[holder]) > MAX_LEDGER_LINES_PER_HOLDER:
                self._evict(self.lines_of[holder], own if holder[1] else {})
        if len(self.ledger) > MAX_LEDGER_LINES:
            self._evict(self.ledger, own)

    def _evict(self, full: Iterable[int], own: Collection[int]) -> None:
        self._drop_line(next(iter(own if len(own) > LEDGER_LINES_SHARE else full)))

    def anonymise_author(self, number: int, user_id: str) -> int:
        """Remove from a line who wrote it, and their reason. Returns 1, the number of rows."""
        self.authors.discard(user_id, number)
        self.ledger[number] = replace(self.ledger[number], by_user_id=ERASED, reason="")
        return 1

    def _drop_line(self, number: int) -> None:
        self.authors.discard(self.ledger[number].by_user_id, number)
        for holder in _holders_of(self.ledger.pop(number)):
            del self.lines_of[holder][number]
            if not self.lines_of[holder]:
                del self.lines_of[holder]

    def purge(self, user_id: str = "", group_id: str = "") -> int:
        """Drop a holder's accounts and lines, and take a user out of their groups' lines. Returns the number of lines."""
        for unit in UNITS:
            if self.accounts.pop(key := AccountKey(user_id, group_id, unit), None) is not None:
                self._timers.cancel(_timer_of(key))
        numbers = tuple(self.lines_of.get((user_id, group_id), ()))
        for number in numbers:
            line = self.ledger[number]
            if user_id and line.key.group_id:
                self.ledger[number] = replace(line, user_id="", booking_id="")
                self.lines_of.pop((user_id, line.key.group_id), None)
            else:
                self._drop_line(number)
        self.lines_of.pop((user_id, group_id), None)
        return len(numbers)


def _timer_of(key: AccountKey) -> str:
    return f"{LOT_DUE}{key.unit} {'user' if key.user_id else 'group'} {key.user_id or key.group_id}"


def _holders_of(line: LedgerLine) -> list[Holder]:
    holder = line.key.user_id, line.key.group_id
    if line.key.group_id and line.user_id:
        return [holder, (line.user_id, ""), (line.user_id, line.key.group_id)]
    return [holder]
