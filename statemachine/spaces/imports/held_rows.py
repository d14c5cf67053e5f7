"""The rules for the rows of a staff list that wait for an administrator's answer.

While a row waits, an address in doubt opens no account (`accounts/addresses.py`). The administrators hear of each doubt once.
"""

from __future__ import annotations

from deskraft.statemachine.accounts.departures.rules import follow_held_rows
from deskraft.statemachine.delivery.address_consent.rules import is_address
from deskraft.statemachine.delivery.notifications.bursts import administrators_to_notify
from deskraft.statemachine.limits import MAX_HELD_ACCOUNTS, MAX_HELD_ROWS
from deskraft.statemachine.spaces.imports.model import HeldRow, HeldRows, RowsHeld
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.validation import is_id

HELD_ROW_WORK = 10  # Work units for validating one held row.


def is_within_limits(held: HeldRows) -> bool:
    """Return whether the state can record this many rows and accounts."""
    if len(held.rows) > MAX_HELD_ROWS:
        return False
    return sum(len(row.user_ids) + len(row.doubted_ids) for row in held.rows) <= MAX_HELD_ACCOUNTS


def are_valid(tables: Tables, context: ApplyContext, held: HeldRows) -> bool:
    """Return whether the rows are well formed."""
    if not is_within_limits(held):
        return False
    context.work += HELD_ROW_WORK * len(held.rows)
    are_distinct = len({row.key for row in held.rows}) == len(held.rows)
    return are_distinct and all(_is_valid(tables, row) for row in held.rows)


def _is_valid(tables: Tables, row: HeldRow) -> bool:
    if row.address and not is_address(row.address):
        return False
    are_users = all(user_id in tables.accounts.users for user_id in (*row.user_ids, *row.doubted_ids))
    return are_users and is_id(row.key) and is_id(row.question)


def hold(tables: Tables, context: ApplyContext, held: HeldRows) -> None:
    """Store the rows, end the reset links of the addresses in doubt, and announce any new doubt."""
    announced = {(row.key, row.question) for row in tables.held_rows.by_key.values()}
    meant_before = tables.held_rows.meant_ids
    tables.held_rows.replace_all(held.rows)
    follow_held_rows(tables, context, sorted(meant_before ^ tables.held_rows.meant_ids))
    for row in held.rows:
        for user_id in row.doubted_ids:
            tables.accounts.drop_reset(user_id)
    if any((row.key, row.question) not in announced for row in held.rows):
        for user_id in administrators_to_notify(tables, context):
            context.record(RowsHeld(user_id, len(held.rows), context.now_ms))
