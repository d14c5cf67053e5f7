"""Finds in the pass ledger what each holder was sold between two local dates."""

from __future__ import annotations

from collections import Counter, defaultdict
from datetime import date
from typing import NamedTuple

from deskraft.api.booking.passes.ledger_dates import LedgerDates
from deskraft.api.core.transport.pacing import paced
from deskraft.statemachine.booking.passes.advances import promised
from deskraft.statemachine.booking.passes.model import AccountKey, LedgerLine
from deskraft.statemachine.booking.passes.units import Unit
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
    """The sales of each pass account."""

    def __init__(self, state: State) -> None:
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
        # Both are copied before the first await, because a renewal changes them together.
        lines: list[LedgerLine] = list(dict.values(passes.ledger))
        accounts = passes.accounts.copy()
        advanced: dict[Buyer, Counter[int]] = defaultdict(Counter)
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
                self.by_buyer[line.key, line.group_name].append(_sale_of(line, day))
        async for (key, group_name), amounts in paced(advanced.items()):
            covered = promised(self._state, accounts[key]) if key in accounts else {}
            for day, amount in (amounts - Counter(covered)).items():
                self.by_buyer[key, group_name].append(Sale(day, "not_covered", key.unit, amount))


def _sale_of(line: LedgerLine, day: int) -> Sale:
    if line.monthly_amount:
        return Sale(day, "plan", line.key.unit, line.amount, line.valid_until or line.expires_on, line.reason)
    if line.cause == "import":
        return Sale(day, "imported", line.key.unit, line.amount)
    kind = "pack" if line.kind == "granted" else "correction"
    return Sale(day, kind, line.key.unit, line.amount, reason=line.reason)
