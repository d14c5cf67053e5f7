"""Finds in the pass ledger what each holder was sold between two local dates."""

from collections import Counter, defaultdict
from datetime import date
from operator import attrgetter
from typing import NamedTuple

from deskraft.api.booking.passes.ledger_dates import LedgerDates
from deskraft.api.core.transport.pacing import paced
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.passes.debts import debts_of
from deskraft.statemachine.booking.passes.model import AccountKey, LedgerLine, PassAccount
from deskraft.statemachine.booking.passes.units import UNITS, Unit
from deskraft.statemachine.limits import MAX_LEDGER_LINES
from deskraft.statemachine.state import State


class Sale(NamedTuple):
    """A `SaleView` with date ordinals and a stored amount."""

    day: int
    kind: str
    unit: Unit
    amount: int
    until: int = 0
    reason: str = ""


# An account's key and, if its holder is a deleted group, that group's name. Several deleted groups can have had one id.
Buyer = tuple[AccountKey, str]


class SalesTally:
    """The sales of each pass account or, with `user_id`, of that user's own."""

    def __init__(self, state: State, user_id: str = "") -> None:
        self._user_id = user_id
        self._state = state
        self.by_buyer: dict[Buyer, list[Sale]] = defaultdict(list)
        self.is_incomplete = False  # Whether a sale that has lost its date may belong to the period.

    async def count(self, first: date, last: date) -> None:
        """Collect the sales of these dates, and what was drawn for them from a plan that does not pay."""
        days = range(first.toordinal(), last.toordinal() + 1)
        dates = LedgerDates(self._state)
        passes = self._state.passes
        if passes.ledger and passes.count > MAX_LEDGER_LINES:
            # A full ledger may have deleted its oldest lines without a trace.
            self.is_incomplete = dates.written_on(next(iter(passes.ledger.values()))) >= days.start
        lines, accounts = self._lines_and_accounts()
        advanced: dict[Buyer, Counter[int]] = defaultdict(Counter)
        notes = await _notes_of_later_plans(lines)
        async for line in paced(lines):
            if line.kind not in ("granted", "corrected", "advanced"):
                continue
            if line.carried and dates.written_on(line) >= days.start:
                self.is_incomplete = True
            day = dates.of(line)
            if day not in days:
                continue
            if line.kind == "advanced":
                advanced[line.key, line.group_name][day] += line.amount
            else:
                self.by_buyer[line.key, line.group_name].append(
                    _sale_of(line, day, line.reason or notes.get(line.number, ""))
                )
        # The ledger has the advances of all time. An account knows which of its recent ones are not owed.
        async for account in paced(accounts):
            if account.advances and (amounts := advanced.get(_buyer_of(account))):
                amounts.subtract({advance.day: advance.amount for advance in account.advances})
                amounts.update(debts_of(self._state, account).not_covered)
        async for (key, group_name), amounts in paced(advanced.items()):
            for day, amount in (+amounts).items():
                self.by_buyer[key, group_name].append(Sale(day, "not_covered", key.unit, amount))

    def _lines_and_accounts(self) -> tuple[list[LedgerLine], list[PassAccount]]:
        """Copy both at once, because a renewal changes them together."""
        passes = self._state.passes
        if not self._user_id:
            return list(dict.values(passes.ledger)), list(passes.accounts.values())
        lines = [passes.ledger[number] for number in passes.lines_of.get((self._user_id, ""), ())]
        keys = (AccountKey(self._user_id, "", unit) for unit in UNITS)
        return lines, [passes.accounts[key] for key in keys if key in passes.accounts]


def _buyer_of(account: PassAccount) -> Buyer:
    """Return the key and the name that the account's lines have in the ledger."""
    if account.former_group is None:
        return account.key, ""
    return AccountKey(ERASED, account.former_group.id, account.key.unit), account.former_group.name


async def _notes_of_later_plans(lines: list[LedgerLine]) -> dict[int, str]:
    """Return the notes of plans that started after their sale, by the number of their first month's line."""
    of_plans = [line async for line in paced(lines) if line.monthly_amount or line.kind == "plan-stopped"]
    waiting: dict[AccountKey, str] = {}
    notes = {}
    previous = None
    async for line in paced(sorted(of_plans, key=attrgetter("number"))):
        if line.kind == "plan-changed":
            if line.valid_from or (line.reason and line.key in waiting):
                waiting[line.key] = line.reason
        elif (note := waiting.pop(line.key, None)) is not None:
            if line.kind == "granted":
                notes[line.number] = note
            elif previous is not None and _is_hand_over(previous, line):
                waiting[previous.key] = note
        previous = line
    return notes


def _is_hand_over(started: LedgerLine, stopped: LedgerLine) -> bool:
    """Return whether these lines are the pair that the hand-over of a plan writes."""
    is_adjacent = (started.number + 1, started.at_ms) == (stopped.number, stopped.at_ms)
    return (
        is_adjacent
        and started.kind == "plan-changed"
        and started.key != stopped.key
        and not started.valid_from
    )


def _sale_of(line: LedgerLine, day: int, reason: str) -> Sale:
    if line.monthly_amount:
        return Sale(day, "plan", line.key.unit, line.amount, line.valid_until or line.expires_on, reason)
    if line.cause == "import":
        return Sale(day, "imported", line.key.unit, line.amount)
    kind = "pack" if line.kind == "granted" else "correction"
    return Sale(day, kind, line.key.unit, line.amount, reason=reason)
