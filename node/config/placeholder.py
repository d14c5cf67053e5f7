"""The space that `deskraft init` writes because a cluster cannot start without one. The page's first-run guide replaces it."""

from __future__ import annotations

from deskraft.statemachine.state import State

ID, NAME, SEAT_IDS = "hq", "Office", ("A1", "A2", "A3", "A4")


def placeholder_id(state: State) -> str | None:
    """The id of that space, as long as no administrator has changed it or its seats."""
    space = state.spaces.by_id.get(ID)
    if space is None or ID in state.spaces.rules:
        return None
    return ID if (space.name, tuple(seat.label for seat in space.seats)) == (NAME, SEAT_IDS) else None
