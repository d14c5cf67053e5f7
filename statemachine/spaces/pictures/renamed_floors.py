"""Moves a floor's image to the floor's new name. A floor has no record: it is the `floor` of its seats."""

from collections.abc import Sequence

from deskraft.statemachine.spaces.pictures.model import PictureChanged
from deskraft.statemachine.spaces.spaces.model import SeatDetails, Space
from deskraft.statemachine.store.tables import ApplyContext, Tables


def follow_seats(
    tables: Tables, context: ApplyContext, space: Space, seats: Sequence[SeatDetails], actor_id: str
) -> None:
    """Move the images of the floors that these new details rename. Call this before storing the details."""
    pictures = tables.spaces.pictures.get(space.id)
    if not pictures:
        return
    context.work += len(space.seats) + len(pictures)
    names = {old: new for old, new in _new_names(tables, space, seats).items() if old in pictures}
    # An image that stays is never replaced, so the image that would move to its floor stays too.
    while blocked := [old for old, new in names.items() if new in pictures and new not in names]:
        context.work += len(names)
        names = {old: new for old, new in names.items() if old not in blocked}

    revision = context.revision
    tables.spaces.move_pictures(space.id, names, revision)
    for old, new in names.items():
        context.record(PictureChanged(space.id, new, revision, actor_id, context.now_ms))
        if old not in names.values():
            context.record(PictureChanged(space.id, old, "", actor_id, context.now_ms))


def _new_names(tables: Tables, space: Space, seats: Sequence[SeatDetails]) -> dict[str, str]:
    """Return the new name of each floor whose seats all move to one floor, with no other floor's seats."""
    new_floors = {details.seat_id: details.floor for details in seats}
    targets: dict[str, set[str]] = {}
    sources: dict[str, set[str]] = {}
    for seat in space.seats:
        details = tables.spaces.details_of(space.id, seat.id)
        old = details.floor if details else ""
        new = new_floors.get(seat.id, old)
        targets.setdefault(old, set()).add(new)
        sources.setdefault(new, set()).add(old)
    only_targets = {old: min(floors) for old, floors in targets.items() if len(floors) == 1}
    return {old: new for old, new in only_targets.items() if new != old and len(sources[new]) == 1}
