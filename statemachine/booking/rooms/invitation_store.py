"""Storage for meeting emails that are waiting to be sent. It contains no business rules."""

from itertools import islice

from deskraft.statemachine.booking.rooms.model import PendingInvitation
from deskraft.statemachine.store.timers import INVITATION_DUE, Timers


class InvitationStore:
    """Pending meeting emails, each with a timer. There is at most one per attendee, including attendees removed after being emailed."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.pending: dict[str, PendingInvitation] = {}

    def put(self, pending: PendingInvitation) -> None:
        """Add or replace a pending invitation, and set its timer."""
        self.pending[pending.key] = pending
        self._timers.set(INVITATION_DUE + pending.key, pending.due_ms)

    def newest(self, count: int) -> list[PendingInvitation]:
        """Return the invitations that were added last."""
        return list(islice(reversed(self.pending.values()), count))

    def drop(self, key: str) -> None:
        """Delete a pending invitation, if it exists, and cancel its timer."""
        self.pending.pop(key, None)
        self._timers.cancel(INVITATION_DUE + key)
