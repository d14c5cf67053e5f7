"""Timer deadlines and their subjects. `statemachine/upkeep.py` fires them."""

from heapq import heapify, heappop, heappush

# A timer's subject is one of these prefixes and an id. Each prefix has a `@timer_handler`.
PREFIX_LENGTH = 2
WAITER_DUE = "w:"
BOOKING_DUE = "b:"
REMINDER_DUE = "r:"
POSTPONED_DUE = "p:"
GUEST_DUE = "g:"
MEETING_DUE = "m:"
# Sorts after MEETING_DUE, so that invitation timers fire after meeting timers that are due at the same time.
INVITATION_DUE = "v:"
SERIES_DUE = "e:"
SECURITY_DUE = "s:"
LAPSE_DUE = "u:"
REQUEST_DUE = "q:"
BURST_DUE = "n:"
RECHECK_DUE = "k:"
CHANGE_DUE = "c:"
LOT_DUE = "x:"
REFUND_DUE = "y:"
REVIEW_DUE = "f:"
PRICE_DUE = "t:"
ROUND_DUE = "o:"
LOCKOUT_DUE = "j:"
DEPARTURE_DUE = "l:"
MAKERS_DUE = "d:"
SHIFT_DUE = "z:"
ADDRESS_REVIEW_DUE = "a:"
PREFIXES = frozendict({name: prefix for name, prefix in globals().items() if name.endswith("_DUE")})
# Stale heap entries allowed beyond twice the number of live timers.
STALE_DUES_KEPT = 1_000


class Timers:
    """Timers, with one deadline per subject. Deadlines are derived data: each is rebuilt from a row of another table on restore."""

    def __init__(self) -> None:
        self.due_ms: dict[str, int] = {}  # Maps a timer's subject to its deadline.
        # Heap of (deadline, subject), including stale entries of cancelled or rescheduled timers.
        self._heap: list[tuple[int, str]] = []
        # Subjects whose timers never fire (`statemachine.steps`). Unlike the deadlines, this table is stored in snapshots.
        self.suspended: dict[str, None] = {}

    def set(self, subject: str, at_ms: int) -> None:
        """Set the subject's timer to `at_ms`, replacing any previous deadline. Ignored for a suspended subject."""
        if self.due_ms.get(subject) == at_ms or subject in self.suspended:
            return
        self.due_ms[subject] = at_ms
        heappush(self._heap, (at_ms, subject))
        self._compact()

    def _compact(self) -> None:
        if len(self._heap) > 2 * len(self.due_ms) + STALE_DUES_KEPT:
            self._heap = [(due_ms, subject) for subject, due_ms in self.due_ms.items()]
            heapify(self._heap)

    def cancel(self, subject: str) -> None:
        """Cancel the subject's timer."""
        if self.due_ms.pop(subject, None) is not None:
            self._compact()

    def suspend(self, subject: str) -> None:
        """Cancel the subject's timer, and ignore further `set` calls for the subject."""
        self.suspended[subject] = None
        self.cancel(subject)

    def resume(self, subject: str) -> None:
        """End a subject's suspension, so that its timer can be set again."""
        del self.suspended[subject]

    def first(self) -> tuple[int, str] | None:
        """Return the earliest deadline and its subject, or None. Stale entries at the top of the heap are removed."""
        heap = self._heap
        while heap:
            at_ms, subject = heap[0]
            if self.due_ms.get(subject) == at_ms:
                return heap[0]
            heappop(heap)
        return None
