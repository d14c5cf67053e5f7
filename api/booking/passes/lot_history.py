"""Reads from the ledger what has happened to the balance that an imported row sets."""

from collections import defaultdict
from dataclasses import dataclass

from deskraft.statemachine.booking.passes.model import AccountKey, LedgerLine, Lot, PassAccount
from deskraft.statemachine.state import State

_BY_STAFF = ("granted", "corrected")


@dataclass
class LotHistory:
    """The past of a holder's passes with one unit and one pair of dates."""

    left: int
    imported: int | None  # The amount that the last import set, or None if the ledger shows no import.
    is_sold: bool  # Whether passes were sold after that import.
    spent: int  # The amount spent since staff last granted or corrected these passes.


class LotHistories:
    """Finds the histories of lots. The ledger of each account is read once."""

    def __init__(self, state: State) -> None:
        self._passes = state.passes
        self._accounts: dict[AccountKey, tuple[dict[tuple[int, int], list[LedgerLine]], int]] = {}

    def of(self, key: AccountKey, lot: Lot) -> LotHistory:
        """Return the history of the account's pack that has the dates of `lot`."""
        account = self._passes.accounts.get(key) or PassAccount(key, 0)
        if key not in self._accounts:
            self._accounts[key] = self._read(key)
        lines_by_terms, granted = self._accounts[key]
        lines = lines_by_terms.get(lot.terms, [])
        left = account.amount_with(lot.terms)

        # Counting back from the balance needs no line from before the import, which a full ledger may lack.
        last_import = next((at for at, line in enumerate(lines) if line.cause == "import"), None)
        later = lines[:last_import]
        imported = None if last_import is None else left - sum(line.amount for line in later)
        is_sold = any(line.kind in _BY_STAFF and line.amount > 0 for line in later)

        last_grant = next((at for at, line in enumerate(lines) if line.kind in _BY_STAFF), None)
        spent = -sum(line.amount for line in lines[:last_grant] if line.kind != "expired")
        if last_grant is None and granted < account.granted:
            spent = spent or account.spent  # The ledger does not go back to the grant.
        return LotHistory(left, imported, is_sold, spent)

    def _read(self, key: AccountKey) -> tuple[dict[tuple[int, int], list[LedgerLine]], int]:
        """Return the lines of an account's packs by their dates, newest first, and the sum of its grants."""
        lines_by_terms = defaultdict(list)
        granted = 0
        for number in reversed(self._passes.lines_of.get((key.user_id, key.group_id), {})):
            line = self._passes.ledger[number]
            if line.key != key:
                continue
            if line.kind in ("granted", "advanced"):
                granted += line.amount
            if line.kind != "advanced" and not line.valid_from:
                lines_by_terms[line.expires_on, line.valid_until].append(line)
        return lines_by_terms, granted
