"""The records that the replicated state is made of.

Every record is immutable: a change replaces the record in its table. That is what makes a frozen
view of the state cheap (see `frozen_view.py`), and lets an idempotent answer keep the record it gave.

Time of day is counted in **cells** of five minutes since the Unix epoch, UTC: cell = epoch seconds / 300.
Instants that are not about occupancy are milliseconds since the epoch (`_ms`). A **revision** is
`"index.position"`: the log index of the entry that made the change and the place of the change within that
entry.
"""

from __future__ import annotations

from msgspec import Struct

CELL_SECONDS = 300
CELL_MS = CELL_SECONDS * 1000
CELL_MINUTES = CELL_SECONDS // 60
CELLS_PER_DAY = 86_400 // CELL_SECONDS


class Record(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    """Base of log and snapshot records: an array of exactly its fields. Each subclass repeats `frozen`, for mypy."""
