"""Measures how well the clients of a chaos run were served, and checks availability.

99.9 % of the honest requests to healthy nodes that have a majority must be answered: over the whole run, and under each kind of
abuse. Only an injected fault excuses a request, never the speed of the machine or the product.

Latency is only reported here. These clients wait for each response, and share saturated cores with the abusers.
`./scripts/chaos --requirements` and `./scripts/bench --check` judge latency at a fixed rate.
"""

import math
import statistics
from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Any

from scripts.tools.chaos.faults.nemesis import ABUSES, CatchUp, InjectedFault
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import ATTEMPT_SECONDS, Call

LEADER_GONE = ("kill", "kill-leader", "kill-majority", "kill-all")
LEADER_SILENT = ("pause", "isolate", "halves", "one-way")
HANDED_OVER = ("rolling", "transfer", "hand-over")
# The nodes that these faults target must go on answering.
LEAVE_NODES_HEALTHY = (*ABUSES, "hand-over", "streams", "disks-full")
# These faults end without waiting until their nodes have rejoined, so the nodes get HEALED_SECONDS more.
END_BEFORE_RECOVERY = ("pause", "isolate", "halves", "bridge", "one-way", "loss", "throttle")
HEALED_SECONDS = 3.0  # Time after a fault ends until service must be back to normal.
REQUESTS_PER_FAILURE = 1000  # 99.9 %
SILENCE_SECONDS = 0.2  # The required response time. A shorter wait for the next answer is normal service.


def p99_ms(durations_seconds: Iterable[float]) -> float:
    """Return the 99th percentile in milliseconds, or 0 if there are no durations."""
    ordered = sorted(durations_seconds)
    if not ordered:
        return 0.0
    return round(ordered[int(len(ordered) * 0.99)] * 1e3, 1)


def percent(share: float) -> str:
    """Format a share, rounded down so that a miss never reads as 99.9 % or 100 %."""
    return f"{math.floor(share * 1e5) / 1e3:g} %"


def nines(share: float, requests: int) -> float:
    """Return an availability in nines. A thousand requests can show three nines at most."""
    return -math.log10(max(1 - share, 1 / max(1, requests)))


def sent_to_down_nodes(sent: Iterable[tuple[str, float]], faults: Sequence[InjectedFault]) -> int:
    """Count the requests, given as (node id, moment), that went to a node while it could not serve."""
    outages = [fault for fault in faults if fault.down]
    return sum(
        any(node in fault.members and fault.began <= moment < fault.ended for fault in outages)
        for node, moment in sent
    )


def recoveries(calls: Sequence[Call], faults: Sequence[InjectedFault], kinds: Sequence[str]) -> list[float]:
    """Return the seconds from each leader fault until the first write that was sent after the fault is acknowledged."""
    writes = sorted(
        (call for call in calls if call.write and call.final and call.code == ""), key=lambda c: c.began
    )
    times = []
    for fault in faults:
        if fault.led and fault.kind in kinds:
            after = [call.ended for call in writes if call.began >= fault.began]
            if after:
                times.append(min(after) - fault.began)
    return times


def availability(calls: Sequence[Call]) -> dict[str, float | int]:
    """Return the counts and answered fractions of raw HTTP requests to running members and of client library calls."""
    raw = [call for call in calls if call.node]
    library = [call for call in calls if not call.node]
    return {
        "raw_requests": len(raw),
        "raw_answered": sum(call.answered for call in raw) / max(1, len(raw)),
        "library_calls": len(library),
        "library_answered": sum(call.answered for call in library) / max(1, len(library)),
    }


def seconds_without_service(calls: Sequence[Call], began: float, ended: float) -> float:
    """Return for how long, within this period, some client waited and no client got an answer.

    A share of requests hides that time, because waiting clients send nothing. Injected faults excuse none of it.
    """
    answers = sorted(call.ended for call in calls if call.answered and began < call.ended < ended)
    edges = [began, *answers, ended]
    total_seconds = 0.0
    for last_answer, next_answer in pairwise(edges):
        if next_answer - last_answer < SILENCE_SECONDS:
            continue
        waiting = (call.began for call in calls if call.began < next_answer and call.ended > last_answer)
        silence_seconds = next_answer - max(last_answer, min(waiting, default=next_answer))
        if silence_seconds >= SILENCE_SECONDS:
            total_seconds += silence_seconds
    return total_seconds


def describe_downtime(figures: Mapping[str, Any]) -> str:
    """Format a run's time without service, such as "18.0 of 88 s"."""
    return f"{figures['seconds_without_service']:.1f} of {figures['measured_seconds']:.0f} s"


@dataclass
class CallStats:
    """Statistics on how well the normal clients were served, for example during an abuse fault."""

    asked: int = 0
    failed: Counter[str] = field(default_factory=Counter)  # Failures, counted by request kind and response.
    seconds: list[float] = field(default_factory=list)

    @property
    def p99_ms(self) -> float:
        """Return the p99 latency of all requests, including failed ones, or 0 if there were none."""
        return p99_ms(self.seconds)

    @property
    def enough(self) -> bool:
        """Return whether at least 99.9 % of the requests were answered."""
        return self.failed.total() <= self.asked // REQUESTS_PER_FAILURE

    @property
    def share(self) -> float:
        """Return the fraction of requests that were served."""
        return 1 - self.failed.total() / max(1, self.asked)

    def note(self, call: Call) -> None:
        """Record a call."""
        self.asked += 1
        self.seconds.append(call.seconds)
        if not call.answered:
            self.failed[f"{call.kind}: {call.result}"] += 1

    def violation(self, kind: str) -> str:
        """Return the violation message for too few served requests."""
        failures = ", ".join(f"{what} ({count})" for what, count in self.failed.most_common(5))
        return f"{kind}: only {percent(self.share)} of {self.asked} honest requests were answered; failed: {failures}"

    def figures(self) -> dict[str, Any]:
        """Return the statistics as a dict for the report."""
        return {
            "asked": self.asked,
            "served": self.share,
            "p99_ms": self.p99_ms,
            "failed": dict(self.failed.most_common(5)),
        }


def honest(calls: Sequence[Call], faults: Sequence[InjectedFault]) -> dict[str, CallStats]:
    """Return how well the normal clients were served during each kind of abuse.

    Requests that overlap another fault or its recovery time are excluded, because their failures cannot be attributed to the abuse.
    """
    ordered = sorted(calls, key=lambda call: call.began)
    moments = [call.began for call in ordered]
    found: dict[str, CallStats] = {}
    for abuse in faults:
        if abuse.kind not in ABUSES:
            continue
        served = found.setdefault(abuse.kind, CallStats())
        others = [
            (each.began, each.ended + HEALED_SECONDS)
            for each in faults
            if each.kind not in ABUSES
            and each.began < abuse.ended + ATTEMPT_SECONDS
            and each.ended + HEALED_SECONDS > abuse.began
        ]
        for call in ordered[bisect_left(moments, abuse.began) : bisect_left(moments, abuse.ended)]:
            if any(began < call.ended and call.began < ended for began, ended in others):
                continue
            served.note(call)
    return found


def on_healthy_nodes(calls: Sequence[Call], faults: Sequence[InjectedFault], node_count: int) -> CallStats:
    """Return how well the calls were served whose node was healthy and had a healthy majority.

    A call of the client library needs only the majority, because the library fails over.
    """
    outages = []
    for fault in faults:
        if fault.kind not in LEAVE_NODES_HEALTHY:
            grace_seconds = HEALED_SECONDS if fault.kind in END_BEFORE_RECOVERY else 0.0
            outages.append(InjectedFault(fault.kind, fault.members, fault.began, fault.ended + grace_seconds))
    served = CallStats()
    for call in calls:
        ended = call.ended
        overlapping = [outage for outage in outages if outage.began < ended and call.began < outage.ended]
        is_node_healthy = all(call.node not in outage.members for outage in overlapping)
        if is_node_healthy and 2 * _most_nodes_out(overlapping) < node_count:
            served.note(call)
    return served


def without_faults(calls: Sequence[Call], faults: Sequence[InjectedFault]) -> CallStats:
    """Return how well the calls were served while no fault was active or healing."""
    served = CallStats()
    for call in calls:
        ended = call.ended
        if not any(fault.began < ended and call.began < fault.ended + HEALED_SECONDS for fault in faults):
            served.note(call)
    return served


def _most_nodes_out(outages: Sequence[InjectedFault]) -> int:
    """Return the highest number of nodes that were out at one moment."""
    most = 0
    for moment in (outage.began for outage in outages):
        active = [outage for outage in outages if outage.began <= moment < outage.ended]
        most = max(most, len({node for outage in active for node in outage.members}))
    return most


def check_availability(healthy: CallStats, under_abuse: dict[str, CallStats], verdict: RunFindings) -> None:
    """Check the share of answered requests over the whole run and under each kind of abuse."""
    if not healthy.asked:
        verdict.errors.append("no request went to a healthy node that had a majority")
    elif not healthy.enough:
        verdict.availability.append(healthy.violation("healthy nodes"))
    for kind, served in under_abuse.items():
        if not served.asked:
            verdict.not_judged.append(f"availability under {kind}")
        # An abuse may last for fewer than 1,000 requests, so a single failure counts only towards the whole run.
        elif not served.enough and served.failed.total() > 1:
            verdict.availability.append(served.violation(kind))


def late(calls: Sequence[Call]) -> int:
    """Count the raw HTTP requests that exceeded the API's response deadline."""
    return sum(bool(call.node) and call.seconds > ATTEMPT_SECONDS + 0.25 for call in calls)


def catch_ups(calls: Sequence[Call], catch_ups: Sequence[CatchUp]) -> list[dict[str, float | str]]:
    """Summarize each catch-up from a backlog: its duration, and the p99 of raw requests to the other members before and during it."""
    summaries: list[dict[str, float | str]] = []
    for one in catch_ups:
        others = [call for call in calls if call.node not in ("", one.member)]
        before = [call.seconds for call in others if one.quiet_at <= call.began < one.started_at]
        meanwhile = [call.seconds for call in others if one.started_at <= call.began < one.caught_up_at]
        summaries.append(
            {
                "member": one.member,
                "seconds": round(one.caught_up_at - one.started_at, 1),
                "p99_before_ms": p99_ms(before),
                "p99_meanwhile_ms": p99_ms(meanwhile),
            }
        )
    return summaries


def spread(values: Sequence[float]) -> dict[str, float | int]:
    """Summarize durations in seconds as count, median, p90, p99 and maximum in milliseconds."""
    if not values:
        return {"count": 0}
    ordered = sorted(values)
    return {
        "count": len(ordered),
        "median_ms": round(statistics.median(ordered) * 1e3, 1),
        "p90_ms": round(ordered[min(len(ordered) - 1, int(len(ordered) * 0.9))] * 1e3, 1),
        "p99_ms": p99_ms(ordered),
        "max_ms": round(ordered[-1] * 1e3, 1),
    }
