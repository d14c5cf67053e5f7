"""Stores the latest recorded run of each benchmark case, and generates the documentation's tables and chart from them."""

import re
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
from html import escape
from pathlib import Path
from statistics import median

import msgspec

from scripts.benchmark import STORES
from scripts.tools.benchmarks import paired
from scripts.tools.benchmarks.goals.published import TABLES
from scripts.tools.benchmarks.goals.table import SHAPES, case_of, shown
from scripts.tools.benchmarks.paired import CONSTANT, OURS, Series
from scripts.tools.benchmarks.report import Machine, Report
from scripts.tools.cluster.cluster import ROOT

DOCS = ROOT / "docs"
RESULTS = "results/performance.json"
CHART = "results/performance.svg"
PAGE = "operating/performance.md"
CASES = ("book", "availability", "history", "mix")
NOTHING = "Not measured."
_BLOCK = re.compile(r"(<!-- drawn: (\w+) -->\n).*?(<!-- end -->)", re.DOTALL)


class Run(msgspec.Struct):
    """One run in the results file. Each case comes from a single run, because results of different runs are not comparable."""

    date: str
    version: str
    arguments: str
    machine: Machine
    figures: dict[str, float]
    series: list[Series]


def _runs(docs: Path) -> list[Run]:
    return msgspec.json.decode((docs / RESULTS).read_bytes(), type=list[Run])


def record(report: Report, version: str, arguments: str, docs: Path = DOCS) -> None:
    """Replace the recorded figures of the cases in `report`, and regenerate the performance page and chart."""
    runs = _runs(docs)
    cases = set(map(case_of, report.figures))
    for run in runs:
        run.figures = {key: value for key, value in run.figures.items() if case_of(key) not in cases}
        run.series = [series for series in run.series if series.case not in cases]
    today = datetime.now(UTC).date().isoformat()
    runs.append(Run(today, version, arguments, report.machine, report.figures, report.series))
    (docs / RESULTS).write_bytes(msgspec.json.encode([run for run in runs if run.figures]) + b"\n")
    draw(docs)


def draw(docs: Path = DOCS) -> None:
    """Write the performance page and chart from the recorded run."""
    for path, text in drawn(docs).items():
        path.write_text(text, encoding="utf-8")


def drawn(docs: Path = DOCS) -> dict[Path, str]:
    """Return the generated contents of the performance page and chart, keyed by path."""
    runs = _runs(docs)
    by_case = {case_of(key): run for run in runs for key in run.figures}
    picture = f"![Requests per second for each system; the table has the figures](../{CHART})"
    blocks = {
        "run": _method(runs),
        **{name: _figures(titles, runs) for name, titles in TABLES.items()},
        "scaling": _scaling(by_case["scaling"]),
        "peers": f"{picture}\n\n{_side_by_side(by_case['book'])}",
    }
    page = (docs / PAGE).read_text(encoding="utf-8")
    page = _BLOCK.sub(lambda found: f"{found[1]}{blocks[found[2]]}\n{found[3]}", page)
    return {docs / PAGE: page, docs / CHART: _chart(by_case["book"])}


def _table(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = [f"| {' | '.join(row)} |" for row in rows]
    return "\n".join([f"| {' | '.join(heads)} |", "|---" * len(heads) + "|", *lines]) if lines else NOTHING


def _name(system: str, run: Run) -> str:
    if system in (*STORES, CONSTANT):
        return "baseline" if system == CONSTANT else system
    return f"Deskraft {run.version}"


def _figures(titles: dict[str, str], runs: list[Run]) -> str:
    """Render the figures with these keys and titles. Each row names its release, because the cases are recorded separately."""
    rows = [
        (title, shown(run.figures[key]), f"`{case_of(key)}`", run.version)
        for key, title in titles.items()
        for run in runs
        if key in run.figures
    ]
    return _table(("Figure", "Measured", "Case", "Version"), rows)


def _scaling(run: Run) -> str:
    figures = run.figures
    rows = []
    for shape, (voters, learners) in SHAPES.items():
        if rate := figures.get(f"scaling.{shape}.rate"):
            ratio = rate / figures["scaling.three.rate"]
            lowest, highest = (figures[f"scaling.{shape}.{key}"] for key in ("lowest", "highest"))
            spread = f"{lowest:.2f}–{highest:.2f}" if highest > lowest else ""
            rows.append((str(voters), str(learners), shown(rate), f"{ratio:.2f}", spread))
    return _table(
        ("Voters", "Learners", f"Reads/s in {run.version}", "× three voters", "That ratio in single rounds"),
        rows,
    )


def _side_by_side(run: Run) -> str:
    rows = []
    by_name = {(each.system, each.case): each for each in run.series}
    for system in dict.fromkeys(
        each.system for each in run.series if each.system in (OURS, *STORES, CONSTANT)
    ):
        row = [_name(system, run)]
        for case in CASES:
            if (series := by_name.get((system, case))) is None:
                row.append("")
                continue
            cpu = median(paired.ratios(series.cpu_ms, by_name[CONSTANT, case].cpu_ms))
            row.append(f"**{median(series.per_second):,.0f}** / {median(series.p99_ms):.0f} / {cpu:.1f}")
        rows.append(row)
    keys = [f"{case}.lead" for case in CASES]
    leads = [shown(round(run.figures[key], 2)) if key in run.figures else "" for key in keys]
    rows.append([f"{_name(OURS, run)}, × the best peer", *leads])
    return _table(("System", *(f"`{case}`" for case in CASES)), rows)


def _method(runs: list[Run]) -> str:
    """List the commands of the runs, under their version and machine."""
    commands: dict[str, list[str]] = {}
    sync_ms = median(run.machine.sync_p50_ms for run in runs)
    for run in runs:
        setting = f"Version {run.version} ran on {run.machine.cores} cores with Python {run.machine.python}:"
        commands.setdefault(setting, []).append(f"- `./scripts/bench {run.arguments} --record`")
    lists = ["\n".join([setting, "", *lines]) for setting, lines in commands.items()]
    return "\n\n".join([*lists, f"A disk sync took {sync_ms:.2f} ms."])


def _chart(run: Run) -> str:
    """Return an SVG bar chart with one scale for all cases. The output is plain text, so a test can compare it."""
    left, width, step = 150, 480, 20
    bars = [each for each in run.series if each.system in (OURS, *STORES)]
    scale = width / max(median(each.per_second) for each in bars)
    parts, y = [], 0
    for case in CASES:
        y += step + 10
        parts.append(f'<text x="10" y="{y}" font-weight="bold">{case}, requests/s</text>')
        for series in (each for each in bars if each.case == case):
            y += step
            rate, colour = median(series.per_second), "#1f6feb" if series.system == OURS else "#8c959f"
            parts.append(
                f'<text x="{left - 8}" y="{y}" text-anchor="end">{escape(_name(series.system, run))}</text>'
                f'<rect x="{left}" y="{y - 12}" width="{rate * scale:.0f}" height="15" fill="{colour}"/>'
                f'<text x="{left + rate * scale + 6:.0f}" y="{y}">{rate:,.0f}</text>'
            )
    return "\n".join(
        [
            f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 730 {y + step}" font-family="sans-serif" font-size="13">',
            f"<title>Requests a second, {run.date}</title>",
            '<rect width="100%" height="100%" fill="#fff"/>',
            *parts,
            "</svg>\n",
        ]
    )
