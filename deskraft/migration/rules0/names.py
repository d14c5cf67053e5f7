from __future__ import annotations

from deskraft.migration.rules0.commands import KEEP_CLIENT_KEY_MS, KEEP_NODE_KEY_MS
from deskraft.migration.rules0.records import CELLS_PER_DAY


def key_name(scope: str, key: str) -> str:
    return f"{len(scope)}:{scope}{key}"


def keep_class(keep_ms: int) -> tuple[bool, int]:
    if keep_ms <= KEEP_NODE_KEY_MS:
        return (False, KEEP_NODE_KEY_MS)
    return (True, KEEP_CLIENT_KEY_MS)


def day_name(user_id: str, day: int) -> str:
    return f"{day}:{user_id}"


def space_days(space_id: str, start_cell: int, end_cell: int) -> list[str]:
    return [
        day_name(space_id, day)
        for day in range(start_cell // CELLS_PER_DAY, (end_cell - 1) // CELLS_PER_DAY + 1)
    ]
