"""The age of each peer's heartbeats on arrival, from which `node.health` derives the links' round trips.

An age is the link's delay plus the difference between the two wall clocks. In the sum of both directions,
that difference cancels.
"""

from collections import defaultdict, deque

SAMPLES = 10  # Only the youngest of this many heartbeats counts, because load delays some of them.


class HeartbeatAges:
    """The ages of the latest heartbeats, by peer."""

    def __init__(self) -> None:
        self._ages_ms: defaultdict[str, deque[int]] = defaultdict(lambda: deque(maxlen=SAMPLES))

    def record(self, peer_id: str, age_ms: int) -> None:
        """Record a heartbeat that has just arrived."""
        self._ages_ms[peer_id].append(age_ms)

    def purge(self, peer_id: str) -> None:
        """Forget a peer that has left the cluster."""
        self._ages_ms.pop(peer_id, None)

    def lowest_ms(self) -> dict[str, int]:
        """Return the lowest recent age, by peer id."""
        return {peer_id: min(ages_ms) for peer_id, ages_ms in self._ages_ms.items()}
