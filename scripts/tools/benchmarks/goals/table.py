"""The benchmark's metrics and their optional targets, keyed as in the recorded results."""

from __future__ import annotations

from statistics import median
from typing import NamedTuple

from scripts.benchmark import STORES
from scripts.tools.benchmarks.over_http import Figures
from scripts.tools.benchmarks.paired import CONSTANT, OURS, Series, ratios

DELAYS_MS = (40, 150)  # One-way delays between nodes.
OFFICE_SEATS = (100, 1_000)
OFFICE_CALLS = ("day", "suggestions", "book", "history", "cancel")


class Goal(NamedTuple):
    """A metric's title and target. A metric without bounds is only displayed."""

    title: str
    least: float | None = None
    most: float | None = None

    @property
    def wanted(self) -> str:
        """Return the bound as text, or an empty string if there is none."""
        return f"≥ {self.least:,g}" if self.least else f"≤ {self.most:,g}" if self.most else ""

    def met(self, value: float) -> bool:
        """Return whether `value` is within the bounds."""
        return (self.least is None or value >= self.least) and (self.most is None or value <= self.most)


def _http(case: str, lead: float | None = None) -> dict[str, Goal]:
    return {
        f"{case}.rate": Goal("requests/s"),
        f"{case}.cpu": Goal("CPU, × the baseline's"),
        f"{case}.lead": Goal("rate, × the best peer's", least=lead),
    }


def _office(prefix: str, p99_ms: float | None, growth: float | None) -> dict[str, Goal]:
    goals = {f"{prefix}.growth": Goal("CPU a request at 1,000 seats, × that at 100", most=growth)}
    for seats in OFFICE_SEATS:
        goals[f"{prefix}.{seats}.rate"] = Goal(f"{seats:,} seats: requests/s")
        goals[f"{prefix}.{seats}.cpu"] = Goal(f"{seats:,} seats: CPU a request, ms")
        for call in OFFICE_CALLS:
            goals[f"{prefix}.{seats}.{call}"] = Goal(f"{seats:,} seats: p99 of {call}, ms", most=p99_ms)
    goals[f"{prefix}.steady.p50"] = Goal("at a fixed rate: median, ms")
    goals[f"{prefix}.steady.p99"] = Goal("at a fixed rate: p99, ms", most=p99_ms)
    return goals


GOALS = {
    **_office("office", 100, 1.5),
    **_office("office.against", None, None),
    "heavy.rate": Goal("requests/s"),
    "heavy.p99": Goal("p99 of the slowest call, ms", most=200),
    "heavy.lag": Goal("longest delay of an event in a stream, s", most=1),
    "heavy.steady.p99": Goal("at a fixed rate: p99 of the slowest call, ms", most=200),
    "heavy.steady.lag": Goal("at a fixed rate: longest delay of an event, s", most=1),
    "heavy.reports": Goal("yearly reports finished", least=1),
    "heavy.report": Goal("slowest of them with its retries, s", most=2.5),
    "heavy.elections": Goal("elections"),
    "flood.p99": Goal("p99 of the others' slowest call, ms", most=200),
    "flood.silence": Goal("most CPU time between two answers to a probe, ms", most=100),
    "flood.reads": Goal("reads of the flooding caller that were served, per s"),
    "flood.elections": Goal("elections"),
    "rush.seconds": Goal("from the opening to the last answer, s", most=2),
    "rush.slowest": Goal("slowest answer, ms"),
    "scaling.three": Goal("peak reads/s of three nodes"),
    "scaling.ratio": Goal("reads of five nodes, × those of three, with 100 connections", least=1.5),
    "scaling.peak": Goal("the same, each at its peak (100 or 300 connections)", least=1.5),
    "scaling.lowest": Goal("the peaks in the worst round"),
    "scaling.highest": Goal("the peaks in the best round"),
    **_http("book", 1.5),
    "book.p99": Goal("p99, ms"),
    **_http("availability", 4),
    **_http("history", 4),
    **_http("mix"),
    "failover.p50": Goal("median, s", most=0.15),
    "failover.max": Goal("slowest, s", most=0.5),
    **{
        f"failover.{peer}.{key}": Goal(f"{peer}: {word}, s")
        for peer in ("etcd", "rqlite")
        for key, word in (("p50", "median"), ("max", "slowest"))
    },
    "streams.reach": Goal("slowest change to the last of 10,000, s", most=1),
    "streams.p99": Goal("p99 of bookings meanwhile, ms", most=100),
    "streams.memory": Goal("KB a stream", most=12),
    **{
        f"links.{delay_ms}.{what}.{where}": Goal(f"{delay_ms} ms: {what} on {where}, round trips", most=most)
        for delay_ms in DELAYS_MS
        for what, most in (("read", 1.2), ("write", 1.3))
        for where in ("leader", "follower")
    },
}


def case_of(key: str) -> str:
    """Return the name of the benchmark case that measures the metric `key`."""
    return key.partition(".")[0]


def shown(value: float) -> str:
    """Format a number with at least three significant digits."""
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def figures_of(http: list[Figures], series: list[Series]) -> dict[str, float]:
    """Extract the metrics listed in GOALS from the results of the HTTP cases and paired runs."""
    found: dict[str, float | None] = {}
    for case in http:
        found[f"{case.name}.rate"], found[f"{case.name}.p99"] = case.per_second, case.p99_ms
        found[f"{case.name}.cpu"] = case.ratio
    for ours in (each for each in series if each.system == OURS):
        beside = {each.system: each for each in series if each.case == ours.case}
        found[f"{ours.case}.rate"], found[f"{ours.case}.p99"] = median(ours.per_second), median(ours.p99_ms)
        found[f"{ours.case}.cpu"] = median(ratios(ours.cpu_ms, beside[CONSTANT].cpu_ms))
        # The lead is a ratio of the published medians, so that a reader can check it against the table.
        best = max((median(beside[peer].per_second) for peer in STORES if peer in beside), default=0)
        found[f"{ours.case}.lead"] = median(ours.per_second) / best if best else None
    return {key: value for key, value in found.items() if key in GOALS and value is not None}
