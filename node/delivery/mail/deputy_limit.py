"""Limits the emails that a deputy can cause to a booking's owner, so that booking and cancelling in a loop cannot flood a mailbox.

Emails over the limit become dead letters, which an administrator can see. The counts are not replicated: a new leader starts from zero.
"""

from collections import Counter

from deskraft.node.delivery.transports import Delivery
from deskraft.statemachine.booking.policies import is_staff

# The limit of emails that one deputy can cause to one user in a UTC day; further emails become dead letters.
MAX_DEPUTY_MAILS_PER_USER = 200
OVER_DEPUTY_LIMIT = "not sent: a deputy caused too many emails to this user today; replay it tomorrow"
_DAY_MS = 24 * 3600 * 1000


class DeputyMails:
    """Counts today's emails per deputy and booking owner."""

    def __init__(self) -> None:
        self._day = 0
        self._sent: Counter[tuple[str, str]] = Counter()

    def is_spent(self, delivery: Delivery) -> bool:
        """Return whether this email would exceed the deputy's daily limit."""
        if (day := delivery.now_ms // _DAY_MS) != self._day:
            self._day = day
            self._sent.clear()
        return (pair := _pair(delivery)) is not None and self._sent[pair] >= MAX_DEPUTY_MAILS_PER_USER

    def count(self, delivery: Delivery) -> None:
        """Count a sent email against the deputy's daily limit."""
        if (pair := _pair(delivery)) is not None:
            self._sent[pair] += 1


def _pair(delivery: Delivery) -> tuple[str, str] | None:
    """Return (actor id, owner id) if the actor is neither the booking's owner nor staff, else None.

    The current list of deputies is not checked, because the owner may have removed the deputy since the event.
    """
    state, booking = delivery.state, getattr(delivery.event, "booking", None)
    actor_id: str = getattr(delivery.event, "by_user_id", "")
    if booking is None or actor_id == booking.user_id or actor_id not in state.accounts.users:
        return None
    return None if is_staff(state, actor_id, booking.space_id) else (actor_id, booking.user_id)
