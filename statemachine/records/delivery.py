"""Records of the outbox: sinks, pending retries and dead letters.

The rules are in `sinks.py`. Records never change; a change replaces the record.
"""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.commands.delivery import Chat, EventPosition, SinkKind, SinkState
from deskraft.statemachine.events import Event
from deskraft.statemachine.records import Record

__all__ = [
    "Chat",
    "DeadLetter",
    "EventPosition",
    "Letters",
    "PendingRetry",
    "Sink",
    "SinkKind",
    "SinkState",
    "Webhook",
    "WebhookKey",
]


class WebhookKey(Record, frozen=True):
    """A webhook's signing key: the *name* of a key, which nodes make the key from
    (`node/delivery/transports/webhook_signature.py`). `until_ms` is the log time after which it signs no more; 0: for good.
    """

    name: str
    until_ms: int = 0


class Webhook(Record, frozen=True):
    """The settings of a webhook.

    `types` are types of CloudEvents that it wants, each whole or with all that begin with it and a dot (as
    `deskraft.booking`); none: all. `keys`: the newest first. `space_ids`: what happens in these spaces alone; none: everything.
    A `chat` receives text lines in its language instead of events.
    """

    url: str
    description: str
    types: tuple[str, ...]
    keys: tuple[WebhookKey, ...]
    space_ids: tuple[str, ...] = ()
    chat: Chat = ""
    language: Literal["", "ru", "en"] = ""

    def keys_at(self, now_ms: int) -> tuple[str, ...]:
        """The names of the keys that sign at a moment, the newest first."""
        return tuple(each.name for each in self.keys if not each.until_ms or now_ms < each.until_ms)


class Sink(Record, frozen=True, tag="sink"):
    """Somewhere events are delivered to.

    Everything up to `cursor` is delivered, not wanted, held back or a dead letter. `turn` grows with every settlement: a
    runner that has not heard of the last one cannot settle. `troubled_ms` is since when nothing can be delivered
    because the sink as a whole does not answer (0: it does), and `why` the last reason of that, or of being disabled.
    `delivered`, `missed` (fell out of the kept feed before they could be delivered) and `dropped` (dead letters
    beyond the limit) only grow.
    """

    id: str
    kind: SinkKind
    state: SinkState
    webhook: Webhook | None
    cursor: EventPosition
    turn: int
    created_at_ms: int
    revision: str
    troubled_ms: int = 0
    why: str = ""
    delivered: int = 0
    missed: int = 0
    dropped: int = 0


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


class Letters(Record, frozen=True, tag="letters"):
    """How many dead letters of a sink were replayed or dropped."""

    sink_id: str
    count: int
