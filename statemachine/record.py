"""The base class and time units of the records in the replicated state.

Every record is immutable: a change replaces the record in its table. This makes a frozen view of the state cheap (see
`frozen_view.py`), and lets a cached outcome keep the record that it returned.

Booking times are counted in **cells** of five minutes since the Unix epoch, UTC: cell = epoch seconds / 300. Other instants are
milliseconds since the epoch (`_ms`). A **revision** is `"index.position"`: the log index of the entry that made the change, and
the position of the change within that entry.
"""

from msgspec import Struct

CELL_SECONDS = 300
CELL_MS = CELL_SECONDS * 1000
CELL_MINUTES = CELL_SECONDS // 60
CELLS_PER_DAY = 86_400 // CELL_SECONDS


class Record(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    """Base class of log and snapshot records, encoded as an array of exactly their fields. Each subclass repeats `frozen`, for mypy."""
