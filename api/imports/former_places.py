"""Finds the bookings and fixed desks that were cancelled, moved or ended.

A row that names one of them is skipped, so that importing a file again undoes nothing. The same pass over the
bookings finds those of guests, for which the state has no index.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from operator import attrgetter

from msgspec.structs import replace

from deskraft.api.core.transport.pacing import paced
from deskraft.api.imports.reader.table import Row
from deskraft.node.replica import Replica
from deskraft.statemachine.booking.assignments.model import Assignment, NewAssignment
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State
from deskraft.wire.names import name_key

Place = tuple[str, str, int, int]  # A space id, a seat id, and the first and the end cell.

_BOOKINGS_A_TURN = 500


class StoredBookings:
    """Bookings by the seats and times that they no longer hold, and guests' live bookings by name."""

    def __init__(self) -> None:
        self._by_place: dict[Place, dict[str, Booking]] = {}
        self._ids_by_guest: dict[tuple[str, int], list[str]] = {}  # By the name's key and the UTC day.

    async def load(self, replica: Replica) -> None:
        """Read the state's bookings, and the archived ones whose date is still to come.

        The archive is read last, so a booking that is archived meanwhile is not missed. Raises
        UnavailableError, after which the call can be retried.
        """
        state = replica.state
        async for booking_ids in paced(state.bookings.ids.view().runs(_BOOKINGS_A_TURN), 1):
            for booking in filter(None, map(state.bookings.by_id.get, booking_ids)):
                self._add(state, booking)
        coming = dict.fromkeys(state.spaces.by_id, (replica.now_ms() // CELL_MS, MAX_CELL))
        async for bookings in replica.archive.beginning_in(state.archive.view(), coming):
            for booking in bookings:
                self._add(state, booking)

    def formerly_at(self, place: Place) -> Iterator[Booking]:
        """Yield a booking of each person who had this seat and time."""
        yield from self._by_place.get(place, {}).values()

    def ids_of_guest(self, name: str, day: int) -> Sequence[str]:
        """Return the ids of a guest's bookings that overlap a UTC day, and were live when they were read."""
        return self._ids_by_guest.get((name_key(name), day), ())

    def _add(self, state: State, booking: Booking) -> None:
        details = state.bookings.details_of(booking)
        guest = details.guest if details else ""
        for former in former_versions(state, booking):
            self._by_place.setdefault(_place_of(former), {})[guest or booking.user_id] = former
        if guest and booking.status in LIVE:
            for day in days_of(booking.start_cell, booking.end_cell):
                self._ids_by_guest.setdefault((name_key(guest), day), []).append(booking.id)


def former_versions(state: State, booking: Booking) -> list[Booking]:
    """Return the booking at each seat and time that it has had, and no longer holds."""
    steps = state.bookings.history_of(booking)
    if booking.status in LIVE and not steps:
        return []
    places = {(step.space_id, step.seat_id, step.start_cell, step.end_cell) for step in steps}
    if booking.status in LIVE:
        places.discard(_place_of(booking))
    else:
        places.add(_place_of(booking))
    return [
        replace(booking, space_id=space_id, seat_id=seat_id, start_cell=start_cell, end_cell=end_cell)
        for space_id, seat_id, start_cell, end_cell in places
    ]


class EndedDesks:
    """Tells the fixed desks that were ended or shortened from those that keep their first terms."""

    def __init__(self, state: State, now_ms: int) -> None:
        self._state = state
        self._now_ms = now_ms

    def has(self, row: Row, new: NewAssignment) -> bool:
        """Return whether the row names a fixed desk that was ended or shortened, even before it began."""
        terms = attrgetter("space_id", "seat_id", "first_day", "last_day", "weekdays")
        if terms(new) in map(terms, self._state.past.withdrawn_desks.of(new.user_id)):
            return True
        store = self._state.assignments
        of_seat = store.of_seat(new.space_id, new.seat_id)
        return any(
            (desk.user_id, desk.weekdays) == (new.user_id, new.weekdays)
            and (desk.first_day == new.first_day or not row.get("from"))
            and (desk.last_day < new.last_day or store.is_over(desk, self._now_ms))
            and self._may_be_cut_short(desk, of_seat)
            for desk in of_seat
        )

    def _may_be_cut_short(self, desk: Assignment, of_seat: Iterable[Assignment]) -> bool:
        """A shortened desk has no mark. Either a successor has shortened it, or the audit log has the act."""
        shortened_ids, complete_from_ms = self._audited
        return (
            desk.until_cell != MAX_CELL
            or desk.id in shortened_ids
            or desk.since_cell * CELL_MS <= complete_from_ms
            or any(
                other.user_id != desk.user_id and other.first_day == desk.last_day + 1 for other in of_seat
            )
        )

    @cached_property
    def _audited(self) -> tuple[set[str], int]:
        """The ids of the desks that staff have ended or shortened, and the time from which none is missing."""
        ids, complete_from_ms, number = set(), 0, 0
        for record in self._state.audit:
            if record.number != number + 1:
                complete_from_ms = record.at_ms
            if record.what == "desk-unassigned":
                ids.add(record.detail)
            number = record.number
        return ids, complete_from_ms


def _place_of(booking: Booking) -> Place:
    return booking.space_id, booking.seat_id, booking.start_cell, booking.end_cell
