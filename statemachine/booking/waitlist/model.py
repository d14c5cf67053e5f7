"""The record of a waitlist entry."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.record import CELL_MS, Record
from deskraft.statemachine.spaces.spaces.model import Attribute
from deskraft.statemachine.spaces.spaces.seat_fields import Condition

WaiterStatus = Literal["waiting", "promoted"]


class WaitlistEntry(Record, frozen=True, tag="waiter"):
    """A user waiting for a taken seat. `want.seat_id` may be empty: any seat of the space that has all `attributes` and meets all
    `conditions`; `want.booking_id` is the id that the booking gets. `index` and `position` identify the change that created the entry,
    and set the queue order.
    """

    id: str
    user_id: str
    want: BookSeat
    status: WaiterStatus
    created_at_ms: int
    index: int
    position: int
    revision: str
    attributes: tuple[Attribute, ...] = ()
    conditions: tuple[Condition, ...] = ()
    slots_digest: bytes = b""  # of an entry for any seat that was promoted to a request (`requeue.py`)
    declined_seats: tuple[str, ...] = ()

    @property
    def end_cell(self) -> int:
        """The cell at which the wanted time ends."""
        return self.want.start_cell + self.want.slots * self.want.grid.slot_cells

    @property
    def begins_ms(self) -> int:
        """When the wanted time begins, and waiting ends."""
        return self.want.start_cell * CELL_MS

    @property
    def place_in_line(self) -> tuple[int, int]:
        """The order in which competing entries are served."""
        return self.index, self.position


class Postponed(Record, frozen=True):
    """Somebody who waits could not be given a free place, and time ends what forbade it: they are asked again at `due_ms`."""

    waiter_id: str
    due_ms: int


class Recheck(Record, frozen=True):
    """Those who wait in a space on a UTC day have yet to be tried, from `place` in the queue to `last`, inclusive. `due_ms` orders it
    among the timers.
    """

    space_id: str
    day: int
    place: tuple[int, int]
    last: tuple[int, int]
    due_ms: int


class PendingRefit(Record, frozen=True):
    """A space has changed, and its rechecks fit each waitlist entry to it when they reach it. The slots are the same since the revision
    `same_slots_since`; `windows` are the present ones, as in `ReviseSpace`; `offsets` those of the time zone, if that has changed.
    """

    space_id: str
    same_slots_since: str
    windows: tuple[tuple[int, int], ...]
    offsets: tuple[tuple[int, int], ...] = ()


class JoinWaitlist(Record, frozen=True, tag=35):
    """Wait for a place; when `want.seat_id` is empty, of any seat that has all `attributes` and meets all `conditions`. `want.booking_id`
    is for the booking that may come of it. `user_id`: for that person instead, as their deputy or as staff.
    """

    waiter_id: str
    want: BookSeat
    attributes: tuple[Attribute, ...] = ()
    conditions: tuple[Condition, ...] = ()
    user_id: str = ""


class LeaveWaitlist(Record, frozen=True, tag=36):
    """Wait no longer."""

    waiter_id: str


class WaitingBegun(Record, frozen=True, tag="waiting-begun"):
    """A user joined a waitlist."""

    waiter: WaitlistEntry
    at_ms: int


class WaiterPromoted(Record, frozen=True, tag="waiter-promoted"):
    """A waitlist entry got its seat. The booking has its own event, before this one."""

    waiter: WaitlistEntry
    booking: Booking
    at_ms: int


class WaitingEnded(Record, frozen=True, tag="waiting-ended"):
    """A waitlist entry ended. The type says why: its user `left`, it `expired` at its start, or they `booked` that place."""

    waiter: WaitlistEntry
    reason: Literal["left", "expired", "booked"]
    at_ms: int


def rivals(one: WaitlistEntry, other: WaitlistEntry) -> bool:
    """Whether the two could compete for one free place, checked without the seats: their attributes may differ."""
    seats = (one.want.seat_id, other.want.seat_id)
    return (
        one.want.space_id == other.want.space_id
        and one.want.start_cell < other.end_cell
        and other.want.start_cell < one.end_cell
        and ("" in seats or seats[0] == seats[1])
    )


WaitlistCommand = JoinWaitlist | LeaveWaitlist
WaitlistEvent = WaitingBegun | WaiterPromoted | WaitingEnded
