"""Fixed desks: records, commands and events. Dates are local to the space, as ordinals (`date.toordinal`)."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, Offsets

NO_END = 3_652_059  # the ordinal of 9999-12-31
EVERY_WEEKDAY = 0b111_1111  # bit 0 is Monday

DayRanges = tuple[tuple[int, int], ...]  # first and last date; in order, neither overlapping nor adjacent
AssignmentChange = Literal["created", "shortened", "ended", "released", "reclaimed"]


class Assignment(Record, frozen=True, tag="assignment"):
    """A seat is one person's on some weekdays from `first_day` to `last_day`, except on the `released` dates.

    It holds no time before it was made (`since_cell`) or after it was ended (`until_cell`), so neither changes the past.
    """

    id: str
    space_id: str
    seat_id: str
    user_id: str
    first_day: int
    last_day: int
    weekdays: int
    since_cell: int
    revision: str
    until_cell: int = MAX_CELL
    released: DayRanges = ()


class AssignmentZone(Record, frozen=True):
    """The UTC offsets by which the dates of a space's assignments are read."""

    space_id: str
    offsets: Offsets


class NewAssignment(Record, frozen=True):
    """An assignment as staff describes it. Only an imported one has `released` dates."""

    id: str
    space_id: str
    seat_id: str
    user_id: str
    first_day: int
    last_day: int
    weekdays: int
    released: DayRanges = ()


class AssignSeat(Record, frozen=True, tag=320):
    """Give a person a fixed desk, as staff. `offsets` are those of the space's time zone at its revision `base_revision`."""

    new: NewAssignment
    base_revision: str
    offsets: Offsets
    consent: ChangeConsent


class EndAssignment(Record, frozen=True, tag=321):
    """End a fixed desk, as staff: now, or with `last_day` after that date."""

    space_id: str
    assignment_id: str
    last_day: int = 0


class ReleaseDays(Record, frozen=True, tag=322):
    """Give away the dates from `first_day` to `last_day` of a fixed desk."""

    space_id: str
    assignment_id: str
    first_day: int
    last_day: int


class ReclaimDays(Record, frozen=True, tag=323):
    """Take back the dates from `first_day` to `last_day` that were given away: all of them, or none if one is booked."""

    space_id: str
    assignment_id: str
    first_day: int
    last_day: int


class ImportAssignments(Record, frozen=True, tag=324):
    """Make all of these assignments, or none. `zones` are those of their spaces, at the revisions `base_revisions`."""

    items: tuple[NewAssignment, ...]
    zones: tuple[AssignmentZone, ...]
    base_revisions: tuple[str, ...]


class AssignmentChanged(Record, frozen=True, tag="assignment-changed"):
    """A fixed desk was `created`, `shortened` or `ended`, or some of its days were `released` or `reclaimed`. Each has its own type.

    In the record, `days` are those days, and `assignment` has no released dates.
    """

    what: AssignmentChange
    assignment: Assignment
    by_user_id: str
    at_ms: int
    days: DayRanges = ()


AssignmentCommand = AssignSeat | EndAssignment | ReleaseDays | ReclaimDays | ImportAssignments
AssignmentEvent = AssignmentChanged
