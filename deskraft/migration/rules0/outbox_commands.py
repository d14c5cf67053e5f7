from __future__ import annotations

from typing import Literal

from msgspec import Struct

from deskraft.migration.rules0.notices import Language, MailKind

Place = tuple[int, int]
SinkKind = Literal["mail", "webhook", "broker"]
SinkState = Literal["active", "paused", "disabled"]


class OpenSink(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=60):
    sink_id: str
    kind: SinkKind
    from_beginning: bool


class BeginFeed(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=72):
    pass


class HoldBack(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    place: Place
    attempts: int
    due_ms: int
    why: str


class Bury(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False):
    place: Place
    attempts: int
    why: str


class Settle(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=61):
    sink_id: str
    turn: int
    cursor: Place
    delivered: int
    taken: tuple[Place, ...]
    held: tuple[HoldBack, ...]
    buried: tuple[Bury, ...]
    trouble: str
    gone: str


class CreateWebhook(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=62):
    sink_id: str
    url: str
    description: str
    types: tuple[str, ...]
    space_ids: tuple[str, ...]
    key_name: str


class ReviseWebhook(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=63):
    sink_id: str
    url: str
    description: str
    types: tuple[str, ...]
    space_ids: tuple[str, ...]


class RotateWebhook(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=64):
    sink_id: str
    key_name: str
    overlap_ms: int


class SetSink(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=65):
    sink_id: str
    state: SinkState


class RemoveSink(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=66):
    sink_id: str


class ReplayLetters(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=67):
    sink_id: str
    places: tuple[Place, ...]


class DropLetters(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=68):
    sink_id: str
    places: tuple[Place, ...]


class SetNotifications(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=70):
    address: str
    language: Language
    kinds: tuple[MailKind, ...]
    remind_minutes: int


class ConfirmAddress(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, gc=False, tag=71):
    address: str


OutboxCommand = (
    OpenSink
    | BeginFeed
    | Settle
    | CreateWebhook
    | ReviseWebhook
    | RotateWebhook
    | SetSink
    | RemoveSink
    | ReplayLetters
    | DropLetters
    | SetNotifications
    | ConfirmAddress
)
