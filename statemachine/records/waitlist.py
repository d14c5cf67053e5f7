"""The record of a waitlist entry."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.commands import BookSeat
from deskraft.statemachine.records import CELL_MS, Record
from deskraft.statemachine.records.seat_fields import Condition
from deskraft.statemachine.records.spaces import Attribute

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
    `same_slots_since`; `windows` are the present ones, as in `ReviseSpace`.
    """

    space_id: str
    same_slots_since: str
    windows: tuple[tuple[int, int], ...]


def rivals(one: WaitlistEntry, other: WaitlistEntry) -> bool:
    """Whether the two could compete for one free place, judged without the seats: their attributes may differ."""
    seats = (one.want.seat_id, other.want.seat_id)
    return (
        one.want.space_id == other.want.space_id
        and one.want.start_cell < other.end_cell
        and other.want.start_cell < one.end_cell
        and ("" in seats or seats[0] == seats[1])
    )
