"""Converts a format-0 state to rules version 1. The cluster upgrades the version itself once it is running.

Rows keep their encoding, because newer fields come last and have defaults; the exceptions are in `_ADAPTERS`. The result
depends only on the old state, never on the clock, so members that are migrated separately get the same state.
"""

from collections.abc import Callable
from datetime import datetime
from typing import Any

import msgspec
from msgspec.structs import astuple, replace

from deskraft.api.core.local_time import periods_of, zone_of
from deskraft.migration.rules0 import records, snapshot_rows
from deskraft.migration.rules0.outcomes import Remembered
from deskraft.migration.rules0.state import State as OldState
from deskraft.migration.rules0.waiters import Waiter
from deskraft.node.errors import StorageError
from deskraft.statemachine.snapshot.tables import TABLES
from deskraft.statemachine.state import SnapshotError, State, restore

_HOUR_MS = 3600 * 1000
# Limits of rules version 1 that format 0 did not have.
_SESSION_MS = {"admin": 12 * _HOUR_MS, "user": 30 * 24 * _HOUR_MS}
_ONE_TIME_PASSWORD_MS = 24 * _HOUR_MS
ONE_TIME_PASSWORD_GRACE_MS = 30 * 24 * _HOUR_MS


def _outcome(_: OldState, row: Remembered) -> object:
    """Convert a basket or series outcome: format 0 lists the limits beside the items, while version 1 stores a limit in each item."""
    result = row.outcome.result
    if not isinstance(result, records.TogetherLimited | records.PlannedLimited):
        return row
    items = [(*astuple(item), limit) for item, limit in zip(result.items, result.limits, strict=True)]
    merged: tuple[object, ...] = ("together", items)
    if isinstance(result, records.PlannedLimited):
        merged = ("planned", result.series_id, result.starts, items)
    return replace(row, outcome=replace(row.outcome, result=merged))


def _session(old: OldState, row: records.Session) -> object:
    """Reset the creation time of a session that exceeds the maximum age, which format 0 did not have.

    Otherwise the session would end at its next refresh.
    """
    too_old = row.created_at_ms + _SESSION_MS[old.users[row.user_id].role] <= old.now_ms
    return replace(row, created_at_ms=old.now_ms) if too_old else row


def _account_status(old: OldState, row: records.Standing) -> object:
    """Add the issue time that format 0 lacks to a one-time password, chosen so that the password outlasts the migration's downtime."""
    if not row.must_change:
        return row
    return (*astuple(row), old.now_ms + ONE_TIME_PASSWORD_GRACE_MS - _ONE_TIME_PASSWORD_MS)


def _waiter(old: OldState, row: Waiter) -> object:
    """Add the week and month to a waitlist entry. Without them it could never be promoted under a weekly or monthly quota."""
    zone = old.spaces[row.want.space_id].timezone
    day = datetime.fromtimestamp(row.want.start_cell * records.CELL_MS // 1000, zone_of(zone)).date()
    return replace(row, want=replace(row.want, grid=(*astuple(row.want.grid), *periods_of(zone, day))))


_ADAPTERS: dict[str, Callable[[OldState, Any], object]] = {
    "outcomes": _outcome,
    "sessions": _session,
    "standings": _account_status,
    "waiters": _waiter,
}


def convert(old: OldState) -> State:
    """Convert the old state, round-trip it through a snapshot and check that no row was lost. Raise StorageError on failure."""
    frozen = old.frozen_tables()
    runs = dict(zip(snapshot_rows.TABLES, frozen.tables(), strict=True))
    state = State()
    state.index, state.digest, state.bootstrapped, state.now_ms = old.index, old.digest, old.born, old.now_ms
    try:
        # The current table order loads each row after the rows that it references.
        for name, table in TABLES.items():
            adapt = _ADAPTERS.get(name)
            for run in runs.get(name, ()):
                rows = run if adapt is None else [adapt(old, row) for row in run]
                for row in table.decode(msgspec.Raw(msgspec.msgpack.encode(rows))):
                    table.load(state, row)
        state = restore(state.freeze().chunks())
    except (SnapshotError, ValueError) as error:
        raise StorageError(f"the old state cannot be converted: {error}") from error
    tables = state.freeze().tables
    for name, count in zip(snapshot_rows.TABLES, frozen.counts, strict=True):
        if tables[name].length != count:
            raise StorageError(f"the conversion would keep {tables[name].length} of {count} rows of {name}")
    return state
