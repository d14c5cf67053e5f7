"""The placeholder space that `deskraft init` writes into a new cluster.yml. The web page's setup guide replaces it."""

from deskraft.statemachine.state import State

ID, NAME, SEAT_IDS = "hq", "Office", ("A1", "A2", "A3", "A4")


def placeholder_id(state: State) -> str | None:
    """Return the placeholder space's id, or None if it does not exist or an administrator has changed it or its seats."""
    space = state.spaces.by_id.get(ID)
    if space is None or ID in state.spaces.rules:
        return None
    return ID if (space.name, tuple(seat.label for seat in space.seats)) == (NAME, SEAT_IDS) else None
