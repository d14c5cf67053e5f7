"""Fixed desks: records, commands and events. Dates are local to the space, as ordinals (`date.toordinal`)."""

from typing import Literal

from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import ChangeConsent, Offsets, Outage

NO_END = 3_652_059  # The date ordinal of 9999-12-31.
EVERY_WEEKDAY = 0b111_1111  # A weekday mask; bit 0 is Monday.

# Inclusive (first, last) date ranges, sorted, neither overlapping nor adjacent.
DayRanges = tuple[tuple[int, int], ...]
AssignmentChange = Literal["created", "shortened", "ended", "released", "reclaimed"]


class Assignment(Record, frozen=True, tag="assignment"):
    """A fixed desk: a seat reserved for one person on some weekdays from `first_day` to `last_day`, except on the `released` dates.

    The assignment holds no time before its creation (`since_cell`) or after it was ended (`until_cell`), so creating or ending
    it never changes the past.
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
    """The UTC offsets that convert the local dates of a space's assignments to instants."""

    space_id: str
    offsets: Offsets


class NewAssignment(Record, frozen=True):
    """A fixed-desk assignment as submitted by staff. Only an imported assignment has `released` dates."""

    id: str
    space_id: str
    seat_id: str
    user_id: str
    first_day: int
    last_day: int
    weekdays: int
    released: DayRanges = ()


class AssignSeat(Record, frozen=True, tag=320):
    """Assign a fixed desk to a person, as staff. `offsets` are the UTC offsets of the space's time zone at its revision `base_revision`."""

    new: NewAssignment
    base_revision: str
    offsets: Offsets
    consent: ChangeConsent


class EndAssignment(Record, frozen=True, tag=321):
    """End a fixed-desk assignment, as staff: immediately, or after `last_day` if that is set."""

    space_id: str
    assignment_id: str
    last_day: int = 0


class ReleaseDays(Record, frozen=True, tag=322):
    """Release a fixed desk from `first_day` to `last_day`, so that other users can book it."""

    space_id: str
    assignment_id: str
    first_day: int
    last_day: int


class ReclaimDays(Record, frozen=True, tag=323):
    """Reclaim the released dates of a fixed desk from `first_day` to `last_day`. Refused if any of those dates is booked."""

    space_id: str
    assignment_id: str
    first_day: int
    last_day: int


class ImportAssignments(Record, frozen=True, tag=324):
    """Create all of these assignments, or none. `zones` holds the UTC offsets of their spaces at the revisions `base_revisions`."""

    items: tuple[NewAssignment, ...]
    zones: tuple[AssignmentZone, ...]
    base_revisions: tuple[str, ...]


class AssignmentChanged(Record, frozen=True, tag="assignment-changed"):
    """A fixed desk was `created`, `shortened` or `ended`, or some of its days were `released` or `reclaimed`. Each case has its
    own event type.

    In the stored record, `days` holds the released or reclaimed days, and `assignment` omits its released dates.
    """

    what: AssignmentChange
    assignment: Assignment
    by_user_id: str
    at_ms: int
    days: DayRanges = ()


class AssignmentAffected(Record, frozen=True, tag="assignment-affected"):
    """A closure, shorter hours or an outage takes time from a fixed desk, which stays assigned. A holder gets
    one event for a change.

    In the stored record, `days` holds the first and the last date that lose time, and `assignment` omits its
    released dates.
    """

    assignment: Assignment
    days: tuple[int, int]
    outage: Outage | None
    reason: str
    at_ms: int


AssignmentCommand = AssignSeat | EndAssignment | ReleaseDays | ReclaimDays | ImportAssignments
AssignmentEvent = AssignmentChanged | AssignmentAffected
