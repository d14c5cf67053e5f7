"""A floor plan image: the record, the commands and their event.

The log and the snapshots hold the picture itself, so every member has it. A node has taken out of it before whatever is not needed to see it.
"""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.record import Record

PictureType = Literal["image/png", "image/jpeg", "image/webp"]


class FloorPicture(Record, frozen=True, tag="picture"):
    """Its upper left corner is at (0, 0) of the plan, and it is `units` plan units wide. `width` and `height` are in pixels."""

    space_id: str
    floor: str  # as its seats name it; empty: of those that name none
    media_type: PictureType
    width: int
    height: int
    units: int
    content: bytes
    revision: str


class PutPicture(Record, frozen=True, tag=54):
    """Lay a picture behind the seats of a floor, instead of what is there."""

    space_id: str
    floor: str
    media_type: PictureType
    width: int
    height: int
    units: int
    content: bytes


class RemovePicture(Record, frozen=True, tag=55):
    """Remove the picture, if any."""

    space_id: str
    floor: str


class PictureChanged(Record, frozen=True, tag="picture-changed"):
    """A floor has another picture, or none any more (`revision` is then empty)."""

    space_id: str
    floor: str
    revision: str
    by_user_id: str
    at_ms: int


PictureCommand = PutPicture | RemovePicture
PictureEvent = PictureChanged
