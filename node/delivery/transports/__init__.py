"""Event transports, one for each kind of sink.

A transport makes **one attempt** and returns its result. The outbox (`node/delivery/outbox.py`) handles everything else:
choosing events, ordering, retries, concurrency, the timeout (`DELIVERY_SECONDS`, after which the attempt is cancelled and
counts as `Retry`), and recording results. A transport keeps no state between attempts except connections.

**At least once.** After a leader change or a lost response, the same event is delivered again with the same
`message_id`. A transport passes that id on (`webhook-id`, `Nats-Msg-Id`, `Message-ID`), so that the receiver
can drop the duplicate.

**Results of an attempt:**

- `Delivered`: the sink accepted the event.
- `Retry(why)`: this event failed and is retried with exponential backoff. Later events of the same subject wait behind it;
  others do not. After `MAX_ATTEMPTS` it becomes a dead letter. `after_ms` is the minimum delay that the sink requested
  (Retry-After).
- `Retry(why, away=True)`: the *whole sink* is unavailable (no connection, name not found, 502, 503, 504, 429, log-in rejected
  by the mail server). The attempt does not count against the event. The sink is retried indefinitely with backoff, one event at
  a time, and only the outage itself is recorded. Use this whenever any other event would fail too.
- `Retry(why, away=True, counts=True)`: the sink seems unavailable, but this event may be the cause. The
  outage continues, and the attempt counts against the event, so that another event is tried at once.
- `Rejected(why)`: the event will never be accepted (a nonexistent email address, a message that is too large), and becomes a
  dead letter at once.
- `PermanentFailure(why)`: the sink accepts no more events (410), and is disabled until an administrator enables it.

`why` is one line for administrators, without secrets or bodies, and is truncated to `MAX_WHY_CHARS`. An exception that a
transport does not catch is logged and counts as `Retry`.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Protocol, runtime_checkable

from deskraft.statemachine.delivery.sinks.model import EventPosition, Sink
from deskraft.statemachine.event_log import INDEX_STRIDE
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State
lazy from deskraft.node.archive.reader import ArchiveReader

# The time limit of a delivery attempt, after which it is cancelled and retried later.
DELIVERY_SECONDS = 10.0


@dataclass(frozen=True)
class Delivery:
    """One event to be delivered to one sink.

    `event_id` is `"index.position"`. `cloud` is the event as CloudEvents 1.0 JSON, as administrators see it, and `event` is the
    state machine's form of it. `attempt` counts from 1. `now_ms` is the cluster's clock. `state` is the local state, as of the
    event or later: do all lookups *before the first await*, because installing a snapshot replaces it, and never modify it.
    """

    sink: Sink
    place: EventPosition
    event: Event
    cloud: Mapping[str, Any]
    attempt: int
    now_ms: int
    state: State
    archive: ArchiveReader | None = None  # The member's archive reader; None in the simulator.

    @property
    def event_id(self) -> str:
        """The event's stable id, `index.position`."""
        return f"{self.place[0]}.{self.place[1]}"

    @property
    def timed_id(self) -> str:
        """The event's id and its time in milliseconds."""
        return f"{self.event_id}.{self.event.at_ms}"

    @property
    def message_id(self) -> str:
        """The id by which receivers drop duplicates.

        Every restore of one backup continues at the same log index, so later events need their time too.
        """
        return self.timed_id if self.place[0] >= INDEX_STRIDE else self.event_id


@dataclass(frozen=True)
class Delivered:
    """Result: the sink accepted the event."""


@dataclass(frozen=True)
class Retry:
    """Result: the attempt failed and should be retried, after at least `after_ms`. `away` means that the whole sink is unavailable."""

    why: str
    after_ms: int | None = None
    away: bool = False
    counts: bool = False  # Whether the attempt counts against the event although the sink is away.


@dataclass(frozen=True)
class Rejected:
    """Result: the sink will never accept this event, so it becomes a dead letter."""

    why: str


@dataclass(frozen=True)
class PermanentFailure:
    """The sink accepts no further deliveries."""

    why: str


Result = Delivered | Retry | Rejected | PermanentFailure


@runtime_checkable
class LimitedTransport(Protocol):
    """A transport that overrides the default time limit (`DELIVERY_SECONDS`) and concurrency limit (`MAX_WIDTH`)."""

    attempt_seconds: float
    max_in_flight: int


class SinkTransport(Protocol):
    """Delivers events to the sinks of one kind."""

    def wants(self, sink: Sink, place: EventPosition, event: Event, state: State) -> bool:
        """Return whether the sink should receive the event. Must be cheap and do no I/O: it is called for every event, possibly repeatedly."""
        ...

    async def deliver(self, delivery: Delivery) -> Result:
        """Make one delivery attempt. It is cancelled after `DELIVERY_SECONDS`. Attempts run concurrently, but never two with
        the same subject.
        """
        ...

    async def close(self) -> None:
        """Close connections when the node loses leadership or stops. `deliver` may be called again afterwards."""
        ...
