"""Resolves day parts, which are booked as a unit: a named part that the space defines, such as "morning", or the whole day.

A part consists of the slots that lie within both the part and that day's opening hours. If a part has already started, only its
remaining slots are booked.
"""

from datetime import date

from deskraft.api.core.local_time import open_cells, window_of
from deskraft.api.core.problems import ApiError, body_error
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Hours, Space, SpaceRules

WHOLE_DAY = "day"  # This name is reserved: a space cannot use it for its own day parts.


def slots_of_part(
    space: Space, rules: SpaceRules | None, day: date, name: str, now_ms: int, *, running: bool = False
) -> tuple[int, int]:
    """Return the first cell and the slot count of a day part on a local date. If `running` is true, the slot in progress is included.

    Raises `ApiError` if the part is unknown or has no slots left.
    """
    start_cell, count = window_of(space, day, rules)
    starts = [start_cell + number * space.slot_cells for number in range(count)]
    if name != WHOLE_DAY:
        parts = () if rules is None else rules.day_parts
        part = next((day_part for day_part in parts if day_part.name == name), None)
        if part is None:
            part_names = ", ".join((WHOLE_DAY, *(day_part.name for day_part in parts)))
            raise body_error("/part", f"must be one of the space's: {part_names}")
        first, end = open_cells(space.timezone, Hours(part.starts_minutes, part.ends_minutes), day)
        starts = [start for start in starts if first <= start and start + space.slot_cells <= end]
    if not starts:
        raise ApiError("closed")
    ahead = [start for start in starts if (start + space.slot_cells * running) * CELL_MS > now_ms]
    if not ahead:
        raise ApiError("past")
    return ahead[0], len(ahead)
