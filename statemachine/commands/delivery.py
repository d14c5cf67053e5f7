"""The outbox: commands 60 to 79 of the log.

`OpenSink` and `Settle` have no session: the leader proposes them, for the sinks of cluster.yml and for delivery results.
Administrators manage webhooks and dead letters; users set their notification preferences.
"""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.records import Record
from deskraft.statemachine.records.notifications import Language, MailKind, MoreKind

EventPosition = tuple[int, int]  # of an event: (index of its entry, position in it)
Chat = Literal["", "slack", "mattermost", "teams", "telegram"]  # "": a program, which gets whole events
SinkKind = Literal["mail", "webhook", "broker", "push", "syslog", "security-broker"]
# paused: by an administrator; disabled: it said that it is gone
SinkState = Literal["active", "paused", "disabled"]


class OpenSink(Record, frozen=True, tag=60):
    """The leader can deliver to a sink of this kind. Harmless when it is open already. `from_beginning`: everything that is kept is
    delivered, else what happens from now on.
    """

    sink_id: str
    kind: SinkKind
    from_beginning: bool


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


class ReviseWebhook(Record, frozen=True, tag=63):
    """How a webhook is from now on, all but its keys."""

    sink_id: str
    url: str
    description: str
    types: tuple[str, ...]
    space_ids: tuple[str, ...]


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


class SetNotifications(Record, frozen=True, tag=70):
    """Set the notification preferences of the session's user. A new address has to be confirmed.

    `network` names where the request came from: a keyed hash, "" when it is not known. `report_month` is the current month if the user
    wants monthly reports; 0: none. `more`: topics besides the user's own bookings.
    """

    address: str
    language: Language
    kinds: tuple[MailKind, ...]
    remind_minutes: int
    network: str = ""
    report_month: int = 0
    more: tuple[MoreKind, ...] = ()


class AnnounceReports(Record, frozen=True, tag=83):
    """Send the previous month's report to its subscribers. Proposed by the leader; idempotent."""

    month: int


class ConfirmAddress(Record, frozen=True, tag=71):
    """The session's user has shown a code that was mailed to this address; it was verified outside."""

    address: str


class DeclineAddress(Record, frozen=True, tag=73):
    """The recipient did not request the code that was mailed for a user; the node has verified the link."""

    user_id: str
    mailbox: str


OutboxCommand = (
    OpenSink
    | Settle
    | CreateWebhook
    | ReviseWebhook
    | RotateWebhook
    | SetSink
    | RemoveSink
    | ReplayLetters
    | DropLetters
    | SetNotifications
    | AnnounceReports
    | ConfirmAddress
    | DeclineAddress
)
