"""The time zone data that nodes have used: record and command."""

from __future__ import annotations

from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import Offsets


class ZoneData(Record, frozen=True):
    """The UTC offsets that nodes have used for a time zone from `since_ms` on."""

    zone: str
    offsets: Offsets
    since_ms: int


class NoteZoneData(Record, frozen=True, tag=236):
    """Record a node's UTC offsets for the time zone of a space, if they differ from the latest ones."""

    zone: str
    offsets: Offsets


TimeZoneCommand = NoteZoneData
