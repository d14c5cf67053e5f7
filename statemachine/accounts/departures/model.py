"""The end of a membership: records, commands and events. Dates are ordinals."""

from typing import Literal

from deskraft.statemachine.record import Record

# - `coming`: the last day is set, and has caused no block.
# - `desks-held`: the account is blocked, and keeps its desks for DESKS_HELD_MS.
# - `freeing-desks`: those days are over, and some desks are left for a later log entry.
# - `desks-freed`: no desk booking or fixed desk is left after the last day.
Stage = Literal["coming", "desks-held", "freeing-desks", "desks-freed"]


class Departure(Record, frozen=True):
    """The last day of a user's membership, and the progress of its consequences.

    - `by_list`: a staff list set the date, so a later list may move or clear it.
    - `due_ms`: when the stage ends; 0 if no timer runs.
    - `paused_ms`: what is left of DESKS_HELD_MS while a row about the user waits for an answer.
    - `unchecked`: how many of the user's bookings, counted from the oldest, the freeing has yet to examine.
    - `replaced_day`: the last day that an administrator had set before a list ended the membership.
    - `listed_day`: the last day that a list had set before a list ended the membership.
    - `is_missing`: the membership ended only because a list omitted the user.
    - `staff_of`: the staff roles that the block after an administrator's date has suspended.
    """

    user_id: str
    last_day: int
    by_list: bool
    stage: Stage
    due_ms: int
    paused_ms: int = 0
    unchecked: int = 0
    replaced_day: int = 0
    listed_day: int = 0
    is_missing: bool = False
    staff_of: tuple[str, ...] = ()

    @property
    def has_ended(self) -> bool:
        """Whether the account is blocked because its membership has ended."""
        return self.stage != "coming"

    @property
    def told_day(self) -> int:
        """The last day that the member may know, or 0. A list can know of a dismissal before the member."""
        return self.replaced_day if self.by_list else self.last_day


class Lockout(Record, frozen=True):
    """The block of a leaver who has returned, while its desk bookings are being refunded.

    `unchecked` is how many of the user's bookings, from the oldest, are yet to be examined at `due_ms`.
    """

    user_id: str
    since_cell: int
    until_cell: int
    due_ms: int
    unchecked: int


class Leaving(Record, frozen=True):
    """What a staff list says of a membership: that it `has_ended`, that it ends on `last_day`, or neither.

    `is_missing` means that the list ends the membership by omitting the person.
    """

    has_ended: bool = False
    last_day: int = 0
    is_missing: bool = False


class SetLastDay(Record, frozen=True, tag=730):
    """Set the last day of a user's membership, or clear it with 0."""

    user_id: str
    last_day: int


class LastDaySet(Record, frozen=True, tag="last-day-set"):
    """The last day of a user's membership was set, moved or cleared.

    The user sees the event only if it `is_told`, which means that it is about an administrator's date.
    """

    user_id: str
    last_day: int
    by_user_id: str
    at_ms: int
    is_told: bool = False


class LeaversBlocked(Record, frozen=True, tag="leavers-blocked"):
    """Memberships have ended. Emitted for each administrator; `waiting` leavers' desks have yet to be
    freed.
    """

    user_id: str
    waiting: int
    at_ms: int


DepartureCommand = SetLastDay
DepartureEvent = LastDaySet | LeaversBlocked
