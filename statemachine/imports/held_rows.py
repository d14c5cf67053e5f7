"""The rules for the rows of a staff list that wait for an administrator's answer.

While a row waits, an address in doubt opens no account (`accounts/addresses.py`). The administrators hear of
each doubt once.
"""

from deskraft.statemachine import gates
from deskraft.statemachine.accounts import address_changes, addresses
from deskraft.statemachine.accounts.departures.rules import follow_held_rows
from deskraft.statemachine.delivery.address_consent.rules import is_address
from deskraft.statemachine.delivery.notifications.bursts import administrators_to_notify
from deskraft.statemachine.imports.model import HeldRow, HeldRows, RowsHeld
from deskraft.statemachine.limits import MAX_HELD_ACCOUNTS, MAX_HELD_ROWS
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.validation import is_id

HELD_ROW_WORK = 10  # Work units for validating one held row.
_NO_ROW = HeldRow(key="", question="", line=0, address="")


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
    if len(row.passed_on_ids) > len(row.doubted_ids) or not set(row.passed_on_ids) <= set(row.doubted_ids):
        return False
    are_users = tables.accounts.users.keys() >= {*row.user_ids, *row.doubted_ids}
    return are_users and is_id(row.key) and is_id(row.question)


def hold(tables: Tables, context: ApplyContext, held: HeldRows) -> None:
    """Store the rows, end the reset links of the addresses in doubt, and announce any new doubt."""
    announced = {(row.key, row.question) for row in tables.held_rows.by_key.values()}
    meant_before = tables.held_rows.meant_ids
    earlier = tables.held_rows.by_key
    in_doubt = set(_ids_in_doubt(tables))
    tables.held_rows.replace_all(held.rows)
    follow_held_rows(tables, context, sorted(meant_before ^ tables.held_rows.meant_ids))
    if tables.version >= gates.ADDRESS_PAUSED:
        _stop_emails(tables, context, earlier, in_doubt)
    for user_id in _ids_in_doubt(tables):
        tables.accounts.drop_reset(user_id)
    if any((row.key, row.question) not in announced for row in held.rows):
        for user_id in administrators_to_notify(tables, context):
            context.record(RowsHeld(user_id, len(held.rows), context.now_ms))


def _stop_emails(
    tables: Tables, context: ApplyContext, earlier: dict[str, HeldRow], in_doubt: set[str]
) -> None:
    """Act on what each row says for the first time. A row that the list repeats does not undo a user's proof.

    `earlier` holds the rows that were stored before, and `in_doubt` the users whose doubt they had not
    cleared.
    """
    doubted_ids: set[str] = set()
    passed_on_ids: set[str] = set()
    for row in tables.held_rows.by_key.values():
        before = earlier.get(row.key, _NO_ROW)
        doubted_ids |= set(row.doubted_ids).difference(before.doubted_ids)
        passed_on_ids |= set(row.passed_on_ids).difference(before.passed_on_ids)
    for user_id in sorted(passed_on_ids):
        address_changes.pause(tables, context, user_id, "list")
    for user_id in sorted(doubted_ids):
        address_changes.raise_doubt(tables, context, user_id)
        if user_id not in in_doubt and not addresses.is_paused(tables, user_id):
            address_changes.announce_pause(tables, context, user_id)


def _ids_in_doubt(tables: Tables) -> list[str]:
    return [
        user_id for user_id in sorted(tables.held_rows.doubted_ids) if addresses.is_in_doubt(tables, user_id)
    ]
