"""Limits the emails that a deputy causes to an owner, so that booking and cancelling in a loop floods no mailbox.

The rest become dead letters, which an administrator sees. The counts are not replicated: a new leader starts from zero.
"""

from __future__ import annotations

from collections import Counter

from deskraft.node.delivery.transports import Delivery
from deskraft.statemachine.booking.policies import is_staff

MAX_DEPUTY_MAILS_PER_USER = 200  # in a UTC day, from one deputy; further ones become dead letters
OVER_DEPUTY_LIMIT = "not sent: a deputy caused too many emails to this user today; replay it tomorrow"
_DAY_MS = 24 * 3600 * 1000


class DeputyMails:
    """Today's emails, by deputy and owner."""

    def __init__(self) -> None:
        self._day = 0
        self._sent: Counter[tuple[str, str]] = Counter()

    def is_spent(self, delivery: Delivery) -> bool:
        """Whether this email would exceed the limit."""
        if (day := delivery.now_ms // _DAY_MS) != self._day:
            self._day = day
            self._sent.clear()
        return (pair := _pair(delivery)) is not None and self._sent[pair] >= MAX_DEPUTY_MAILS_PER_USER

    def count(self, delivery: Delivery) -> None:
        """The email was sent."""
        if (pair := _pair(delivery)) is not None:
            self._sent[pair] += 1


def _pair(delivery: Delivery) -> tuple[str, str] | None:
    """The actor and the booking's owner, if the actor is neither the owner nor staff. The owner may have removed the deputy since."""
    state, booking = delivery.state, getattr(delivery.event, "booking", None)
    actor_id: str = getattr(delivery.event, "by_user_id", "")
    if booking is None or actor_id == booking.user_id or actor_id not in state.accounts.users:
        return None
    return None if is_staff(state, actor_id, booking.space_id) else (actor_id, booking.user_id)
