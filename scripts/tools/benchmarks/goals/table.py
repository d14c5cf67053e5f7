"""The benchmark's metrics and their optional targets, keyed as in the recorded results.

Latency has a target only at a fixed rate. Without pauses it is the length of the load's own queue, so those cases are judged by
their CPU time against the last release.
"""

from statistics import median
from typing import NamedTuple

from scripts.benchmark import STORES
from scripts.tools.benchmarks.paired import CONSTANT, OURS, Series, cpu_ratio, ratios

P99_MS = 200  # The required response time.
MAX_CPU_RATIO = 1.03  # Against the last release. The margin is for the noise of a paired run.
OFFICE_SEATS = (100, 1_000)
# The clusters of the `scaling` case, as (voters, learners). The others are compared with the first.
SHAPES = {"three": (3, 0), "two_learners": (3, 2), "four_learners": (3, 4), "five": (5, 0)}
OFFICE_CALLS = ("day", "suggestions", "book", "history", "cancel")


class Goal(NamedTuple):
    """A metric's title and target. A metric without bounds is only displayed."""

    title: str
    least: float | None = None
    most: float | None = None

    @property
    def wanted(self) -> str:
        """Return the bound as text, or an empty string if there is none."""
        if self.least:
            return f"≥ {self.least:,g}"
        if self.most is not None:
            return f"≤ {self.most:,g}"
        return ""

    def met(self, value: float) -> bool:
        """Return whether `value` is within the bounds."""
        return (self.least is None or value >= self.least) and (self.most is None or value <= self.most)


REGRESSION = Goal("CPU, × the compared release's", most=MAX_CPU_RATIO)


def _http(case: str, lead: float | None = None) -> dict[str, Goal]:
    return {
        f"{case}.rate": Goal("requests/s"),
        f"{case}.cpu": Goal("CPU, × the baseline's"),
        f"{case}.regression": REGRESSION,
        f"{case}.lead": Goal("rate, × the best peer's", least=lead),
    }


def _office(prefix: str, p99_ms: float | None, growth: float | None) -> dict[str, Goal]:
    goals = {f"{prefix}.growth": Goal("CPU a request at 1,000 seats, × that at 100", most=growth)}
    for seats in OFFICE_SEATS:
        goals[f"{prefix}.{seats}.rate"] = Goal(f"{seats:,} seats: requests/s")
        goals[f"{prefix}.{seats}.cpu"] = Goal(f"{seats:,} seats: CPU a request, ms")
        for call in OFFICE_CALLS:
            goals[f"{prefix}.{seats}.{call}"] = Goal(f"{seats:,} seats: p99 of {call}, ms")
    goals[f"{prefix}.steady.p50"] = Goal("at a fixed rate: median, ms")
    goals[f"{prefix}.steady.p99"] = Goal("at a fixed rate: p99, ms", most=p99_ms)
    return goals


GOALS = {
    **_office("office", P99_MS, 1.5),
    "office.regression": REGRESSION,
    **_office("office.against", None, None),
    "office.pages.rate": Goal("1,000 open pages: their reads/s"),
    "office.pages.p99": Goal("1,000 open pages: p99 of all calls, ms", most=P99_MS),
    "office.pages.refused": Goal("1,000 open pages: answers of 429 or 503", most=0),
    "office.bell.cpu": Goal("the bell: CPU a read, ms"),
    "office.bell.growth": Goal("the bell: CPU at ten times the events, × that in a usual office", most=2),
    "office.feed.cpu": Goal("calendar feed of 200 desks: CPU a read, ms"),
    "office.feed.size": Goal("calendar feed of 200 desks: MB"),
    "office.feed.silence": Goal("while that feed is read: most CPU time between two answers, ms", most=100),
    "office.feed.p99": Goal("while that feed is read: p99 of bookings, ms", most=P99_MS),
    "heavy.rate": Goal("requests/s"),
    "heavy.p99": Goal("p99 of the slowest call, ms"),
    "heavy.lag": Goal("longest delay of an event in a stream, s"),
    "heavy.cores": Goal("cores of all nodes for the fixed rate alone"),
    "heavy.streams": Goal("cores that 2,000 streams add to that"),
    "heavy.steady.p99": Goal("at a fixed rate: p99 of the slowest call, ms", most=P99_MS),
    "heavy.steady.lag": Goal("at a fixed rate: longest delay of an event, s", most=1),
    "heavy.reports": Goal("yearly reports finished", least=1),
    "heavy.report": Goal("slowest yearly report with its retries, s", most=2.5),
    "heavy.elections": Goal("elections"),
    "flood.p99": Goal("p99 of the others' slowest call, ms", most=P99_MS),
    "flood.silence": Goal("most CPU time between two answers to a probe, ms", most=100),
    "flood.reads": Goal("reads of the flooding caller that were served, per s"),
    "flood.elections": Goal("elections"),
    "writes.member.p99": Goal("beside a heavy member: p99 of the others' slowest call, ms", most=P99_MS),
    "writes.member.cancelled": Goal("bookings that the member made and cancelled"),
    "writes.administrator.p99": Goal(
        "beside a heavy administrator: p99 of the others' slowest call, ms", most=P99_MS
    ),
    "writes.administrator.cancelled": Goal("bookings that the administrator cancelled"),
    "crowd.capacity": Goal("reads/s that the node can answer"),
    "crowd.answered": Goal("expensive reads answered under threefold overload, % of capacity", least=80),
    "crowd.refusal": Goal("median time to a 429, ms"),
    "crowd.unavailable": Goal("answers of 503", most=0),
    "crowd.booking": Goal("slowest booking meanwhile, ms"),
    "crowd.elections": Goal("elections", most=0),
    "rush.seconds": Goal("from the opening to the last answer, s", most=2),
    "rush.slowest": Goal("slowest answer, ms"),
    "delivery.webhook.rate": Goal("with a webhook: sustained bookings/s"),
    "delivery.webhook.cpu": Goal("with a webhook: the leader's CPU a booking, ms"),
    "delivery.both.rate": Goal("with a webhook and mail: sustained bookings/s"),
    "delivery.both.cpu": Goal("with a webhook and mail: the leader's CPU a booking, ms"),
    "delivery.burst.rate": Goal("with both falling behind: bookings/s"),
    "delivery.burst.p99": Goal("with both falling behind: p99, ms"),
    "logins.seconds": Goal("500 at once: until the last answer, s"),
    "logins.failed": Goal("500 at once: people who did not get in", most=0),
    "logins.refused": Goal("right passwords refused after 25 typos, of 155", most=0),
    **{
        f"scaling.{shape}.{key}": Goal(f"{voters} voters and {learners} learners: {title}", least=least)
        for shape, (voters, learners) in SHAPES.items()
        for key, title, least in (
            ("rate", "reads/s", None),
            ("ratio", "reads, × three voters'", None if shape == "three" else 1.5),
            ("lowest", "the same in the worst round", None),
            ("highest", "the same in the best round", None),
        )
    },
    **_http("book", 1.5),
    "book.p99": Goal("p99, ms"),
    **_http("availability", 4),
    **_http("history", 4),
    **_http("mix"),
    "growth.empty.memory": Goal("memory without bookings, MB"),
    "growth.empty.start": Goal("start of three nodes without bookings, s"),
    "growth.live.memory": Goal("memory for each live booking, bytes", most=450),
    "growth.live.snapshot": Goal("snapshot for each live booking, bytes"),
    "growth.live.start": Goal("start-up time for each live booking, µs"),
    "growth.past.disk": Goal("disk for each archived booking, with the index, bytes", most=250),
    "growth.past.memory": Goal("memory of the archive, MB"),
}


def case_of(key: str) -> str:
    """Return the name of the benchmark case that measures the metric `key`."""
    return key.partition(".")[0]


def shown(value: float) -> str:
    """Format a number with at least three significant digits."""
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def figures_of(series: list[Series], release: str = "") -> dict[str, float]:
    """Extract the metrics listed in GOALS from the results of the HTTP cases. `release` is the compared one."""
    found: dict[str, float | None] = {}
    for ours in (each for each in series if each.system == OURS):
        beside = {each.system: each for each in series if each.case == ours.case}
        found[f"{ours.case}.rate"] = median(ours.per_second)
        found[f"{ours.case}.p99"] = median(ours.p99_ms)
        found[f"{ours.case}.cpu"] = median(ratios(ours.cpu_ms, beside[CONSTANT].cpu_ms))
        if release in beside:
            found[f"{ours.case}.regression"] = cpu_ratio(
                ours.side_by_side_cpu_ms, beside[release].side_by_side_cpu_ms
            )
        # The lead is a ratio of the published medians, so that a reader can check it against the table.
        best = max((median(beside[peer].per_second) for peer in STORES if peer in beside), default=0)
        found[f"{ours.case}.lead"] = median(ours.per_second) / best if best else None
    return {key: value for key, value in found.items() if key in GOALS and value is not None}
