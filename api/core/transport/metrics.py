"""Request metrics, and helpers that write the Prometheus text format."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Sequence

BUCKETS_SECONDS = (0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.2, 0.5, 1.0, 2.5)


class RequestMetrics:
    """Request counts by route, method and status, and latency histograms by route."""

    def __init__(self) -> None:
        self._answers: defaultdict[tuple[str, str, int], int] = defaultdict(int)
        self._buckets: defaultdict[str, list[int]] = defaultdict(lambda: [0] * (len(BUCKETS_SECONDS) + 1))
        self._seconds: defaultdict[str, float] = defaultdict(float)
        self.in_flight = 0

    def observe(self, route: str, method: str, status: int, seconds: float) -> None:
        """Record one response and its duration."""
        self._answers[route, method, status] += 1
        self._buckets[route][bisect_left(BUCKETS_SECONDS, seconds)] += 1
        self._seconds[route] += seconds

    def lines(self) -> list[str]:
        """Return the request metrics as lines of the Prometheus text format."""
        lines = header_lines(
            "deskraft_http_requests_total", "counter", "Requests served, by route, method and status."
        )
        for (route, method, status), count in sorted(self._answers.items()):
            labels = f'route="{route}",method="{method}",status="{status}"'
            lines.append(f"deskraft_http_requests_total{{{labels}}} {count}")
        lines += header_lines("deskraft_http_request_seconds", "histogram", "Request duration, by route.")
        for route, buckets in sorted(self._buckets.items()):
            name = "deskraft_http_request_seconds"
            lines += histogram_lines(name, f'route="{route}"', BUCKETS_SECONDS, buckets, self._seconds[route])
        return lines + value_lines(
            "deskraft_http_in_flight", "gauge", "Requests in progress.", self.in_flight
        )


def header_lines(name: str, kind: str, text: str) -> list[str]:
    """Return the HELP and TYPE lines of a metric."""
    return [f"# HELP {name} {text}", f"# TYPE {name} {kind}"]


def histogram_lines(
    name: str, label: str, bounds: Sequence[float], counts: Sequence[int], sum_seconds: float
) -> list[str]:
    """Return the Prometheus lines of one histogram: cumulative buckets, sum and count.

    `counts` has one more item than `bounds`, for values above the highest bound.
    """
    lines, total = [], 0
    for bound, count in zip((*bounds, "+Inf"), counts, strict=True):
        total += count
        lines.append(f'{name}_bucket{{{label}{"," if label else ""}le="{bound}"}} {total}')
    labels = f"{{{label}}}" if label else ""
    return [*lines, f"{name}_sum{labels} {sum_seconds:.6f}", f"{name}_count{labels} {total}"]


def value_lines(name: str, kind: str, text: str, value: float) -> list[str]:
    """Return the Prometheus lines of a metric with one value and no labels."""
    return [*header_lines(name, kind, text), f"{name} {value}"]
