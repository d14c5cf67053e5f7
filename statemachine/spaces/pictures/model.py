"""A floor plan image: the record, the commands and their event.

The log and the snapshots hold the picture itself, so every member has it. The node that took the upload has removed its metadata.
An image that does not fit into one command is stored in parts, so no log entry or snapshot frame is large.
"""

from __future__ import annotations

from hashlib import blake2b
from typing import Literal

from deskraft.statemachine.record import Record

PictureType = Literal["image/png", "image/jpeg", "image/webp"]


def part_id(content: bytes) -> str:
    """A part is named by its hash, so a repeated upload stores nothing twice."""
    return blake2b(content, digest_size=16).hexdigest()


class PicturePart(Record, frozen=True, tag="picture-part"):
    """A chunk of an image file, uploaded at `at_ms`."""

    id: str
    content: bytes
    at_ms: int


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
    parts: tuple[str, ...] = ()  # instead of `content`, in order


class PutPicture(Record, frozen=True, tag=54):
    """Lay a picture behind the seats of a floor, instead of what is there."""

    space_id: str
    floor: str
    media_type: PictureType
    width: int
    height: int
    units: int
    content: bytes
    parts: tuple[str, ...] = ()  # instead of `content`, in order
    discard: tuple[str, ...] = ()  # parts of the file as it was uploaded, with its metadata


class AddPicturePart(Record, frozen=True, tag=260):
    """Store a part of an image, for a later `PutPicture`."""

    content: bytes


class RemovePicture(Record, frozen=True, tag=55):
    """Remove the picture, if any."""

    space_id: str
    floor: str


class PictureChanged(Record, frozen=True, tag="picture-changed"):
    """A floor plan image was set, or removed (no `revision`)."""

    space_id: str
    floor: str
    revision: str
    by_user_id: str
    at_ms: int


PictureCommand = PutPicture | AddPicturePart | RemovePicture
PictureEvent = PictureChanged
