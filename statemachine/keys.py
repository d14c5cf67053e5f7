"""Composite keys of the tables, as one text each; two different rows never share one."""

from __future__ import annotations

from deskraft.statemachine.protocol import KEEP_CLIENT_KEY_MS, KEEP_NODE_KEY_MS
from deskraft.statemachine.record import CELLS_PER_DAY


def key_name(scope: str, key: str) -> str:
    """One text for a scope and a key; the length in front keeps two pairs from having the same one."""
    return f"{len(scope)}:{scope}{key}"


def keep_class(keep_ms: int) -> tuple[bool, int]:
    """Whether a key is a client's, and how long it is kept: the class that keeps at least as long as asked."""
    if keep_ms <= KEEP_NODE_KEY_MS:
        return False, KEEP_NODE_KEY_MS
    return True, KEEP_CLIENT_KEY_MS


def day_name(user_id: str, day: int) -> str:
    """The name of a user's UTC day."""
    return f"{day}:{user_id}"


def days_of(start_cell: int, end_cell: int) -> range:
    """The UTC days that `[start_cell, end_cell)` touches."""
    return range(start_cell // CELLS_PER_DAY, (end_cell - 1) // CELLS_PER_DAY + 1)
