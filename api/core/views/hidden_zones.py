"""Which seats a reader may not know of: those in hidden zones of groups that the reader is not in."""

from __future__ import annotations

from collections.abc import Iterable

from deskraft.statemachine.booking.policies import closed_zones
from deskraft.statemachine.state import State


def spaces_with_hidden_zones(state: State, space_ids: Iterable[str]) -> list[str]:
    """Those of the spaces that hide a zone from anybody."""
    known = ((each, state.spaces.rules.get(each)) for each in space_ids)
    return [each for each, rules in known if rules is not None and any(zone.hidden for zone in rules.zones)]


class HiddenZones:
    """The zones of some spaces that are hidden from one reader; "" is an anonymous user."""

    __slots__ = ("_state", "zones")

    def __init__(self, state: State, reader_id: str, space_ids: Iterable[str]) -> None:
        self._state = state
        self.zones = frozenset(
            (space_id, name)
            for space_id in space_ids
            for name, zone in closed_zones(state, reader_id, space_id).items()
            if zone.hidden
        )

    def has_seat(self, space_id: str, seat_id: str) -> bool:
        """Whether the seat is in one of these zones now."""
        details = self._state.spaces.details_of(space_id, seat_id) if self.zones else None
        return details is not None and (space_id, details.zone) in self.zones


def is_hidden(state: State, reader_id: str, space_id: str, seat_id: str) -> bool:
    """Whether one seat is hidden from a reader."""
    return HiddenZones(state, reader_id, (space_id,)).has_seat(space_id, seat_id)
