"""The order in which a space's seats are suggested to somebody without habits. It is sorted once for each revision of the space."""

from __future__ import annotations

from typing import NamedTuple

from deskraft.statemachine.spaces.spaces.model import Seat, Space
from deskraft.statemachine.state import State

MAX_REMEMBERED_SEATS = 50_000  # in all orders together; about 15 MB

Distance = tuple[int, int]  # what it is measured by, and how far; the nearest have the lowest
FAR: Distance = (3, 0)


class RankedSeat(NamedTuple):
    """Better seats compare lower."""

    distance: Distance
    extras: int  # what it offers that somebody else may need
    place: int  # in the space's list
    seat: Seat


class SeatOrders:
    """The orders asked for lately. The oldest are forgotten when there are too many."""

    def __init__(self) -> None:
        self._orders: dict[tuple[str, str], tuple[str, dict[str, RankedSeat]]] = {}

    def of(self, state: State, space: Space, near_seat_id: str) -> dict[str, RankedSeat]:
        """The listed seats by id, the best first. `near_seat_id`: from where distances are measured; empty for nowhere."""
        key = space.id, near_seat_id
        known = self._orders.get(key)
        if known is None or known[0] != space.revision:
            self._orders.pop(key, None)
            known = self._orders[key] = space.revision, _sorted(state, space, near_seat_id)
            seats = sum(len(order) + 1 for _, order in self._orders.values())
            while seats > MAX_REMEMBERED_SEATS:
                seats -= len(self._orders.pop(next(iter(self._orders)))[1]) + 1
        return known[1]


def _sorted(state: State, space: Space, near_seat_id: str) -> dict[str, RankedSeat]:
    order = {seat.id: place for place, seat in enumerate(space.seats)}
    ranked = []
    for place, seat in enumerate(space.seats):
        distance = _distance(state, space.id, seat.id, near_seat_id, order) if near_seat_id in order else FAR
        details = state.spaces.details_of(space.id, seat.id)
        extras = 0
        if details is not None:
            extras = len(details.attributes) + sum(each.value is True for each in details.values)
        ranked.append(RankedSeat(distance, extras, place, seat))
    return {each.seat.id: each for each in sorted(ranked)}


def _distance(state: State, space_id: str, seat_id: str, other_id: str, order: dict[str, int]) -> Distance:
    """By the plan, when both are on the same floor; else by zone, and by their places in the list of seats."""
    seat, other = state.spaces.details_of(space_id, seat_id), state.spaces.details_of(space_id, other_id)
    if seat is not None and other is not None and seat.floor == other.floor:
        if seat.x is not None and seat.y is not None and other.x is not None and other.y is not None:
            return 0, (seat.x - other.x) ** 2 + (seat.y - other.y) ** 2
        if seat.zone and seat.zone == other.zone:
            return 1, abs(order[seat_id] - order[other_id])
    return 2, abs(order[seat_id] - order[other_id])
