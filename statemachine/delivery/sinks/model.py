"""Sinks and webhooks: records, commands and event."""

from typing import Literal

from deskraft.statemachine.record import Record

EventPosition = tuple[int, int]  # (log index of the entry, position of the event in the entry)
# The chat service of a webhook; "" for a plain webhook, which receives full events.
Chat = Literal["", "slack", "mattermost", "teams", "telegram"]
SinkKind = Literal["mail", "webhook", "broker", "push", "syslog", "security-broker"]
# "paused" is set by an administrator; "disabled" means that the receiver reported that it is permanently gone.
SinkState = Literal["active", "paused", "disabled"]
RESTORED = "it comes from a backup, and may have been deleted since"  # Why a restore pauses a webhook.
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
    """Schedule a retry of an event's delivery at `due_ms`, after `attempts` failed attempts."""

    place: EventPosition
    attempts: int
    due_ms: int
    why: str


class MoveToDeadLetter(Record, frozen=True):
    """Stop retrying an event's delivery and store the event as a dead letter."""

    place: EventPosition
    attempts: int
    why: str


class WebhookKey(Record, frozen=True):
    """A webhook's signing key, stored by *name* only; nodes derive the key from the name (`node/delivery/transports/webhook_signature.py`).

    `until_ms` is the log time at which the key stops signing; 0 means no end.
    """

    name: str
    until_ms: int = 0


class Webhook(Record, frozen=True):
    """The settings of a webhook.

    - `types`: the CloudEvents types to deliver, each a full type or a dot-separated prefix such as `deskraft.booking`; empty means all.
    - `keys`: the signing keys, newest first.
    - `space_ids`: deliver only events of these spaces; empty means no restriction.
    - `chat`: the chat service, which receives text messages in `language` instead of events.
    - `sealed_url`: the encrypted URL. If it is set, `url` has only the host.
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
        """Return the names of the keys that sign at `now_ms`, newest first."""
        return tuple(key.name for key in self.keys if not key.until_ms or now_ms < key.until_ms)


class Sink(Record, frozen=True, tag="sink"):
    """A destination for events, such as a webhook or the mail server.

    - `cursor`: every event up to this position was delivered, filtered out, queued for retry or stored as a dead letter.
    - `turn`: incremented by every `Settle` command, so that a delivery runner with stale state cannot settle.
    - `troubled_ms`: since when the whole sink has been unreachable; 0 if it is reachable.
    - `why`: the last reason why the sink was unreachable, why it was disabled, or RESTORED.
    - `delivered`, `missed`, `dropped`: counters that only grow. Missed events were evicted from the feed before delivery;
      dropped events are dead letters beyond the limit.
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

    @property
    def waits_after_restore(self) -> bool:
        """Whether a restore has paused this webhook, and no administrator has resumed it."""
        return self.state == "paused" and self.why == RESTORED


class Letters(Record, frozen=True, tag="letters"):
    """The number of a sink's dead letters that were replayed or dropped."""

    sink_id: str
    count: int


class OpenSink(Record, frozen=True, tag=60):
    """Open a sink that the leader is configured to deliver to. A no-op if the sink is already open.

    With `from_beginning`, all retained events are delivered; otherwise only new events.
    """

    sink_id: str
    kind: SinkKind
    from_beginning: bool


class Settle(Record, frozen=True, tag=61):
    """Record a sink's delivery results, computed at its `turn`. Refused if the sink's turn has changed since.

    Every event up to `cursor` that is in neither `held` (to retry) nor `buried` (dead letters) was delivered or filtered out;
    `delivered` counts the delivered events. `taken` lists pending retries that have succeeded. `trouble` is the reason why the
    whole sink is unreachable, or "". `gone` is the reason why the receiver permanently refuses events, or "".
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
    """Create a webhook that receives future events, signed with the key `key_name`. A `chat` receives text messages in `language`."""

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
    """Replace a webhook's URL, description and filters. Its keys are unchanged."""

    sink_id: str
    url: str
    description: str
    types: tuple[str, ...]
    space_ids: tuple[str, ...]
    sealed_url: bytes = b""


class SealChatUrl(Record, frozen=True, tag=271):
    """Encrypt a chat URL that an earlier version stored in plaintext, if its SHA-256 is still `url_hash`. Proposed by the leader."""

    sink_id: str
    url_hash: bytes
    url: str
    sealed_url: bytes


class RotateWebhook(Record, frozen=True, tag=64):
    """Rotate a webhook's signing key. The previous key also signs for `overlap_ms`; older keys are dropped."""

    sink_id: str
    key_name: str
    overlap_ms: int


class SetSink(Record, frozen=True, tag=65):
    """Pause a sink, or resume it from its cursor."""

    sink_id: str
    state: SinkState


class RemoveSink(Record, frozen=True, tag=66):
    """Delete a sink with its pending retries and dead letters. The leader reopens a sink that is configured in cluster.yml."""

    sink_id: str


class ReplayLetters(Record, frozen=True, tag=67):
    """Retry a sink's dead letters at these event positions, or all if `places` is empty, as far as the retry queue has room."""

    sink_id: str
    places: tuple[EventPosition, ...]


class DropLetters(Record, frozen=True, tag=68):
    """Delete a sink's dead letters at these event positions, or all if `places` is empty."""

    sink_id: str
    places: tuple[EventPosition, ...]


class SinkChanged(Record, frozen=True, tag="sink-changed"):
    """A sink was created or changed; by the cluster itself if `by_user_id` is empty. The event omits the URL, which may hold a secret."""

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
