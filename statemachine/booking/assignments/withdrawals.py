"""Remembers the fixed desks that a holder lost before they began, so that no import gives them back.

They are stored apart from the assignments, so no list, report or export has them.
"""

from collections.abc import Mapping
from itertools import takewhile

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.past.model import WithdrawnDesk
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import Tables

ROW_WORK = 2  # Work units for storing or deleting one row.


def withdraw(tables: Tables, desk: Assignment) -> None:
    """Delete a fixed desk that has not begun, and remember its terms."""
    tables.assignments.drop(desk)
    remember(tables, desk)


def remember(tables: Tables, desk: Assignment) -> None:
    """Store the terms of a fixed desk of which its holder may keep no record."""
    if tables.version < gates.IMPORT_TRACES or desk.user_id == ERASED:
        return
    tables.meter.charge(ROW_WORK)
    log = tables.past.withdrawn_desks
    log.add(
        WithdrawnDesk(
            number=log.next_number,
            user_id=desk.user_id,
            space_id=desk.space_id,
            seat_id=desk.seat_id,
            first_day=desk.first_day,
            last_day=desk.last_day,
            weekdays=desk.weekdays,
            until_cell=tables.now_ms // CELL_MS,
        )
    )


def purge_holder(tables: Tables, user_id: str) -> None:
    """Delete the rows of an erased user."""
    log = tables.past.withdrawn_desks
    for row in list(log.of(user_id)):
        tables.meter.charge(ROW_WORK)
        log.drop(row)


def purge_before(tables: Tables, cutoffs: Mapping[str, int]) -> None:
    """Delete the rows that are older than their space's cutoff cell."""
    log = tables.past.withdrawn_desks
    latest_cutoff = max(cutoffs.values(), default=0)
    old_rows = list(takewhile(lambda row: row.until_cell < latest_cutoff, log.rows.values()))
    tables.meter.walk(len(old_rows))
    for row in old_rows:
        if row.until_cell < cutoffs.get(row.space_id, 0):
            log.drop(row)
