"""Timer deadlines and their subjects. `statemachine/upkeep.py` fires them."""

from __future__ import annotations

from heapq import heapify, heappop, heappush

# A timer's subject is one of these prefixes and an id. Each prefix has a `@timer_handler`.
PREFIX_LENGTH = 2
WAITER_DUE = "w:"
BOOKING_DUE = "b:"
REMINDER_DUE = "r:"
POSTPONED_DUE = "p:"
GUEST_DUE = "g:"
MEETING_DUE = "m:"
INVITATION_DUE = "v:"  # sorts after MEETING_DUE, so that it fires after those that are due at the same time
SECURITY_DUE = "s:"
LAPSE_DUE = "u:"
REQUEST_DUE = "q:"
BURST_DUE = "n:"
RECHECK_DUE = "k:"
CHANGE_DUE = "c:"
LOT_DUE = "x:"
REFUND_DUE = "y:"
# Stale heap entries allowed beyond twice the number of live ones.
STALE_DUES_KEPT = 1_000


class Timers:
    """One moment for each subject. All of it is derived: who sets a timer has a row that says so."""

    def __init__(self) -> None:
        self.due_ms: dict[str, int] = {}  # by subject
        self._heap: list[tuple[int, str]] = []  # the same, plus stale entries of cancelled or reset timers
        # subjects that never come due (`statemachine.steps`); not derived
        self.suspended: dict[str, None] = {}

    def set(self, subject: str, at_ms: int) -> None:
        """From now on it is due at this moment, and at no other."""
        if self.due_ms.get(subject) == at_ms or subject in self.suspended:
            return
        self.due_ms[subject] = at_ms
        heappush(self._heap, (at_ms, subject))
        self._compact()

    def _compact(self) -> None:
        if len(self._heap) > 2 * len(self.due_ms) + STALE_DUES_KEPT:
            self._heap = [(due_ms, each) for each, due_ms in self.due_ms.items()]
            heapify(self._heap)

    def cancel(self, subject: str) -> None:
        """Cancel the subject's timer."""
        if self.due_ms.pop(subject, None) is not None:
            self._compact()

    def suspend(self, subject: str) -> None:
        """Cancel the subject's timer, and ignore `set` for it from now on."""
        self.suspended[subject] = None
        self.cancel(subject)

    def resume(self, subject: str) -> None:
        """Let a suspended subject have a timer again."""
        del self.suspended[subject]

    def first(self) -> tuple[int, str] | None:
        """The earliest deadline and its subject. Pops stale heap entries on the way."""
        heap = self._heap
        while heap:
            at_ms, subject = heap[0]
            if self.due_ms.get(subject) == at_ms:
                return heap[0]
            heappop(heap)
        return None
