"""A histogram with Prometheus-style upper-bound buckets."""

from bisect import bisect_left

SECONDS = (0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.5)


class Histogram:
    """A bucketed histogram. Only one thread may call `observe`; any thread may read."""

    def __init__(self, bounds: tuple[float, ...] = SECONDS) -> None:
        self.bounds = bounds
        self.counts = [0] * (len(bounds) + 1)  # The last bucket counts values above the largest bound.
        self.total = 0.0

    def observe(self, value: float) -> None:
        """Add a value to its bucket and to the total."""
        self.counts[bisect_left(self.bounds, value)] += 1
        self.total += value
