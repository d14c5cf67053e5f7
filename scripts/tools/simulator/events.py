"""Virtual time: one event queue, and a separate random stream for each source of randomness.

Simulation code must use no other clock or randomness, so that the seed determines the whole run. Each stream is seeded by its
name. Omitting a fault therefore does not shift the random numbers of the disks, the network or the clients, which lets
`minimise` shrink a fault plan.
"""

import hashlib
import heapq
import random
from collections.abc import Callable


def stream(seed: int, name: str) -> random.Random:
    """Return the named random stream for this seed. String seeding uses SHA-512, so it is independent of machine and PYTHONHASHSEED."""
    return random.Random(f"{seed}/{name}")


class Timeline:
    """The virtual clock and event queue. Events due at the same time run in the order in which they were scheduled."""

    def __init__(self) -> None:
        self.now = 0.0
        self._events: list[tuple[float, int, Callable[[], None]]] = []
        self._sequence = 0

    def at(self, delay: float, action: Callable[[], None]) -> None:
        """Schedule `action` to run `delay` seconds from now."""
        self._sequence += 1
        heapq.heappush(self._events, (self.now + delay, self._sequence, action))

    def run_until(self, end: float) -> None:
        """Run all events that are due by `end`, and advance the clock to `end`."""
        events, pop = self._events, heapq.heappop
        while events and events[0][0] <= end:
            self.now, _, action = pop(events)
            action()
        self.now = end


class Trace:
    """The log lines of a run, and a hash of its lines and messages that is equal for identical runs."""

    def __init__(self, timeline: Timeline) -> None:
        self._timeline = timeline
        self._hash = hashlib.blake2b(digest_size=8)
        self.lines: list[tuple[float, str]] = []

    def note(self, text: str) -> None:
        """Append a timestamped line to the trace, and add it to the hash."""
        now = self._timeline.now
        self.lines.append((now, text))
        self._hash.update(f"{now!r} {text}\n".encode())

    def absorb(self, payload: bytes) -> None:
        """Add a payload to the hash without logging a line. Called for every network message."""
        self._hash.update(payload)

    @property
    def hash(self) -> str:
        """Return the hash of the run so far, in hex."""
        return self._hash.hexdigest()
