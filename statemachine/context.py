"""The context of the log entry being applied: it assigns revisions, collects events and builds refusals.

A change is identified by its revision, `index.position`: the entry's log index and the position of the change among that
entry's events. Only the context may create revisions.

The context also counts the entry's work, in units of roughly a microsecond. Charges depend only on the replicated state, never
on cache hits, so every member counts the same work.
"""

from sys import maxsize
from typing import NamedTuple

from deskraft.statemachine.booking.bookings.model import Alternative
from deskraft.statemachine.imports.model import Imported
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.spaces.spaces.model import Affected, Limit, ZoneRules

EVENT_WORK = 25  # Work units for one change of the tables, including its event.


class WaitlistChecks(NamedTuple):
    """The cached, seat-independent checks of a waitlist entry.

    Holds whether the request is valid, the zones that are closed to its user, and the limit that a booking would exceed.
    """

    valid: bool
    closed_zones: dict[str, ZoneRules]
    violation: Limit | None


class Upcoming(NamedTuple):
    """The cached, sorted end cells of a user's upcoming bookings of one space and kind.

    `edits` and `bookings` are the values of `BookingStore.edits` and of the user's booking count when the cache was filled.
    """

    edits: int
    bookings: int
    end_cells: list[int]


class ApplyContext:
    """The context of the log entry being applied: assigns revisions to changes, collects events and counts work."""

    __slots__ = (
        "_work_limit",
        "deferred_users",
        "events",
        "expiring",
        "held_entries",
        "index",
        "may_start",
        "now_ms",
        "refunded_groups",
        "upcoming",
        "waitlist_checks",
        "work",
    )

    def __init__(self, index: int, now_ms: int) -> None:
        self.index = index
        self.now_ms = now_ms
        self.events: list[tuple[int, Event]] = []
        self.work = 0
        self._work_limit = maxsize
        self.expiring = False  # Version 3 only: expired sessions or tokens remain, so no rule may run.
        self.may_start = True  # True if the work budget lets the current command start.
        # Cached checks, by user and waitlist entry. Cleared before each command.
        # A rule that changes a user's bookings or limits must remove that user's entries.
        self.waitlist_checks: dict[str, dict[str, WaitlistChecks]] = {}
        # Cache keyed by (user id, space id, is room). Cleared before each command, whose items then share one scan of the
        # user's bookings.
        self.upcoming: dict[tuple[str, str, bool], Upcoming] = {}
        # Groups that were refunded passes; their members' waitlist entries are retried next.
        self.refunded_groups: dict[str, None] = {}
        # Users whose waitlist entries were all deferred since the last call of `allow`.
        self.deferred_users: set[str] = set()
        # The ids of the waitlist entries that are skipped while a series moves.
        self.held_entries: tuple[str, ...] = ()

    def allow(self, work: int) -> None:
        """Start a new allowance: the budget is exhausted after `work` more units."""
        self._work_limit = self.work + work
        self.deferred_users.clear()

    @property
    def exhausted(self) -> bool:
        """Return whether the work allowance is spent, so that deferrable work must wait for a later entry (`budget.py`)."""
        return self.work >= self._work_limit

    @property
    def revision(self) -> str:
        """Return the revision, `index.position`, that the next event will get."""
        return f"{self.index}.{len(self.events)}"

    def record(self, event: Event) -> int:
        """Emit an event, charge its work, and return its position in the entry."""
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
        """Return a refusal outcome at the current log position. `details` holds the data that explains the refusal."""
        return Outcome(code, self.index, len(self.events), details, alternatives)
