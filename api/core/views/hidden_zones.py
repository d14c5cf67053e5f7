"""Visibility of seats in hidden zones, which are shown only to the groups that may use them, staff and administrators."""

from collections.abc import Iterable

from deskraft.statemachine.booking.policies import closed_zones
from deskraft.statemachine.state import State


def spaces_with_hidden_zones(state: State, space_ids: Iterable[str]) -> list[str]:
    """Return the ids in `space_ids` of the spaces that have a hidden zone."""
    rules_by_space = ((space_id, state.spaces.rules.get(space_id)) for space_id in space_ids)
    return [
        space_id
        for space_id, rules in rules_by_space
        if rules is not None and any(zone.hidden for zone in rules.zones)
    ]


def zones_hidden_from(state: State, reader_id: str, space_id: str) -> frozenset[str]:
    """Return the names of the space's zones that are hidden from the reader. The reader id "" is an anonymous user.

    An administrator sees every zone, even through a token that lacks the role and so may not book there.
    """
    if reader_id in state.accounts.administrators:
        return frozenset()
    return frozenset(name for name, zone in closed_zones(state, reader_id, space_id).items() if zone.hidden)


class HiddenZones:
    """The zones in the given spaces that are hidden from one reader. The reader id "" is an anonymous user."""

    __slots__ = ("_state", "zones")

    def __init__(self, state: State, reader_id: str, space_ids: Iterable[str]) -> None:
        self._state = state
        self.zones = frozenset(
            (space_id, name)
            for space_id in space_ids
            for name in zones_hidden_from(state, reader_id, space_id)
        )

    def has_seat(self, space_id: str, seat_id: str) -> bool:
        """Return whether the seat is currently in a zone that is hidden from the reader."""
        details = self._state.spaces.details_of(space_id, seat_id) if self.zones else None
        return details is not None and (space_id, details.zone) in self.zones


def is_hidden(state: State, reader_id: str, space_id: str, seat_id: str) -> bool:
    """Return whether the seat is hidden from the reader."""
    return HiddenZones(state, reader_id, (space_id,)).has_seat(space_id, seat_id)
