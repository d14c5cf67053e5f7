"""Day parts that are booked as a unit: "the morning" as the space defines it, or the whole day.

A part is a run of slots: those that lie within it and within the hours of that day. Of a part that has begun, the rest is meant.
"""

from __future__ import annotations

from datetime import date

from deskraft.api.core.local_time import open_cells, window_of
from deskraft.api.core.problems import ApiError
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Hours, Space, SpaceRules

WHOLE_DAY = "day"  # no space can call a part so


def slots_of_part(
    space: Space, rules: SpaceRules | None, day: date, name: str, now_ms: int, *, running: bool = False
) -> tuple[int, int]:
    """The first cell of a part of a local day, and how many slots it has. `running`: the slot that has begun counts too.

    Raises `ApiError` when it has none left.
    """
    start_cell, count = window_of(space, day, rules)
    starts = [start_cell + number * space.slot_cells for number in range(count)]
    if name != WHOLE_DAY:
        parts = () if rules is None else rules.day_parts
        part = next((each for each in parts if each.name == name), None)
        if part is None:
            known = ", ".join((WHOLE_DAY, *(each.name for each in parts)))
            raise ApiError("invalid-body", errors=[("/part", f"must be one of the space's: {known}")])
        first, end = open_cells(space.timezone, Hours(part.starts_minutes, part.ends_minutes), day)
        starts = [each for each in starts if first <= each and each + space.slot_cells <= end]
    if not starts:
        raise ApiError("closed")
    ahead = [each for each in starts if (each + space.slot_cells * running) * CELL_MS > now_ms]
    if not ahead:
        raise ApiError("past")
    return ahead[0], len(ahead)
