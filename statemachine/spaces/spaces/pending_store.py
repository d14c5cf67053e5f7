"""Storage for changes of spaces whose affected bookings are still being kept or cancelled. It contains no business rules."""

from deskraft.statemachine.spaces.spaces.model import PendingChange
from deskraft.statemachine.store.timers import CHANGE_DUE, Timers


class PendingChangeStore:
    """The pending changes of spaces, keyed by revision. Each has a timer that is due immediately."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.by_revision: dict[str, PendingChange] = {}

    def running(self) -> list[PendingChange]:
        """Return the pending changes, oldest first, except those whose timer an operator has skipped."""
        suspended = self._timers.suspended
        return [
            change for change in self.by_revision.values() if CHANGE_DUE + change.revision not in suspended
        ]

    def put(self, change: PendingChange) -> None:
        """Add a pending change or update its progress, and set its timer."""
        self.by_revision[change.revision] = change
        self._timers.set(CHANGE_DUE + change.revision, change.due_ms)

    def drop(self, revision: str) -> None:
        """Delete a finished change, and cancel its timer."""
        del self.by_revision[revision]
        self._timers.cancel(CHANGE_DUE + revision)
