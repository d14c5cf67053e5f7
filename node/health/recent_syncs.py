"""The duration of a node's recent journal syncs."""

from collections import deque
from statistics import median_low

WINDOW_CHECKS = 10
# A node with slower syncs counts as failing: a majority that needs its disk misses requests' deadlines, or loses its leader.
USABLE_SYNC_SECONDS = 0.5


class RecentSyncs:
    """Derives recent durations from the journal's running totals. Each check has one sample, however many syncs it covers."""

    def __init__(self) -> None:
        self._count = 0
        self._total_seconds = 0.0
        self._samples: deque[float | None] = deque(maxlen=WINDOW_CHECKS)
        self.latest_seconds = 0.0
        self.usual_seconds: float | None = None  # The median of the window, or None if it has no sync.

    def record(self, count: int, total_seconds: float) -> None:
        """Record one check, with the number and the total duration of all syncs since the start."""
        if count > self._count:
            self.latest_seconds = (total_seconds - self._total_seconds) / (count - self._count)
            self._samples.append(self.latest_seconds)
            self._count = count
            self._total_seconds = total_seconds
        else:
            self._samples.append(None)
        durations = [seconds for seconds in self._samples if seconds is not None]
        self.usual_seconds = median_low(durations) if durations else None
