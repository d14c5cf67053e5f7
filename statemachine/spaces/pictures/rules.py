"""The rules of floor plan images: administrators set and remove them, and each action is audited.

Images are stored in the state and in every snapshot, so nodes need no separate transfer. MAX_PICTURES and
MAX_ALL_PICTURES_BYTES bound their total size.
"""

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.booking.bookings.placement import missing_place
from deskraft.statemachine.limits import (
    MAX_ALL_PICTURES_BYTES,
    MAX_LARGE_PICTURE_BYTES,
    MAX_LARGE_PICTURE_PIXELS,
    MAX_PICTURE_BYTES,
    MAX_PICTURE_PARTS,
    MAX_PICTURE_PIXELS,
    MAX_PICTURES,
    MAX_PLACE,
    MAX_TEXT_CHARS,
    MAX_UNUSED_PICTURE_PARTS,
    UNUSED_PICTURE_PART_MS,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.spaces.pictures.model import (
    AddPicturePart,
    FloorPicture,
    PictureChanged,
    PicturePart,
    PutPicture,
    RemovePicture,
    part_id,
)
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(PutPicture, admin=True, bulk=True)
def put_picture(tables: Tables, context: ApplyContext, envelope: Envelope, command: PutPicture) -> Outcome:
    """Set the background image of a floor. The outcome does not contain the image."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if not _is_valid(command):
        return context.refuse("malformed")
    if (missing := missing_place(tables, command.space_id, "")) is not None:
        return context.refuse(missing)
    stored = tables.spaces.picture_parts
    if not stored.keys() >= set(command.parts):
        return context.refuse("rules-changed")  # A part was deleted meanwhile; a retry uploads it again.
    size = len(command.content) + sum(len(stored[stored_id].content) for stored_id in command.parts)
    if size > MAX_LARGE_PICTURE_BYTES:
        return context.refuse("malformed")
    if not has_room(tables, command.space_id, command.floor, size):
        return context.refuse("too-many-pictures")
    tables.spaces.put_picture(
        FloorPicture(
            command.space_id, command.floor, command.media_type, command.width, command.height, command.units, command.content,
            context.revision, command.parts,
        )
    )  # fmt: skip
    tables.spaces.drop_unused_parts(command.discard)
    return _changed(tables, context, actor_id, command, context.revision)


def has_room(tables: Tables, space_id: str, floor: str, size_bytes: int) -> bool:
    """Return whether an image of this size can replace the floor's image within the limits on count and total size.

    Images without parts are too small to reach the total size limit.
    """
    spaces = tables.spaces
    others = [
        picture for picture in spaces.all_pictures() if (picture.space_id, picture.floor) != (space_id, floor)
    ]
    used = sum(len(chunk) for picture in others for chunk in spaces.chunks_of(picture))
    return len(others) < MAX_PICTURES and used + size_bytes <= MAX_ALL_PICTURES_BYTES


def _is_valid(command: PutPicture) -> bool:
    longest = MAX_LARGE_PICTURE_PIXELS if command.parts else MAX_PICTURE_PIXELS
    return (
        len(command.floor) <= MAX_TEXT_CHARS
        and all(0 < side <= longest for side in (command.width, command.height))
        and 0 < command.units <= MAX_PLACE
        and bool(command.content) != bool(command.parts)
        and len(command.content) <= MAX_PICTURE_BYTES
        and max(len(command.parts), len(command.discard)) <= MAX_PICTURE_PARTS
    )


@rule(AddPicturePart, admin=True, bulk=True)
def add_picture_part(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: AddPicturePart
) -> Outcome:
    """Store a part of an image, and delete the parts left by abandoned uploads."""
    if not 0 < len(command.content) <= MAX_PICTURE_BYTES:
        return context.refuse("malformed")
    tables.spaces.put_picture_part(PicturePart(part_id(command.content), command.content, context.now_ms))
    unused = tables.spaces.unused_parts()
    surplus = len(unused) - MAX_UNUSED_PICTURE_PARTS
    tables.spaces.drop_unused_parts(
        part.id
        for number, part in enumerate(unused)
        if number < surplus or part.at_ms + UNUSED_PICTURE_PART_MS <= context.now_ms
    )
    return Outcome("ok", context.index, len(context.events))


@rule(RemovePicture, admin=True, grows=False)
def remove_picture(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: RemovePicture
) -> Outcome:
    """Remove the background image of a floor, if there is one."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if not tables.spaces.drop_picture(command.space_id, command.floor):
        return Outcome("ok", context.index, len(context.events))
    return _changed(tables, context, actor_id, command, "")


def _changed(
    tables: Tables, context: ApplyContext, actor_id: str, command: PutPicture | RemovePicture, revision: str
) -> Outcome:
    event = PictureChanged(command.space_id, command.floor, revision, actor_id, context.now_ms)
    position = context.record(event)
    action = "picture-changed" if revision else "picture-removed"
    audit.record(tables, context.index, position, actor_id, action, command.space_id, command.floor)
    return Outcome("ok", context.index, position)
