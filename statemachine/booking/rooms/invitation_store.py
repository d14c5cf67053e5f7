"""The emails about meetings that wait to be sent. No rules here."""

from __future__ import annotations

from deskraft.statemachine.booking.rooms.model import PendingInvitation
from deskraft.statemachine.store.timers import INVITATION_DUE, Timers


class InvitationStore:
    """Each row has a timer. There is one at most for each attendee of a list, and for each who was removed after getting an email."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.pending: dict[str, PendingInvitation] = {}

    def put(self, pending: PendingInvitation) -> None:
        """Add or replace a row."""
        self.pending[pending.key] = pending
        self._timers.set(INVITATION_DUE + pending.key, pending.due_ms)

    def drop(self, key: str) -> None:
        """Delete a row, if it exists."""
        self.pending.pop(key, None)
        self._timers.cancel(INVITATION_DUE + key)
