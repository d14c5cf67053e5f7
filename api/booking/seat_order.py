"""The order in which seats are suggested to a user without booking history. The order is cached per revision of the space."""

from typing import NamedTuple

from deskraft.statemachine.spaces.spaces.model import Seat, Space
from deskraft.statemachine.state import State

MAX_REMEMBERED_SEATS = 50_000  # Limit on the total number of seats in all cached orders (about 15 MB).
MAX_NEIGHBOURS = 24  # The nearest seats that are cached for each seat.

Distance = tuple[int, int]  # A (metric, distance) pair. Nearer seats compare lower.
FAR: Distance = (3, 0)


class RankedSeat(NamedTuple):
    """A seat with its sort key. Better seats compare lower."""

    distance: Distance
    # The number of features that the seat has. Seats with fewer rank first, leaving the rest for users who need them.
    extras: int
    place: int  # The seat's index in the space's seat list.
    seat: Seat


class SeatOrders:
    """A cache of seat orders. The oldest entries are evicted when the cache is full."""

    def __init__(self) -> None:
        self._orders: dict[tuple[str, str], tuple[str, dict[str, RankedSeat]]] = {}
        self._neighbours: dict[tuple[str, str], tuple[str, list[str]]] = {}
        self._ordinary: dict[str, tuple[str, list[str]]] = {}

    def ordinary_desks(self, state: State, space: Space) -> list[str]:
        """Return the ids of the desks of the most common size, best first. That leaves out rooms and booths."""
        cached = self._ordinary.get(space.id)
        if cached is None or cached[0] != space.revision:
            by_size: dict[tuple[int, int], list[str]] = {}
            for seat_id in self.of(state, space, ""):
                if not state.spaces.is_room(space.id, seat_id):
                    details = state.spaces.details_of(space.id, seat_id)
                    size = (details.width, details.height) if details else (0, 0)
                    by_size.setdefault(size, []).append(seat_id)
            cached = self._ordinary[space.id] = space.revision, max(by_size.values(), key=len, default=[])
        return cached[1]

    def neighbours(self, state: State, space: Space, seat_id: str) -> list[str]:
        """Return the ids of the seats nearest to a seat, nearest first. These lists are short, so that every desk's fits in the cache."""
        cached = self._neighbours.get((space.id, seat_id))
        if cached is None or cached[0] != space.revision:
            if len(self._neighbours) * MAX_NEIGHBOURS >= MAX_REMEMBERED_SEATS:
                del self._neighbours[next(iter(self._neighbours))]
            nearest = list(_sorted(state, space, seat_id))[:MAX_NEIGHBOURS]
            cached = self._neighbours[space.id, seat_id] = space.revision, nearest
        return cached[1]

    def of(self, state: State, space: Space, near_seat_id: str) -> dict[str, RankedSeat]:
        """Return the listed seats keyed by id, best first. Distances are measured from `near_seat_id`; an empty id ignores distance."""
        key = space.id, near_seat_id
        cached = self._orders.get(key)
        if cached is None or cached[0] != space.revision:
            self._orders.pop(key, None)
            cached = self._orders[key] = space.revision, _sorted(state, space, near_seat_id)
            seats = sum(len(order) + 1 for _, order in self._orders.values())
            while seats > MAX_REMEMBERED_SEATS:
                seats -= len(self._orders.pop(next(iter(self._orders)))[1]) + 1
        return cached[1]


def _sorted(state: State, space: Space, near_seat_id: str) -> dict[str, RankedSeat]:
    order = {seat.id: place for place, seat in enumerate(space.seats)}
    ranked = []
    for place, seat in enumerate(space.seats):
        distance = _distance(state, space.id, seat.id, near_seat_id, order) if near_seat_id in order else FAR
        details = state.spaces.details_of(space.id, seat.id)
        extras = 0
        if details is not None:
            extras = len(details.attributes) + sum(attribute.value is True for attribute in details.values)
        ranked.append(RankedSeat(distance, extras, place, seat))
    return {ranked_seat.seat.id: ranked_seat for ranked_seat in sorted(ranked)}


def _distance(state: State, space_id: str, seat_id: str, other_id: str, order: dict[str, int]) -> Distance:
    """Return the distance between two seats. Use floor plan coordinates if both are on the same floor; otherwise use their
    zones and positions in the seat list.
    """
    seat, other = state.spaces.details_of(space_id, seat_id), state.spaces.details_of(space_id, other_id)
    if seat is not None and other is not None and seat.floor == other.floor:
        if seat.x is not None and seat.y is not None and other.x is not None and other.y is not None:
            return 0, (seat.x - other.x) ** 2 + (seat.y - other.y) ** 2
        if seat.zone and seat.zone == other.zone:
            return 1, abs(order[seat_id] - order[other_id])
    return 2, abs(order[seat_id] - order[other_id])
