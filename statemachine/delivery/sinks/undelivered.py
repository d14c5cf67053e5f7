"""Records of undelivered events. They refer to the `Event` union, so they cannot be in `model.py`, which `protocol.py` imports."""

from deskraft.statemachine.delivery.sinks.model import EventPosition
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.record import Record


class PendingRetry(Record, frozen=True):
    """An undelivered event at or before a sink's cursor, to be retried at `due_ms`.

    `attempts` counts the failures, and `why` is the last error. With zero attempts, the event waits for an earlier event of the
    same subject, or is a replayed dead letter.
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
