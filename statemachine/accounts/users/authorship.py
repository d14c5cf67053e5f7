"""Removes erased users, and the reasons that they typed, from other users' records.

These records are booking histories and pass ledger lines. The work is derived from the current state, so it
also covers accounts that were erased before version 4.
"""

from collections.abc import Callable
from itertools import islice

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.limits import ERASED_AUTHOR_ROWS_PER_ENTRY
from deskraft.statemachine.store.authors import AuthorIndex
from deskraft.statemachine.store.tables import ApplyContext, Tables

ROW_WORK = 6  # Work units for rewriting one row.


def mark_erased(tables: Tables, user_id: str) -> None:
    """Mark the rows that a newly erased user wrote for `anonymise_next`, and anonymise pending changes."""
    tables.bookings.authors.mark_erased(user_id)
    tables.passes.authors.mark_erased(user_id)
    anonymise_pending_changes(tables)


def anonymise_next(tables: Tables) -> None:
    """Anonymise the next bounded batch of history and ledger rows that erased users wrote."""
    if tables.has_erased_authors:
        _anonymise(tables, tables.bookings.authors, tables.bookings.anonymise_author)
        _anonymise(tables, tables.passes.authors, tables.passes.anonymise_author)


def _anonymise[Key](tables: Tables, index: AuthorIndex[Key], rewrite: Callable[[Key, str], int]) -> None:
    """Anonymise a bounded number of rows of one erased author.

    `rewrite` returns how many rows it replaced.
    """
    if not index.erased:
        return
    tables.meter.copy(len(index.erased))
    user_id = min(index.erased)
    rows = 0
    for key in tuple(islice(index.keys[user_id], ERASED_AUTHOR_ROWS_PER_ENTRY)):
        rows += rewrite(key, user_id)
        if rows >= ERASED_AUTHOR_ROWS_PER_ENTRY:
            break
    tables.meter.charge(ROW_WORK * rows)


def anonymise_pending_changes(tables: Tables) -> None:
    """Remove erased administrators and their reasons from pending space changes.

    Otherwise both would be copied into more histories.
    """
    if tables.version < gates.AUTHOR_ERASURE:
        return
    tables.meter.walk(len(tables.pending_changes.by_revision))
    for change in tuple(tables.pending_changes.by_revision.values()):
        author = tables.accounts.users.get(change.by_user_id)
        if author is not None and not author.login_key:
            tables.pending_changes.put(replace(change, by_user_id=ERASED, reason=""))


def complete_earlier_erasures(tables: Tables, context: ApplyContext) -> None:
    """Extend earlier account erasures to the data that AUTHOR_ERASURE covers.

    Call this once, on entering that gate's version. Later entries rewrite the booking histories and the
    ledger.
    """
    if tables.accounts.erased_at_ms:
        anonymise_pending_changes(tables)
        # Remove email addresses from events whose user is already erased.
        tables.erase_from_events(context, ERASED)
        # Makes the nodes purge the erased data from disk.
        tables.accounts.note_forgotten_guests(context.now_ms)
