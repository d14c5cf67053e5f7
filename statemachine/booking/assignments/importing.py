"""Validates the rows of a fixed-desk import. An import never changes a booking: a row that conflicts with a booking is refused."""

from itertools import pairwise

from deskraft.statemachine.booking.assignments import admission
from deskraft.statemachine.booking.assignments.model import ImportAssignments, NewAssignment
from deskraft.statemachine.imports.rules import ADDED, UNCHANGED
from deskraft.statemachine.limits import (
    MAX_ASSIGNMENTS,
    MAX_ASSIGNMENTS_PER_SPACE,
    MAX_IMPORT_BOOKINGS_EXAMINED,
    MAX_IMPORTED,
)
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.closing import are_offsets_valid
from deskraft.statemachine.store.tables import ApplyContext, Tables


def is_valid(command: ImportAssignments) -> bool:
    """Return whether the import command is well formed."""
    items, zones = command.items, command.zones
    return (
        len(items) <= MAX_IMPORTED
        and len({item.id for item in items}) == len(items)
        and sorted(item.space_id for item in zones) == sorted({item.space_id for item in items})
        and len(command.base_revisions) == len(zones)
        and all(are_offsets_valid(zone.offsets) for zone in zones)
        and all(earlier[1] + 1 < later[0] for item in items for earlier, later in pairwise(item.released))
    )


def check_rows(tables: Tables, context: ApplyContext, command: ImportAssignments) -> list[str]:
    """Return the result that each row would have: ADDED, UNCHANGED or a refusal code."""
    store, offsets = tables.assignments, {zone.space_id: zone.offsets for zone in command.zones}
    batch, results = admission.Batch(), []
    room = {
        space_id: MAX_ASSIGNMENTS_PER_SPACE - len(store.by_space.get(space_id, ())) for space_id in offsets
    }
    room_in_all, examined = MAX_ASSIGNMENTS - len(store.by_id), 0
    for new in command.items:
        result: str | None = UNCHANGED if _is_there(tables, context, new) else None
        if result is None and min(room[new.space_id], room_in_all) <= 0:
            result = "too-many-assignments"
        result = result or admission.check_assignment(tables, context, new, offsets[new.space_id], batch)
        if result is None:
            before = context.work
            if examined > MAX_IMPORT_BOOKINGS_EXAMINED:
                result = "too-many-affected"
            elif admission.bookings_in_the_way(tables, context, new, offsets[new.space_id]):
                result = "seat-taken"
            examined += (context.work - before) // admission.BOOKING_WORK
        if result is None:
            batch.add(new)
            room[new.space_id] -= 1
            room_in_all -= 1
        results.append(result or ADDED)
    return results


def _is_there(tables: Tables, context: ApplyContext, new: NewAssignment) -> bool:
    """Return whether the same assignment already exists. Released dates are ignored, because the holder may have changed them."""
    terms = new.user_id, new.first_day, new.last_day, new.weekdays
    assignments = tables.assignments.reaching(new.space_id, new.seat_id, context.now_ms // CELL_MS)
    return any(
        (existing.user_id, existing.first_day, existing.last_day, existing.weekdays) == terms
        for existing in assignments
    )
