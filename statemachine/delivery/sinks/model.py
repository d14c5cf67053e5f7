"""Sinks and webhooks: records, commands and event."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.record import Record

EventPosition = tuple[int, int]  # of an event: (index of its entry, position in it)
Chat = Literal["", "slack", "mattermost", "teams", "telegram"]  # "": a program, which gets whole events
SinkKind = Literal["mail", "webhook", "broker", "push", "syslog", "security-broker"]
# paused: by an administrator; disabled: it said that it is gone
SinkState = Literal["active", "paused", "disabled"]
SinkAct = Literal[
    "opened",
    "created",
    "revised",
    "rotated",
    "paused",
    "resumed",
    "disabled",
    "removed",
    "replayed",
    "dropped",
]


class HoldBack(Record, frozen=True):
    """An event is tried again at `due_ms`; `attempts` have failed so far."""

    place: EventPosition
    attempts: int
    due_ms: int
    why: str


class MoveToDeadLetter(Record, frozen=True):
    """Stop retrying an event."""

    place: EventPosition
    attempts: int
    why: str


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
    A `chat` receives text lines in its language instead of events. With `sealed_url`, the encrypted URL, `url` has only its host.
    """

    url: str
    description: str
    types: tuple[str, ...]
    keys: tuple[WebhookKey, ...]
    space_ids: tuple[str, ...] = ()
    chat: Chat = ""
    language: Literal["", "ru", "en"] = ""
    sealed_url: bytes = b""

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


class Letters(Record, frozen=True, tag="letters"):
    """How many dead letters of a sink were replayed or dropped."""

    sink_id: str
    count: int


class OpenSink(Record, frozen=True, tag=60):
    """The leader can deliver to a sink of this kind. Harmless when it is open already. `from_beginning`: everything that is kept is
    delivered, else what happens from now on.
    """

    sink_id: str
    kind: SinkKind
    from_beginning: bool


class Settle(Record, frozen=True, tag=61):
    """Delivery results of a sink, computed from its turn `turn`; refused when that turn is over.

    Everything up to `cursor` that is neither in `held` nor in `buried` was delivered or not wanted; `delivered` says how much
    was. `taken` are events that were held back and are delivered now. `trouble` is why the sink as a whole does not
    answer ("": it does); `gone` why it wants nothing any more.
    """

    sink_id: str
    turn: int
    cursor: EventPosition
    delivered: int
    taken: tuple[EventPosition, ...]
    held: tuple[HoldBack, ...]
    buried: tuple[MoveToDeadLetter, ...]
    trouble: str
    gone: str


class CreateWebhook(Record, frozen=True, tag=62):
    """Deliver events to an address from now on, signed with the key of that name; to a chat as lines in a language."""

    sink_id: str
    url: str
    description: str
    types: tuple[str, ...]
    space_ids: tuple[str, ...]
    key_name: str
    chat: Chat = ""
    language: Literal["", "ru", "en"] = ""
    sealed_url: bytes = b""


class ReviseWebhook(Record, frozen=True, tag=63):
    """How a webhook is from now on, all but its keys."""

    sink_id: str
    url: str
    description: str
    types: tuple[str, ...]
    space_ids: tuple[str, ...]
    sealed_url: bytes = b""


class SealChatUrl(Record, frozen=True, tag=271):
    """The leader replaces a URL that an earlier version stored in clear, if its SHA-256 is still `url_hash`."""

    sink_id: str
    url_hash: bytes
    url: str
    sealed_url: bytes


class RotateWebhook(Record, frozen=True, tag=64):
    """Sign with another key; the previous one also signs for `overlap_ms`, older ones end."""

    sink_id: str
    key_name: str
    overlap_ms: int


class SetSink(Record, frozen=True, tag=65):
    """Pause a sink, or resume it from its cursor."""

    sink_id: str
    state: SinkState


class RemoveSink(Record, frozen=True, tag=66):
    """Forget a sink with all that is held back for it. One of cluster.yml is reopened by the leader."""

    sink_id: str


class ReplayLetters(Record, frozen=True, tag=67):
    """Try dead letters of a sink again: those of these places, or all when there are none; as many as there is room for."""

    sink_id: str
    places: tuple[EventPosition, ...]


class DropLetters(Record, frozen=True, tag=68):
    """Forget dead letters of a sink: those of these places, or all when there are none."""

    sink_id: str
    places: tuple[EventPosition, ...]


class SinkChanged(Record, frozen=True, tag="sink-changed"):
    """A sink was created or changed; without `by_user_id`, by the cluster. The event has no URL, which may hold a secret."""

    sink_id: str
    what: SinkAct
    by_user_id: str
    at_ms: int


SinkCommand = (
    OpenSink
    | Settle
    | CreateWebhook
    | ReviseWebhook
    | SealChatUrl
    | RotateWebhook
    | SetSink
    | RemoveSink
    | ReplayLetters
    | DropLetters
)
SinkEvent = SinkChanged
