"""Tracks the spaces and seats that were never booked. Only these can be deleted, because no history, archived or not, refers to them."""

from bisect import bisect_left

from deskraft.statemachine.spaces.inventory.model import NeverBooked
from deskraft.statemachine.store.occupancy import Occupancy


class NeverBookedStore:
    """The never-booked seats of each space. Seats created before rules version 3 may have been booked, so they are not tracked."""

    def __init__(self, occupancy: Occupancy) -> None:
        self._occupancy = occupancy
        self.by_space: dict[str, NeverBooked] = {}

    def has_space(self, space_id: str) -> bool:
        """Return whether no seat of the space was ever booked."""
        return space_id in self.by_space and not self.by_space[space_id].seat_ids

    def seats_of(self, space_id: str) -> set[str]:
        """Return the ids of the space's seats that were never booked."""
        row = self.by_space.get(space_id)
        return set() if row is None else set(row.seat_ids or self._occupancy.seat_ids(space_id))

    def put(self, row: NeverBooked) -> None:
        """Add or replace the never-booked record of a space."""
        self.by_space[row.space_id] = row

    def add_seats(self, space_id: str, seat_ids: list[str]) -> None:
        """Record new seats as never booked."""
        if seat_ids and not self.has_space(space_id):
            self.put(NeverBooked(space_id, tuple(sorted(self.seats_of(space_id).union(seat_ids)))))

    def note_booking(self, space_id: str, seat_id: str) -> None:
        """Remove a seat from the never-booked set, because a booking now refers to it."""
        row = self.by_space.get(space_id)
        if row is not None:
            self._drop(space_id, row.seat_ids or tuple(sorted(self.seats_of(space_id))), seat_id)

    def drop_seat(self, space_id: str, seat_id: str) -> None:
        """Remove a deleted seat from the never-booked set."""
        self._drop(space_id, self.by_space[space_id].seat_ids, seat_id)

    def drop_space(self, space_id: str) -> None:
        """Delete the never-booked record of a space."""
        del self.by_space[space_id]

    def _drop(self, space_id: str, seat_ids: tuple[str, ...], seat_id: str) -> None:
        at = bisect_left(seat_ids, seat_id)
        if at < len(seat_ids) and seat_ids[at] == seat_id:
            if len(seat_ids) > 1:
                self.put(NeverBooked(space_id, seat_ids[:at] + seat_ids[at + 1 :]))
            else:
                self.drop_space(space_id)
