"""Floor plan images: records, commands and event.

The log and the snapshots contain the image itself, so every node has it. The node that receives an upload strips its metadata.
An image that does not fit into one command is stored in parts, so that no log entry or snapshot frame is large.
"""

from hashlib import blake2b
from typing import Literal

from deskraft.statemachine.record import Record

PictureType = Literal["image/png", "image/jpeg", "image/webp"]


def part_id(content: bytes) -> str:
    """Return the id of an image part, which is its content hash, so that a repeated upload stores nothing twice."""
    return blake2b(content, digest_size=16).hexdigest()


class PicturePart(Record, frozen=True, tag="picture-part"):
    """A chunk of an image file, uploaded at `at_ms`."""

    id: str
    content: bytes
    at_ms: int


class FloorPicture(Record, frozen=True, tag="picture"):
    """A floor's background image, `units` plan units wide, with its upper left corner at (0, 0). `width` and `height` are in pixels."""

    space_id: str
    floor: str  # Matches the `floor` of seats; empty for the seats without a floor.
    media_type: PictureType
    width: int
    height: int
    units: int
    content: bytes
    revision: str
    parts: tuple[str, ...] = ()  # The ids of the image's parts, in order; used instead of `content`.


class PutPicture(Record, frozen=True, tag=54):
    """Set or replace the background image of a floor's plan."""

    space_id: str
    floor: str
    media_type: PictureType
    width: int
    height: int
    units: int
    content: bytes
    parts: tuple[str, ...] = ()  # The ids of the image's parts, in order; used instead of `content`.
    # The ids of uploaded parts to delete: the original file, with its metadata.
    discard: tuple[str, ...] = ()


class AddPicturePart(Record, frozen=True, tag=260):
    """Store a part of an image, for a later `PutPicture`."""

    content: bytes


class RemovePicture(Record, frozen=True, tag=55):
    """Remove the background image of a floor, if there is one."""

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
