"""Eviction of dead letters before `gates.OUTBOX_SHARES`. Frozen, so that old logs replay unchanged; `eviction.py` has the current rule."""

from deskraft.statemachine.limits import MAX_DEAD_LETTERS
from deskraft.statemachine.store.tables import Tables


def evict_oldest(tables: Tables, sink_id: str) -> int:
    """Drop the oldest dead letters beyond the limit, and return their number."""
    letters = tables.outbox.dead_letters[sink_id]
    excess = max(0, len(letters) - MAX_DEAD_LETTERS)
    for position in list(letters)[:excess]:
        tables.outbox.drop_dead_letter(sink_id, position)
    return excess
