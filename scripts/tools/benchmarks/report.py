"""Formats the benchmark report: result tables, targets and the final verdict."""

import os
import platform
from collections.abc import Sequence
from importlib.metadata import version
from pathlib import Path

import msgspec
from msgspec import Struct

from scripts.benchmark import GOAL_CASES
from scripts.tools.benchmarks import paired
from scripts.tools.benchmarks.goals.table import GOALS, case_of, shown
from scripts.tools.benchmarks.over_http import quantile
from scripts.tools.machine_speed import python_work_ms


class Target(Struct):
    """A performance target, the measured value, and whether the target was met."""

    name: str
    wanted: str
    got: str
    met: bool


class Machine(Struct):
    """The machine on which the benchmark ran."""

    cores: int
    python: str
    system: str
    aiohttp: str
    sync_p50_ms: float
    sync_p99_ms: float
    load_before: float
    load_after: float
    work_before_ms: float  # CPU time of the reference workload, `machine_speed.python_work_ms`.
    work_after_ms: float


class Report(Struct):
    """All results of a benchmark run, as written by --json."""

    machine: Machine
    seconds: float
    targets: list[Target]
    violations: list[str]
    series: list[paired.Series] = []
    figures: dict[str, float] = {}  # Metric values, keyed like `GOALS`.
    not_judged: list[str] = []  # The targets that the run did not measure, and the peers that it left out.

    @property
    def meets_targets(self) -> bool:
        """Return whether the run had targets, and measured and met all of them."""
        return bool(self.targets) and all(target.met for target in self.targets) and not self.not_judged


def machine(sync_ms: list[float], load_before: float, work_before_ms: float) -> Machine:
    """Return a description of this machine, including its load and speed after the run."""
    return Machine(
        os.cpu_count() or 0,
        platform.python_version(),
        f"{platform.system()} {platform.release()}",
        version("aiohttp"),
        quantile(sync_ms, 0.5),
        quantile(sync_ms, 0.99),
        load_before,
        os.getloadavg()[0],
        work_before_ms,
        python_work_ms(),
    )


def targets_of(measured: dict[str, float]) -> list[Target]:
    """Evaluate the targets of the cases that ran."""
    return [
        Target(f"{case_of(key)}: {goal.title}", goal.wanted, shown(measured[key]), goal.met(measured[key]))
        for key, goal in GOALS.items()
        if key in measured and goal.wanted
    ]


def unmeasured_targets(cases: Sequence[str], measured: dict[str, float]) -> list[str]:
    """Return the keys of these cases' targets that have no measurement."""
    return [
        key for key, goal in GOALS.items() if goal.wanted and case_of(key) in cases and key not in measured
    ]


def tables(report: Report) -> str:
    """Format the results as text tables."""
    here = report.machine
    lines = [
        "",
        f"{here.cores} cores, {here.system}, Python {here.python}, aiohttp {here.aiohttp}; load average "
        f"{here.load_before:.1f} before, {here.load_after:.1f} after",
        f"fdatasync of 4 KiB: p50 {here.sync_p50_ms:.2f} ms, p99 {here.sync_p99_ms:.2f} ms; a fixed piece of Python: "
        f"{here.work_before_ms:.0f} ms of CPU before, {here.work_after_ms:.0f} ms after",
    ]
    rows: list[tuple[str, ...]]
    heads: tuple[str, ...]
    if report.series:
        heads, *rows = paired.rows(report.series)
        lines += ["", *columns(heads, rows)]
    rows = [
        (f"{case_of(key)}: {GOALS[key].title}", shown(value))
        for key, value in report.figures.items()
        # The office case prints its own tables, without the open pages, the bell and the feed.
        if not GOALS[key].wanted
        and (case_of(key) != "office" or key.startswith(("office.pages.", "office.bell.", "office.feed.")))
    ]
    if rows:
        lines += ["", *columns(("figure", "measured"), rows)]
    return "\n".join(lines)


def columns(heads: tuple[str, ...], rows: Sequence[tuple[str, ...]]) -> list[str]:
    """Format a table as lines. The first column and the text columns are left-aligned, the others right-aligned."""
    widths = [max(len(row[i]) for row in [heads, *rows]) for i in range(len(heads))]
    left = {i for i, head in enumerate(heads) if i == 0 or head == "system"}

    def line(row: tuple[str, ...]) -> str:
        words = [text.ljust(widths[i]) if i in left else text.rjust(widths[i]) for i, text in enumerate(row)]
        return "  ".join(words).rstrip()

    return [line(heads), "  ".join("-" * width for width in widths), *map(line, rows)]


def conclusion(report: Report, *, check: bool) -> str:
    """Format the targets and violations, with the verdict on the last line. With `check`, the targets decide it too."""
    lines = [""]
    for target in report.targets:
        lines.append(
            f"{'met   ' if target.met else 'MISSED'}  {target.name}: {target.got} (wanted {target.wanted})"
        )
    lines += [f"VIOLATED  {text}" for text in report.violations]
    met = sum(target.met for target in report.targets)
    speed = f"; {met} of {len(report.targets)} speed targets met" if report.targets else "; no speed target"
    if report.not_judged:
        speed += f"; NOT JUDGED: {', '.join(report.not_judged)}"
    ran = len(report.series) + len(set(map(case_of, report.figures)) & set(GOAL_CASES))
    if report.violations:
        lines.append(f"bench: VIOLATED: {len(report.violations)} violations in {ran} runs{speed}")
    elif check and not report.meets_targets:
        lines.append(f"bench: FAILED --check, but nothing violated in {ran} runs{speed}")
    else:
        lines.append(f"bench: nothing violated in {ran} runs{speed}")
    return "\n".join(lines)


def write_json(report: Report, path: Path) -> None:
    """Write the full report to `path` as JSON."""
    path.write_bytes(msgspec.json.format(msgspec.json.encode(report)) + b"\n")
