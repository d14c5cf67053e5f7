"""The timeline chart of a chaos run.

The three upper panels share a time axis. They show requests per second (answered and unanswered), response latency, and one
lane per member. A lane is coloured by term, has a dark bar while the member leads and a gap while it does not respond, and
shows the member's faults above it. The bottom row shows the recovery time after each leader fault, the errors that clients
received, and availability.
"""

import itertools
import math
import statistics
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import matplotlib as mpl

mpl.use("Agg")
from matplotlib import pyplot as plt
from matplotlib.lines import Line2D
from matplotlib.patches import Patch
from matplotlib.ticker import MultipleLocator, NullFormatter

from scripts.tools.chaos import service
from scripts.tools.chaos.faults import InjectedFault
from scripts.tools.chaos.faults.nemesis import ABUSES
from scripts.tools.chaos.requirements.table import HEADS, P99_MS, PASSED, Row
from scripts.tools.chaos.timeline import RoleSample, Timeline
from scripts.tools.chaos.verdict import RunFindings
lazy from scripts.tools.chaos.runner import Outcome

INK, QUIET, LINE, GOOD, BAD = "#1d2733", "#6b7785", "#dfe4ea", "#2f7d4f", "#c0392b"
ANSWERED, MEDIAN, SLOW = "#7fa8d1", "#1d2733", "#e08e45"
TERM_COLOURS = ("#a9c7e8", "#f6cfa3", "#b5dcbf", "#dfbfe0", "#ecdf9c", "#b9d6d2")
FAULT_COLOURS = {  # Faults are coloured by category, so that the chart of a one-hour run stays readable.
    "process fault": ("#c0392b", ("kill", "kill-leader", "kill-majority", "kill-all", "pause", "hang")),
    "network fault": ("#8e5ea2", ("isolate", "halves", "bridge", "one-way", "delay", "throttle", "loss", "reconnect", "drop-clients")),
    "operator action": ("#2a7f9e", ("rolling", "transfer", "replace", "hand-over")),
    "abuse": ("#5f7d2e", ABUSES),
}  # fmt: skip
OTHER_FAULTS = "#b8860b"
COLUMN_LEFTS = (0.0, 0.11, 0.45, 0.92)  # Of the table of requirements, as shares of the width.
BINS = 600  # Maximum number of time bins in the upper panels.
SILENCE_SECONDS = 1.0  # A member's lane shows a gap after this long without a status response.
STEPS_SECONDS = (5, 10, 30, 60, 120, 300, 600, 1800)  # Candidate intervals between ticks on the time axis.
NAMED_FAULTS = 45  # Faults are labelled only up to this count; more labels would overlap.
MAX_NINES = 6.0  # The height of the tallest bar.
STYLE: Any = {
    "font.family": "DejaVu Sans", "font.size": 9, "axes.edgecolor": LINE, "axes.labelcolor": QUIET,
    "xtick.color": QUIET, "ytick.color": QUIET, "text.color": INK, "axes.titlesize": 10, "axes.titleweight": "bold",
    "axes.titlelocation": "left", "axes.spines.top": False, "axes.spines.right": False, "legend.frameon": False,
}  # fmt: skip


def draw(path: Path, outcome: Outcome) -> None:
    """Write the chart of a chaos run to `path` as a PNG."""
    plan = outcome.plan
    figures = outcome.figures
    timeline = outcome.timeline
    subtitle = (
        f"{plan.seconds / 60:.3g} min, {plan.members} nodes, {len(timeline.faults)} faults, {figures['requests']:,} requests of "
        f"{plan.people} clients, {figures['asked_per_second']:.0f} a second · {outcome.verdict.checked['operations']:,} operations and "
        f"{figures['events']:,} events checked · seed {plan.seed}"
    )
    with _chart(path, timeline, outcome.verdict, subtitle) as (figure, grid):
        _draw_recoveries(figure.add_subplot(grid[3, 0:5]), timeline)
        _draw_errors(figure.add_subplot(grid[3, 5:9]), timeline)
        _draw_availability(figure.add_subplot(grid[3, 9:]), outcome)


def draw_requirements(
    path: Path, timeline: Timeline, verdict: RunFindings, subtitle: str, rows: Sequence[Row]
) -> None:
    """Write the chart of a `--requirements` run, with its table in the bottom row, to `path` as a PNG."""
    with _chart(path, timeline, verdict, subtitle) as (figure, grid):
        axis = figure.add_subplot(grid[3, :])
        axis.set_axis_off()
        axis.set_ylim(len(rows), -0.3)
        for left, head in zip(COLUMN_LEFTS, HEADS, strict=True):
            axis.text(left, 0, head, fontsize=10, color=QUIET)
        for line, row in enumerate(rows, 1):
            colours = (INK, INK, INK, GOOD if row.result == PASSED else BAD)
            for left, cell, colour in zip(COLUMN_LEFTS, row, colours, strict=True):
                axis.text(left, line, cell, fontsize=12, color=colour)


@contextmanager
def _chart(path: Path, timeline: Timeline, verdict: RunFindings, subtitle: str) -> Iterator[tuple[Any, Any]]:
    """Draw the title and the three upper panels, yield the figure and its grid for the bottom row, and save the chart."""
    lanes = len(timeline.nodes)
    with mpl.rc_context(STYLE):
        figure = plt.figure(figsize=(16, 9.2 + 0.45 * lanes), facecolor="white")
        grid = figure.add_gridspec(
            4, 12, height_ratios=[1.5, 1.5, 1.0 + 0.55 * lanes, 1.7], hspace=0.42, wspace=2.2,
            left=0.055, right=0.985, top=0.89, bottom=0.055,
        )  # fmt: skip
        figure.text(
            0.055, 0.957, verdict.headline, fontsize=17, weight="bold", color=GOOD if verdict.ok else BAD
        )
        figure.text(0.055, 0.932, subtitle, fontsize=10.5, color=QUIET)
        rate = figure.add_subplot(grid[0, :])
        latency = figure.add_subplot(grid[1, :], sharex=rate)
        _draw_calls(rate, latency, timeline)
        _draw_members(figure.add_subplot(grid[2, :], sharex=rate), timeline, timeline.nodes)
        if len(timeline.faults) <= NAMED_FAULTS:
            for axis, fault in itertools.product((rate, latency), timeline.faults):
                axis.axvspan(*_span(timeline, fault), color=BAD, alpha=0.06, lw=0)
        rate.set_xlim(0, timeline.ended - timeline.began)
        yield figure, grid
        figure.savefig(path, dpi=110)
        plt.close(figure)


def _span(timeline: Timeline, fault: InjectedFault) -> tuple[float, float]:
    end = fault.ended or timeline.ended
    return fault.began - timeline.began, max(end, fault.began + 0.2) - timeline.began


def _draw_calls(rate: Any, latency: Any, timeline: Timeline) -> None:
    seconds = timeline.ended - timeline.began
    width = max(1.0, math.ceil(seconds / BINS))
    bins = int(seconds / width) + 1
    good, bad = [0.0] * bins, [0.0] * bins
    took: list[list[float]] = [[] for _ in range(bins)]
    for call in timeline.calls:
        place = int((call.began - timeline.began) / width)
        if 0 <= place < bins:
            if call.answered:
                good[place] += 1 / width
                took[place].append(call.seconds * 1e3)
            else:
                bad[place] += 1 / width
    moments = [place * width for place in range(bins)]
    whole = [one + other for one, other in zip(good, bad, strict=True)]
    rate.fill_between(moments, good, step="post", color=ANSWERED, lw=0, label="answered")
    rate.fill_between(moments, good, whole, step="post", color=BAD, lw=0, label="not answered")
    rate.set_ylim(0)
    rate.set_title("Requests a second")
    ordered = [sorted(values) for values in took]
    xs = [moment + width / 2 for moment in moments]
    for share, colour, name in ((0.99, SLOW, "p99"), (0.5, MEDIAN, "median")):
        ys = [values[int(len(values) * share)] if values else math.nan for values in ordered]
        latency.plot(xs, ys, color=colour, lw=1.1, label=name, marker="." if bins < 120 else "", ms=2.5)
    latency.axhline(P99_MS, color=QUIET, lw=0.8, ls="--", label=f"{P99_MS} ms")
    latency.set_yscale("log")
    latency.yaxis.set_major_formatter(lambda value, _: f"{value:,.0f} ms" if value >= 1 else f"{value} ms")
    latency.yaxis.set_minor_formatter(NullFormatter())
    latency.set_title("Latency")
    for axis in (rate, latency):
        axis.grid(axis="y", color=LINE, lw=0.6)
        axis.set_axisbelow(True)
        axis.tick_params(labelbottom=False, length=0)
        axis.legend(loc="lower right", bbox_to_anchor=(1, 0.98), ncols=3, fontsize=8.5, handlelength=1.2)


def _lanes(timeline: Timeline, member: str) -> list[tuple[float, float, int, bool]]:
    """Merge a member's status samples into spans of (start, duration, term, whether it was the leader)."""
    seen: list[RoleSample] = [sample for sample in timeline.role_samples if sample.member == member]
    lanes: list[tuple[float, float, int, bool]] = []
    for before, after in itertools.pairwise(seen):
        if after.moment - before.moment >= SILENCE_SECONDS:
            continue
        left, leads = before.moment - timeline.began, before.role == "leader"
        width = after.moment - before.moment
        if lanes and lanes[-1][2:] == (before.term, leads) and left - sum(lanes[-1][:2]) < 0.01:
            lanes[-1] = (lanes[-1][0], lanes[-1][1] + width, before.term, leads)
        else:
            lanes.append((left, width, before.term, leads))
    return lanes


def _draw_members(life: Any, timeline: Timeline, members: Sequence[str]) -> None:
    named = len(timeline.faults) <= NAMED_FAULTS
    for row, member in enumerate(members):
        for left, width, term, leads in _lanes(timeline, member):
            colour = TERM_COLOURS[term % len(TERM_COLOURS)]
            life.broken_barh([(left, width)], (row - 0.02, 0.34), color=colour, lw=0)
            if leads:
                life.broken_barh([(left, width)], (row + 0.08, 0.14), color=INK, lw=0)
        suffered = [fault for fault in timeline.faults if member in fault.members]
        free_from = [-math.inf, -math.inf]
        for fault in suffered:
            left, right = _span(timeline, fault)
            life.broken_barh([(left, right - left)], (row - 0.17, 0.11), color=_colour(fault.kind), lw=0)
            if named:
                level = 0 if left >= free_from[0] else 1
                free_from[level] = left + len(fault.kind) * (timeline.ended - timeline.began) / 190
                life.text(left, row - 0.2 - 0.17 * level, fault.kind, fontsize=7.5, color=_colour(fault.kind))
    _draw_outside(life, timeline, len(members), named)
    names = list(members)
    if any(not fault.members for fault in timeline.faults):
        names.append("clients")
    life.set_yticks([row + 0.15 for row in range(len(names))], names, fontsize=11, color=INK)
    life.set_ylim(len(names) - 0.5, -0.6)
    life.tick_params(length=0)
    life.spines["left"].set_visible(False)
    life.set_title("Nodes, coloured by Raft term")
    step = next((each for each in STEPS_SECONDS if timeline.ended - timeline.began <= 10 * each), 3600)
    life.xaxis.set_major_locator(MultipleLocator(step))
    life.xaxis.set_major_formatter(lambda value, _: f"{int(value) // 60}:{int(value) % 60:02}")
    legend: list[Any] = [Line2D([], [], color=INK, lw=4, label="leader")]
    labels = {colour: label for label, (colour, _) in FAULT_COLOURS.items()} | {OTHER_FAULTS: "other fault"}
    used = {_colour(fault.kind) for fault in timeline.faults}
    legend += [Patch(color=colour, label=label) for colour, label in labels.items() if colour in used]
    life.legend(
        handles=legend, loc="lower right", bbox_to_anchor=(1, 0.99), ncols=6, fontsize=8.5, handlelength=1.2
    )


def _draw_outside(life: Any, timeline: Timeline, row: int, named: bool) -> None:
    """Draw the faults that target no member, such as a crash of the webhook receiver."""
    label_offsets = itertools.cycle((0.06, 0.38, -0.11))  # Neighbouring labels must not overlap.
    for fault in timeline.faults:
        if not fault.members:
            left, right = _span(timeline, fault)
            life.broken_barh([(left, right - left)], (row + 0.1, 0.11), color=_colour(fault.kind), lw=0)
            if named:
                life.text(
                    left, row + next(label_offsets), fault.kind, fontsize=7.5, color=_colour(fault.kind)
                )


def _colour(kind: str) -> str:
    return next((colour for colour, kinds in FAULT_COLOURS.values() if kind in kinds), OTHER_FAULTS)


def _draw_recoveries(axis: Any, timeline: Timeline) -> None:
    """Plot the recovery times after leader faults: one dot per sample, and a bar for the median.

    The documented targets assume an idle machine and one failing member at a time, so these times may exceed them.
    """
    rows = (
        ("killed", service.LEADER_GONE),
        ("hung", service.LEADER_SILENT),
        ("transfer", service.HANDED_OVER),
    )
    for row, (name, kinds) in enumerate(rows):
        values = sorted(value * 1e3 for value in service.recoveries(timeline.calls, timeline.faults, kinds))
        spots = [row + ((number * 0.618) % 1 - 0.5) * 0.45 for number in range(len(values))]
        axis.scatter(values, spots, s=22, color=ANSWERED, edgecolor=INK, lw=0.5, zorder=3)
        if values:
            middle = statistics.median(values)
            axis.plot([middle, middle], [row - 0.36, row + 0.36], color=INK, lw=2, zorder=4)
            axis.text(middle, row - 0.4, f"{middle:,.0f} ms", fontsize=8.5, ha="center", va="bottom")
        axis.text(-0.01, row, f"{name}\n{len(values)} times", transform=axis.get_yaxis_transform(), ha="right",
                  va="center", fontsize=8.5, color=QUIET)  # fmt: skip
    axis.set_xscale("log")
    axis.set_xlim(10, max(3000.0, axis.get_xlim()[1]))
    axis.set_ylim(len(rows) - 0.4, -0.8)
    axis.set_yticks([])
    axis.spines["left"].set_visible(False)
    axis.xaxis.set_major_formatter(lambda value, _: f"{value:,.0f} ms")
    axis.grid(axis="x", color=LINE, lw=0.6)
    axis.set_title("From a fault of the leader to the first acknowledged write")


def _draw_errors(axis: Any, timeline: Timeline) -> None:
    counts = Counter(call.result for call in timeline.calls if not call.answered)
    rows = counts.most_common(6)
    for row, (name, count) in enumerate(rows):
        axis.barh(row, count, height=0.45, color=BAD, alpha=0.75)
        axis.text(0, row - 0.33, f" {name}: {count:,}", fontsize=8.5, va="bottom")
    if not rows:
        axis.text(0.5, 0.5, "none", transform=axis.transAxes, ha="center", va="center", color=GOOD)
    axis.set_ylim(max(len(rows), 3) - 0.5, -0.8)
    axis.set_xticks([])
    axis.set_yticks([])
    axis.spines["left"].set_visible(False)
    axis.spines["bottom"].set_visible(False)
    axis.set_title("Not answered, by kind")


def _draw_availability(axis: Any, outcome: Outcome) -> None:
    figures = outcome.figures
    shares = {
        "healthy nodes\n(judged)": (figures["healthy"]["served"], figures["healthy"]["asked"]),
        "Python client, also\nwithout a majority": (figures["library_answered"], figures["library_calls"]),
    }
    for row, (name, (share, requests)) in enumerate(shares.items()):
        height = min(service.nines(share, requests), MAX_NINES)
        axis.bar(row, height, width=0.55, color=ANSWERED if row == 0 else "#5b86b5")
        shown = service.percent(share)
        axis.text(row, height + 0.08, shown, ha="center", fontsize=9, weight="bold")
        axis.text(row, -0.18, name, ha="center", va="top", fontsize=8.5, color=QUIET)
    axis.set_ylim(0, MAX_NINES + 0.7)
    axis.set_xlim(-0.6, 1.6)
    axis.set_xticks([])
    axis.set_yticks(range(0, 7, 1))
    axis.tick_params(length=0)
    axis.grid(axis="y", color=LINE, lw=0.6)
    axis.set_axisbelow(True)
    axis.set_title(f"{service.describe_downtime(figures)} without service\nAnswered requests, in nines")
