"""The end of a membership: records, commands and events. Dates are ordinals."""

from __future__ import annotations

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
    - `replaced_day`: the later last day that an administrator had set before a list ended the membership.
    """

    user_id: str
    last_day: int
    by_list: bool
    stage: Stage
    due_ms: int
    paused_ms: int = 0
    unchecked: int = 0
    replaced_day: int = 0

    @property
    def has_ended(self) -> bool:
        """Whether the account is blocked because its membership has ended."""
        return self.stage != "coming"


class Leaving(Record, frozen=True):
    """What a staff list says of a membership: that it `has_ended`, that it ends on `last_day`, or neither."""

    has_ended: bool = False
    last_day: int = 0


class SetLastDay(Record, frozen=True, tag=730):
    """Set the last day of a user's membership, or clear it with 0."""

    user_id: str
    last_day: int


class LastDaySet(Record, frozen=True, tag="last-day-set"):
    """The last day of a user's membership was set, moved or cleared."""

    user_id: str
    last_day: int
    by_user_id: str
    at_ms: int


class LeaversBlocked(Record, frozen=True, tag="leavers-blocked"):
    """Memberships have ended. Emitted for each administrator; `waiting` leavers' desks have yet to be
    freed.
    """

    user_id: str
    waiting: int
    at_ms: int


DepartureCommand = SetLastDay
DepartureEvent = LastDaySet | LeaversBlocked
