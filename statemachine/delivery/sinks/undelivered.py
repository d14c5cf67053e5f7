"""Events that a sink has not received. They hold any event, so they stand apart from the model that `protocol.py` imports."""

from __future__ import annotations

from deskraft.statemachine.delivery.sinks.model import EventPosition
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.record import Record


class PendingRetry(Record, frozen=True):
    """An event at or before the cursor of a sink that is not delivered yet. `attempts` have failed, the last one for `why`; it is tried
    again at `due_ms`. With none it waits for an earlier one of its subject, or has been replayed.
    """

    sink_id: str
    place: EventPosition
    event: Event
    attempts: int
    due_ms: int
    why: str


class DeadLetter(Record, frozen=True):
    """An undelivered event that is not retried automatically."""

    sink_id: str
    place: EventPosition
    event: Event
    attempts: int
    at_ms: int
    why: str
