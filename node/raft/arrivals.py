"""Decides how long the bytes of an unfinished message count as contact with their sender.

Heartbeats queue behind a long message, so on a thin line only its bytes show that the sender runs. A trickle
must not count for ever, or a leader whose line is nearly dead would never be replaced. The patience is
therefore a token bucket: time drains it, and bytes refill it. It starts afresh only when no message is left
unfinished, so a queue of messages counts as one.
"""

USABLE_BYTES_PER_SECOND = 64_000  # At this rate or above, a peer's arriving bytes always count as contact.
PATIENCE_SECONDS = 4.0  # Arriving bytes stop counting once they have fallen this far behind that rate.


class Arrivals:
    """The patience that is left for each peer with an unfinished message. `now` is monotonic seconds."""

    def __init__(self) -> None:
        self._patient_until: dict[str, float] = {}

    def record(self, peer_id: str, size_bytes: int, now: float) -> bool:
        """Record bytes that leave a message unfinished, and return whether they count as contact."""
        latest = now + PATIENCE_SECONDS
        earned_until = self._patient_until.get(peer_id, latest) + size_bytes / USABLE_BYTES_PER_SECOND
        self._patient_until[peer_id] = min(earned_until, latest)
        return now < earned_until

    def reset(self, peer_id: str) -> None:
        """Record that the peer has no unfinished message."""
        self._patient_until.pop(peer_id, None)
