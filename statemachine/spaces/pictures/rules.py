"""The rules of floor plan images: administrators set and remove them, and each action is audited.

They are stored in the state and in every snapshot, bounded by MAX_PICTURE_BYTES and MAX_PICTURES, so members need no separate transfer.
"""

from __future__ import annotations

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.booking.bookings.placement import missing_place
from deskraft.statemachine.limits import (
    MAX_PICTURE_BYTES,
    MAX_PICTURE_PIXELS,
    MAX_PICTURES,
    MAX_PLACE,
    MAX_TEXT_CHARS,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.spaces.pictures.model import (
    FloorPicture,
    PictureChanged,
    PutPicture,
    RemovePicture,
)
from deskraft.statemachine.store.tables import ApplyContext, Tables


@rule(PutPicture, admin=True, bulk=True)
def put_picture(tables: Tables, context: ApplyContext, envelope: Envelope, command: PutPicture) -> Outcome:
    """Lay a picture behind a floor. The answer does not hold it."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    sides = command.width, command.height
    if (
        len(command.floor) > MAX_TEXT_CHARS
        or not all(0 < side <= MAX_PICTURE_PIXELS for side in sides)
        or not 0 < command.units <= MAX_PLACE
        or not 0 < len(command.content) <= MAX_PICTURE_BYTES
    ):
        return context.refuse("malformed")
    if (missing := missing_place(tables, command.space_id, "")) is not None:
        return context.refuse(missing)
    pictures = tables.spaces.pictures
    is_new = command.floor not in pictures.get(command.space_id, {})
    if is_new and sum(map(len, pictures.values())) >= MAX_PICTURES:
        return context.refuse("too-many-pictures")
    tables.spaces.put_picture(
        FloorPicture(
            command.space_id, command.floor, command.media_type, *sides, command.units, command.content, context.revision
        )
    )  # fmt: skip
    return _changed(tables, context, actor_id, command, context.revision)


@rule(RemovePicture, admin=True, grows=False)
def remove_picture(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: RemovePicture
) -> Outcome:
    """Take a picture away."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if not tables.spaces.drop_picture(command.space_id, command.floor):
        return Outcome("ok", context.index, len(context.events))
    return _changed(tables, context, actor_id, command, "")


def _changed(
    tables: Tables, context: ApplyContext, actor_id: str, command: PutPicture | RemovePicture, revision: str
) -> Outcome:
    event = PictureChanged(command.space_id, command.floor, revision, actor_id, context.now_ms)
    position = context.record(event)
    what = "picture-changed" if revision else "picture-removed"
    audit.record(tables, context.index, position, actor_id, what, command.space_id, command.floor)
    return Outcome("ok", context.index, position)
