"""Checks the rows of an import of fixed desks. An import never touches a booking: a row with one in its way is refused."""

from __future__ import annotations

from itertools import pairwise

from deskraft.statemachine.booking.assignments import admission
from deskraft.statemachine.booking.assignments.model import ImportAssignments, NewAssignment
from deskraft.statemachine.limits import (
    MAX_ASSIGNMENTS,
    MAX_ASSIGNMENTS_PER_SPACE,
    MAX_IMPORT_BOOKINGS_EXAMINED,
    MAX_IMPORTED,
)
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.imports.rules import ADDED, UNCHANGED
from deskraft.statemachine.spaces.spaces.closing import are_offsets_valid
from deskraft.statemachine.store.tables import ApplyContext, Tables


def is_valid(command: ImportAssignments) -> bool:
    """Whether a node may have sent it."""
    items, zones = command.items, command.zones
    return (
        len(items) <= MAX_IMPORTED
        and len({each.id for each in items}) == len(items)
        and sorted(each.space_id for each in zones) == sorted({each.space_id for each in items})
        and len(command.base_revisions) == len(zones)
        and all(are_offsets_valid(each.offsets) for each in zones)
        and all(one[1] + 1 < other[0] for each in items for one, other in pairwise(each.released))
    )


def check_rows(tables: Tables, context: ApplyContext, command: ImportAssignments) -> list[str]:
    """The result that each row would have."""
    store, offsets = tables.assignments, {each.space_id: each.offsets for each in command.zones}
    batch, words = admission.Batch(), []
    room = {each: MAX_ASSIGNMENTS_PER_SPACE - len(store.by_space.get(each, ())) for each in offsets}
    room_in_all, examined = MAX_ASSIGNMENTS - len(store.by_id), 0
    for new in command.items:
        word: str | None = UNCHANGED if _is_there(tables, context, new) else None
        if word is None and min(room[new.space_id], room_in_all) <= 0:
            word = "too-many-assignments"
        word = word or admission.check_assignment(tables, context, new, offsets[new.space_id], batch)
        if word is None:
            before = context.work
            if examined > MAX_IMPORT_BOOKINGS_EXAMINED:
                word = "too-many-affected"
            elif admission.bookings_in_the_way(tables, context, new, offsets[new.space_id]):
                word = "seat-taken"
            examined += (context.work - before) // admission.BOOKING_WORK
        if word is None:
            batch.add(new)
            room[new.space_id] -= 1
            room_in_all -= 1
        words.append(word or ADDED)
    return words


def _is_there(tables: Tables, context: ApplyContext, new: NewAssignment) -> bool:
    """Days that the holder has given away or taken back since are theirs to decide."""
    terms = new.user_id, new.first_day, new.last_day, new.weekdays
    known = tables.assignments.reaching(new.space_id, new.seat_id, context.now_ms // CELL_MS)
    return any((each.user_id, each.first_day, each.last_day, each.weekdays) == terms for each in known)
