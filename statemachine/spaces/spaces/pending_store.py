"""Changes of spaces whose affected bookings are still being kept or cancelled. No rules here."""

from __future__ import annotations

from deskraft.statemachine.spaces.spaces.model import PendingChange
from deskraft.statemachine.store.timers import CHANGE_DUE, Timers


class PendingChangeStore:
    """Each has a timer, which is due at once."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.by_revision: dict[str, PendingChange] = {}

    def running(self) -> list[PendingChange]:
        """The changes that will be finished, oldest first: all but those whose timer an operator has skipped."""
        suspended = self._timers.suspended
        return [
            change for change in self.by_revision.values() if CHANGE_DUE + change.revision not in suspended
        ]

    def put(self, change: PendingChange) -> None:
        """Add one, or note how far it has come."""
        self.by_revision[change.revision] = change
        self._timers.set(CHANGE_DUE + change.revision, change.due_ms)

    def drop(self, revision: str) -> None:
        """It is finished."""
        del self.by_revision[revision]
        self._timers.cancel(CHANGE_DUE + revision)
