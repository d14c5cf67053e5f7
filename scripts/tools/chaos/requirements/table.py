"""The four requirements, judged from a run's records alone. A row without measurements is not judged, and fails the run."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from scripts.tools.chaos.faults.nemesis import InjectedFault
from scripts.tools.chaos.service import HEALED_SECONDS, CallStats, p99_ms, percent
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import Call
from scripts.tools.checkers.history import Answer, Book, Operation, settled
from scripts.tools.checkers.models import TAKEN

P99_MS = 200
HUNG_CALL_SECONDS = 1.5
# "Around a kill" are the calls that were due from this long before it until this long after it.
BEFORE_FAULT_SECONDS = 1.0
AFTER_KILL_SECONDS = 4.0
KILL = "kill"
HANG = "hang"
PASSED = "passed"
FAILED = "FAILED"
NOT_JUDGED = "NOT JUDGED"
HEADS = ("Requirement", "Passes if", "Measured", "Result")


class Row(NamedTuple):
    """One line of the table, in the order of `HEADS`."""

    requirement: str
    condition: str
    measured: str
    result: str


def consistent(
    operations: Sequence[Operation], races: Sequence[tuple[str, int]], verdict: RunFindings
) -> Row:
    """Check that each race, given as its seat and first cell, had one winner.

    `verdict` must already hold the results of checking the history and the nodes' data.
    """
    answers: dict[tuple[str, int], Counter[Answer | None]] = defaultdict(Counter)
    for operation in settled(operations):
        if isinstance(operation.request, Book):
            answers[operation.request.seat, operation.request.start][operation.answer] += 1
    won = 0
    unanswered = 0
    for seat, start in races:
        winners = answers[seat, start]["ok"]
        if winners == 1:
            won += 1
        elif winners or answers[seat, start][TAKEN]:
            verdict.safety.append(f"the race for {seat} at cell {start} had {winners} winners")
        else:
            unanswered += 1
    if unanswered:
        verdict.errors.append(f"in {unanswered} races no request was answered")
    if not races:
        verdict.errors.append("there was no race")
    bookings = sum(counts["ok"] for counts in answers.values())
    measured = f"{bookings:,} bookings; one winner in {won} of {len(races)} races"
    result = _result(failed=bool(verdict.safety), judged=not verdict.errors)
    return Row("Consistent", "nothing lost or doubled; one winner in each race", measured, result)


def available(calls: Sequence[Call], verdict: RunFindings) -> Row:
    """Check the share of all calls that were answered, during faults too."""
    served = CallStats()
    for call in calls:
        served.note(call)
    if not calls:
        verdict.errors.append("no call was made")
    if not served.enough:
        verdict.availability.append(served.violation("the whole run"))
    measured = f"{percent(served.share)} of {served.asked:,} calls"
    result = _result(failed=not served.enough, judged=bool(calls))
    return Row("Available", "99.9 % answered; a 429 is no answer", measured, result)


def fast(calls: Sequence[Call], faults: Sequence[InjectedFault], verdict: RunFindings) -> Row:
    """Check the p99 of all calls outside the hangs, around each kill, and from each kill until the node is back."""
    hangs = [fault for fault in faults if fault.kind == HANG]
    outside_hangs = [call.seconds for call in calls if not any(_meets(call, hang) for hang in hangs)]
    windows: dict[str, list[float]] = {}
    for kill in (fault for fault in faults if fault.kind == KILL):
        (node,) = kill.members
        windows[f"around the kill of {node}"] = _durations(calls, kill, until=kill.began + AFTER_KILL_SECONDS)
        windows[f"until {node} was back"] = _durations(calls, kill, until=kill.ended + HEALED_SECONDS)
    is_judged = bool(windows) and all(windows.values())
    if not is_judged:
        verdict.errors.append("latency around a kill was not measured")
    worst_ms = max(map(p99_ms, windows.values()), default=0.0)
    windows["of the run"] = outside_hangs
    misses = [
        f"the p99 {window} was {p99_ms(seconds):g} ms, over {P99_MS}"
        for window, seconds in windows.items()
        if p99_ms(seconds) > P99_MS
    ]
    verdict.timing += misses
    measured = f"p99 {p99_ms(outside_hangs):.0f} ms"
    if is_judged:
        measured += f"; {worst_ms:.0f} ms around the worst kill"
    result = _result(failed=bool(misses), judged=is_judged)
    return Row("Fast", f"p99 within {P99_MS} ms, also around each kill", measured, result)


def hung_node(calls: Sequence[Call], faults: Sequence[InjectedFault], verdict: RunFindings) -> Row:
    """Check the longest call while the leader hung, and while a follower did."""
    longest: dict[str, float] = {}
    for role, is_leader in (("leader", True), ("follower", False)):
        hangs = [fault for fault in faults if fault.kind == HANG and fault.led == is_leader]
        seconds = [call.seconds for hang in hangs for call in calls if _meets(call, hang)]
        if seconds:
            longest[role] = max(seconds)
        else:
            verdict.errors.append(f"no call met a hung {role}")
    misses = [
        f"a call took {took:.2f} s while a {role} hung, over {HUNG_CALL_SECONDS}"
        for role, took in longest.items()
        if took > HUNG_CALL_SECONDS
    ]
    verdict.timing += misses
    measured = ", ".join(f"{role} {took:.2f} s" for role, took in longest.items()) or "none"
    result = _result(failed=bool(misses), judged=len(longest) == 2)
    return Row("A hung node", f"no call over {HUNG_CALL_SECONDS} s", f"longest call: {measured}", result)


def _durations(calls: Iterable[Call], fault: InjectedFault, *, until: float) -> list[float]:
    """Return the seconds of each call that was due from shortly before the fault until the moment `until`."""
    return [call.seconds for call in calls if fault.began - BEFORE_FAULT_SECONDS <= call.began < until]


def _meets(call: Call, fault: InjectedFault) -> bool:
    return fault.began < call.ended and call.began < fault.ended + HEALED_SECONDS


def _result(*, failed: bool, judged: bool) -> str:
    if failed:
        return FAILED
    return PASSED if judged else NOT_JUDGED


def as_text(rows: Sequence[Row], columns: int) -> str:
    """Format the table for a terminal of this width. If it does not fit, each measurement goes below its condition."""
    lines = _aligned([HEADS, *rows])
    if max(map(len, lines)) <= columns:
        return "\n".join(lines)
    narrow = [("Requirement", "Result", "Passes if")]
    for row in rows:
        narrow.append((row.requirement, row.result, row.condition))
        narrow.append(("", "", f"-> {row.measured}"))
    return "\n".join(_aligned(narrow))


def _aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    head, *body = ("  ".join(map(str.ljust, row, widths, strict=True)).rstrip() for row in rows)
    return [head, "  ".join("-" * width for width in widths), *body]
