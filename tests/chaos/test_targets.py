"""Tests of how `./scripts/chaos --targets` summarises its latency samples."""

from typing import Any

from scripts.tools.chaos.targets import spread_ms, table


def _result(members: int, median_ms: float) -> dict[str, Any]:
    seen = {"count": 50, "median_ms": median_ms, "p90_ms": 150.2, "p99_ms": 170.0, "max_ms": 180.4}
    row = {
        "seen": {"first write": seen},
        "library_failed": 0,
        "library_calls": 1200,
        "met": True,
    }
    return {"members": members, "rows": {"kill": row}}


def test_percentiles_are_reported_in_milliseconds() -> None:
    """The p90 is an actual sample, not an interpolation. With one sample, every percentile equals that sample."""
    assert spread_ms([0.001 * number for number in range(1, 101)]) == {
        "count": 100,
        "median_ms": 50.5,
        "p90_ms": 91.0,
        "p99_ms": 100.0,
        "max_ms": 100.0,
    }
    assert spread_ms([0.25])["p90_ms"] == 250.0


def test_latency_table_has_one_column_per_cluster_size() -> None:
    """The table has a row per measurement, shows the target, and marks results that missed the target."""
    lines = table([_result(3, 81.4), _result(5, 151.0)]).splitlines()
    assert lines[0] == "| Event | Target | 3 voters | 5 voters |"
    assert lines[2:] == [
        "| SIGKILL of the leader: first write | ≤ 150 / – / 500 | 81 / 150 / 180 (50 times) | **missed:** 151 / 150 / 180 (50 times) |"
    ]
