"""Every figure of docs/operating/performance.md, with its goal. The keys are those of the kept results."""

from __future__ import annotations

from statistics import median
from typing import NamedTuple

from scripts.benchmark import STORES
from scripts.tools.benchmarks.core import CoreFigures
from scripts.tools.benchmarks.over_http import Figures
from scripts.tools.benchmarks.paired import CONSTANT, OURS, Series, ratios

DELAYS_MS = (40, 150)  # each way


class Goal(NamedTuple):
    """Without a bound the figure is only shown."""

    title: str
    least: float | None = None
    most: float | None = None

    @property
    def wanted(self) -> str:
        """The bound as text; empty without one."""
        return f"≥ {self.least:,g}" if self.least else f"≤ {self.most:,g}" if self.most else ""

    def met(self, value: float) -> bool:
        """Whether the value is within the bound."""
        return (self.least is None or value >= self.least) and (self.most is None or value <= self.most)


def _http(case: str, per_second: float, cpu: float, lead: float) -> dict[str, Goal]:
    return {
        f"{case}.rate": Goal("requests/s", least=per_second),
        f"{case}.cpu": Goal("CPU, × the baseline's", most=cpu),
        f"{case}.lead": Goal("rate, × the best peer's", least=lead),
    }


GOALS = {
    **_http("book", 6_800, 4.5, 4),
    "book.p99": Goal("p99, ms", most=30),
    **_http("availability", 16_000, 2.2, 8),
    **_http("history", 13_000, 2.2, 8),
    **_http("mix", 8_200, 3, 6),
    "failover.p50": Goal("median, s", most=0.15),
    "failover.max": Goal("slowest, s", most=0.5),
    **{
        f"failover.{peer}.{key}": Goal(f"{peer}: {word}, s")
        for peer in ("etcd", "rqlite")
        for key, word in (("p50", "median"), ("max", "slowest"))
    },
    "core.rate": Goal("commands/s with 100 outstanding", least=45_000),
    "core.p50": Goal("median with one outstanding, ms", most=1.4),
    "state.rate": Goal("commands/s", least=150_000),
    "basket.rate": Goal("bookings/s", least=20_000),
    "logins.p99": Goal("p99 of bookings meanwhile, ms", most=100),
    "logins.seconds": Goal("until all 200 are logged in, s"),
    "streams.reach": Goal("slowest change to the last of 10,000, s", most=1),
    "streams.p99": Goal("p99 of bookings meanwhile, ms", most=100),
    "streams.memory": Goal("KB a stream", most=12),
    "members.five": Goal("bookings/s of five voters, % of three", least=80),
    "members.learners": Goal("CPU of a read with two learners, × without", most=1.1),
    **{
        f"links.{delay_ms}.{what}.{where}": Goal(f"{delay_ms} ms: {what} on {where}, round trips", most=most)
        for delay_ms in DELAYS_MS
        for what, most in (("read", 1.2), ("write", 1.3))
        for where in ("leader", "follower")
    },
    "calls.livez": Goal("`/livez`, CPU ms"),
    "calls.me.stale": Goal("`/api/v1/me`, stale, CPU ms"),
    "calls.me": Goal("`/api/v1/me`, CPU ms"),
    "calls.spaces": Goal("40 spaces of 50 seats, CPU ms"),
}


def case_of(key: str) -> str:
    """The case that measures a figure."""
    return key.partition(".")[0]


def shown(value: float) -> str:
    """At least three digits."""
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def figures_of(core: list[CoreFigures], http: list[Figures], series: list[Series]) -> dict[str, float]:
    """What the general cases say of the goals."""
    found: dict[str, float | None] = {}
    for run in core:
        if (run.what, run.where, run.outstanding) == ("book", "leader", 100):
            found["core.rate"] = run.per_second
        if (run.what, run.where, run.outstanding) == ("book", "leader", 1):
            found["core.p50"] = run.p50_ms
    for case in http:
        found[f"{case.name}.rate"], found[f"{case.name}.p99"] = case.per_second, case.p99_ms
        found[f"{case.name}.cpu"] = case.ratio
    for ours in (each for each in series if each.system == OURS):
        beside = {each.system: each for each in series if each.case == ours.case}
        found[f"{ours.case}.rate"], found[f"{ours.case}.p99"] = median(ours.per_second), median(ours.p99_ms)
        found[f"{ours.case}.cpu"] = median(ratios(ours.cpu_ms, beside[CONSTANT].cpu_ms))
        leads = [ratios(ours.per_second, beside[peer].per_second) for peer in STORES if peer in beside]
        found[f"{ours.case}.lead"] = min((median(each) for each in leads if each), default=None)
    return {key: value for key, value in found.items() if key in GOALS and value is not None}
