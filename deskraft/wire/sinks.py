"""Response types for sinks (the destinations of event delivery) and their dead letters."""

from typing import Annotated, Any

from msgspec import Struct

from deskraft.wire.fields import Instant, known

MAX_LETTERS_NAMED = 200  # The maximum number of dead letters that one request may name.

SinkState = Annotated[str, known("active", "paused", "disabled")]


class SinkView(Struct, frozen=True):
    """A sink: a destination for events. `cursor` is the last processed event, and `behind` counts the events after it.

    `troubled_since` is when the sink became unavailable. `why` is the cause, or else the error of the newest
    event that waits for a retry. `next_attempt_at` is the time of the next retry. Only a webhook has a `url`,
    and `pending`: all events that it has yet to get. Beyond 5,000 events after the cursor, those of any type
    count.
    """

    id: str
    kind: Annotated[str, known("mail", "webhook", "broker", "push", "syslog", "security-broker")]
    state: SinkState
    created_at: Instant
    cursor: str
    behind: int
    held: int
    dead_letters: int
    delivered: int
    missed: int
    dropped: int
    troubled_since: Instant | None
    why: str
    next_attempt_at: Instant | None
    revision: str
    url: str | None = None
    pending: int | None = None


class SinksView(Struct, frozen=True):
    """All sinks, oldest first."""

    items: list[SinkView]


class LetterView(Struct, frozen=True):
    """A dead letter: the event, and why it was not delivered."""

    id: str
    attempts: int
    at: Instant
    why: str
    event: dict[str, Any]


class LettersView(Struct, frozen=True):
    """Dead letters of a sink, oldest first."""

    items: list[LetterView]
    next: str | None = None


class CountView(Struct, frozen=True):
    """How many dead letters were affected."""

    count: int
