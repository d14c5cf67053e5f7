"""Offers changed seats to the waitlist, seat by seat, and each seat in queue order.

Trying every entry at every seat would take seats times entries steps. Instead, each entry is in a heap, keyed by the next seat
at which it could succeed. This is correct for two reasons. Nothing is freed during the run, so a taken seat stays taken. And an
entry that was refused a seat would be refused the other seats of that zone, until its user gets a booking.
"""

from collections.abc import Sequence
from heapq import heappop, heappush

from deskraft.statemachine import gates
from deskraft.statemachine.booking.waitlist import rechecks
from deskraft.statemachine.booking.waitlist.model import WaitlistEntry
from deskraft.statemachine.booking.waitlist.promotion import ATTEMPT_WORK, give_seat, with_seat
from deskraft.statemachine.booking.waitlist.requeue import was_declined
from deskraft.statemachine.spaces.spaces.model import SeatDetails
from deskraft.statemachine.spaces.spaces.seat_index import SeatIndex
from deskraft.statemachine.store.occupancy import cells_between
from deskraft.statemachine.store.tables import ApplyContext, Tables

# A seat of the space, and the half-open cell ranges in which a change of that seat has made it newly available.
Freed = tuple[SeatDetails, Sequence[tuple[int, int]]]


class SeatOffers:
    """One round of waitlist offers in a space. A seat is identified by its index in `seats`, and a set of seats is a bitmap."""

    def __init__(self, tables: Tables, context: ApplyContext, space_id: str, seats: Sequence[Freed]) -> None:
        if tables.version >= gates.FREE_SEATS_FIRST:  # Offer the seats that cost no pass first.
            paid = {zone.zone for zone in tables.spaces.rules[space_id].zones if zone.passes_required}
            seats = sorted(seats, key=lambda seat: seat[0].zone in paid)
        self._tables, self._context, self._space_id, self._seats = tables, context, space_id, seats
        self._index = SeatIndex(details for details, _ in seats)
        self._numbers = {details.seat_id: number for number, (details, _) in enumerate(seats)}
        zones_with_rules = {zone.zone for zone in tables.spaces.rules[space_id].zones}
        self._zones = [details.zone if details.zone in zones_with_rules else "" for details, _ in seats]
        self._by_zone: dict[str, int] = {}
        for number, zone in enumerate(self._zones):
            self._by_zone[zone] = self._by_zone.get(zone, 0) | 1 << number
        self._unavailable: dict[tuple[int, int], int] = {}  # Bitmaps of unavailable seats, by cell range.
        self._heap: list[tuple[int, tuple[int, int], str]] = []
        # Bitmaps of untried seats, by entry id. An entry's heap key is its lowest untried seat.
        self._untried: dict[str, int] = {}

    def run(self, line: Sequence[WaitlistEntry]) -> None:
        """Offer the seats to these entries. If the work budget runs out, defer the space's waitlist to later log entries."""
        for entry in line:
            if self._is_out_of_budget():
                return
            self._enqueue(entry, self._wanted(entry))
        while self._heap and not self._is_out_of_budget():
            number, _, waiter_id = heappop(self._heap)
            untried = self._untried[waiter_id]
            waiter = self._tables.waitlist.by_id.get(waiter_id)
            if untried & -untried == 1 << number and waiter is not None and waiter.status == "waiting":
                self._try(waiter, number, untried)

    def _is_out_of_budget(self) -> bool:
        if self._context.exhausted:
            rechecks.defer_space(self._tables, self._context, self._space_id)
        return self._context.exhausted

    def _try(self, waiter: WaitlistEntry, number: int, untried: int) -> None:
        self._context.work += ATTEMPT_WORK
        if not self._is_available(waiter, number):
            self._enqueue(waiter, untried)
        elif rechecks.defer_if_needed(self._tables, self._context, waiter):
            self._untried[waiter.id] = 0
        elif give_seat(self._tables, self._context, waiter, (self._seats[number][0].seat_id,)):
            for other_id in self._tables.waitlist.by_user[waiter.user_id]:
                other = self._tables.waitlist.by_id[other_id]
                if other.status == "waiting" and other_id in self._untried:
                    first = number if other.place_in_line > waiter.place_in_line else number + 1
                    self._enqueue(other, self._wanted(other) >> first << first)
        elif waiter.declined_seats and was_declined(
            self._tables, waiter, with_seat(waiter.want, self._seats[number][0].seat_id)
        ):
            self._enqueue(waiter, untried & ~(1 << number))
        else:
            self._enqueue(waiter, untried & ~self._by_zone[self._zones[number]])

    def _wanted(self, waiter: WaitlistEntry) -> int:
        if not waiter.want.seat_id:
            self._context.work += len(self._seats) * len(waiter.conditions) // 8
            return self._index.matching(waiter.attributes, waiter.conditions)
        number = self._numbers.get(waiter.want.seat_id)
        return 0 if number is None else 1 << number

    def _enqueue(self, waiter: WaitlistEntry, seats: int) -> None:
        """Push a waitlist entry onto the heap, keyed by the first available seat in the bitmap `seats`."""
        seats &= ~self._unavailable.get((waiter.want.start_cell, waiter.end_cell), 0)
        while seats:
            number = (seats & -seats).bit_length() - 1
            if self._is_available(waiter, number):
                heappush(self._heap, (number, waiter.place_in_line, waiter.id))
                break
            seats &= seats - 1
        self._untried[waiter.id] = seats

    def _is_available(self, waiter: WaitlistEntry, number: int) -> bool:
        """Return whether the seat is free for the entry's time, and the change made part of that time newly available."""
        self._context.work += 2
        time = start_cell, end_cell = waiter.want.start_cell, waiter.end_cell
        details, gained = self._seats[number]
        occupancy = self._tables.occupancy
        days = occupancy.seat(self._space_id, details.seat_id)
        assert days is not None, "the seat is listed"
        if (
            not cells_between(days, start_cell, end_cell)
            and any(start < end_cell and start_cell < end for start, end in gained)
            and not occupancy.is_blocked(self._space_id, details.seat_id, start_cell, end_cell)
        ):
            return True
        self._unavailable[time] = self._unavailable.get(time, 0) | 1 << number
        return False
