"""Composite table keys, each encoded as one string. Different rows never get the same key."""

from deskraft.statemachine.protocol import KEEP_CLIENT_KEY_MS, KEEP_NODE_KEY_MS
from deskraft.statemachine.record import CELLS_PER_DAY


def key_name(scope: str, key: str) -> str:
    """Join a scope and an idempotency key into one string. The length prefix keeps different pairs from colliding."""
    return f"{len(scope)}:{scope}{key}"


def keep_class(keep_ms: int) -> tuple[bool, int]:
    """Return (is a client's key, retention in ms) for an idempotency key: the node class if `keep_ms` fits it, else the client class."""
    if keep_ms <= KEEP_NODE_KEY_MS:
        return False, KEEP_NODE_KEY_MS
    return True, KEEP_CLIENT_KEY_MS


def day_name(user_id: str, day: int) -> str:
    """Return the key for one user and one UTC day."""
    return f"{day}:{user_id}"


def days_of(start_cell: int, end_cell: int) -> range:
    """Return the UTC days that `[start_cell, end_cell)` overlaps."""
    return range(start_cell // CELLS_PER_DAY, (end_cell - 1) // CELLS_PER_DAY + 1)
