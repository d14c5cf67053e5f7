from __future__ import annotations

from msgspec import Struct

from deskraft.migration.rules0.events import Event
from deskraft.migration.rules0.outbox_commands import Place, SinkKind, SinkState

__all__ = ["DeadLetter", "Held", "Letters", "Place", "Sink", "SinkKind", "SinkState", "Webhook", "WebhookKey"]


class WebhookKey(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    name: str
    until_ms: int = 0


class Webhook(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    url: str
    description: str
    types: tuple[str, ...]
    keys: tuple[WebhookKey, ...]
    space_ids: tuple[str, ...] = ()


class Sink(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="sink"):
    id: str
    kind: SinkKind
    state: SinkState
    webhook: Webhook | None
    cursor: Place
    turn: int
    created_at_ms: int
    revision: str
    troubled_ms: int = 0
    why: str = ""
    delivered: int = 0
    missed: int = 0
    dropped: int = 0


class Held(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    sink_id: str
    place: Place
    event: Event
    attempts: int
    due_ms: int
    why: str


class DeadLetter(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    sink_id: str
    place: Place
    event: Event
    attempts: int
    at_ms: int
    why: str


class Letters(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag="letters"):
    sink_id: str
    count: int
