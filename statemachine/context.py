"""The log entry that is being applied: it names every change, gathers the events and makes the refusals.

A change is named by `index.position` (a revision): the index of the entry in the log and the place of the change among the
events of that entry. Nothing else may make up such a name.

The context also counts the entry's work, in units of roughly a microsecond. Rules charge by what the replicated state holds, never by
what a cache saved them, so every member counts the same.
"""

from __future__ import annotations

from sys import maxsize
from typing import NamedTuple

from deskraft.statemachine.booking.bookings.model import Alternative
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.spaces.imports.model import Imported
from deskraft.statemachine.spaces.spaces.model import Affected, Limit, ZoneRules

EVENT_WORK = 25  # a change of the tables with its event


class Verdict(NamedTuple):
    """What holds for a waitlist entry at every seat: whether its request is valid, the zones that are closed to its user, and the limit
    that a booking would exceed.
    """

    valid: bool
    closed_zones: dict[str, ZoneRules]
    violation: Limit | None


class Upcoming(NamedTuple):
    """When a user's upcoming bookings of one space and kind end, in order, as of `BookingStore.edits` and so many bookings of theirs."""

    edits: int
    bookings: int
    end_cells: list[int]


class ApplyContext:
    """The log entry being applied: where changes get their names, and where events gather."""

    __slots__ = (
        "_work_limit",
        "deferred_users",
        "events",
        "expiring",
        "index",
        "may_start",
        "now_ms",
        "refunded_groups",
        "upcoming",
        "verdicts",
        "work",
    )

    def __init__(self, index: int, now_ms: int) -> None:
        self.index = index
        self.now_ms = now_ms
        self.events: list[tuple[int, Event]] = []
        self.work = 0
        self._work_limit = maxsize
        self.expiring = False  # version 3: no rule may run, as expired sessions or tokens are left
        self.may_start = True  # whether the budget admits the current command
        # By user and waitlist entry. Cleared before each command; a rule that changes a user's bookings or limits removes theirs.
        self.verdicts: dict[str, dict[str, Verdict]] = {}
        # By user, space and whether of rooms. Cleared before each command, whose items then share one scan of the user's bookings.
        self.upcoming: dict[tuple[str, str, bool], Upcoming] = {}
        self.refunded_groups: dict[str, None] = {}  # got passes back; their waiting members are served next
        self.deferred_users: set[str] = set()  # all of whose waitlist entries were deferred since `allow`

    def allow(self, work: int) -> None:
        """From now on the budget is exhausted after this much more work."""
        self._work_limit = self.work + work
        self.deferred_users.clear()

    @property
    def exhausted(self) -> bool:
        """Whether work that can wait has to (`budget.py`)."""
        return self.work >= self._work_limit

    @property
    def revision(self) -> str:
        """The name of the next change."""
        return f"{self.index}.{len(self.events)}"

    def record(self, event: Event) -> int:
        """Note a change that was made; its position."""
        position = len(self.events)
        self.events.append((position, event))
        self.work += EVENT_WORK
        return position

    def refuse(
        self,
        code: Code,
        alternatives: tuple[Alternative, ...] = (),
        details: Limit | Affected | Imported | None = None,
    ) -> Outcome:
        """A refusal, decided at this place in the log; `details` is what it rests on."""
        return Outcome(code, self.index, len(self.events), details, alternatives)
