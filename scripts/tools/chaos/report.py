"""The self-contained report of a chaos run: verdict, chart and figures."""

import base64
import html
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from scripts.tools.chaos import timeline_chart
from scripts.tools.chaos.faults import FAULTS
from scripts.tools.chaos.service import describe_downtime, percent
from scripts.tools.chaos.verdict import RunFindings
lazy from scripts.tools.chaos.runner import Outcome

STYLE = """
:root { color-scheme: light; --ink: #1d2733; --quiet: #6b7785; --line: #dfe4ea; --good: #2f7d4f; --bad: #c0392b }
body { font: 15px/1.5 system-ui, sans-serif; color: var(--ink); margin: 2.5rem auto; max-width: 1400px; padding: 0 1.5rem }
h1 { font-size: 1.7rem; margin: 0 } h1.good { color: var(--good) } h1.bad { color: var(--bad) }
h2 { font-size: 1.05rem; margin: 2.2rem 0 .5rem } p.quiet { color: var(--quiet); margin: .2rem 0 1.4rem }
.tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(190px, 1fr)); gap: 1rem; margin: 1.4rem 0 }
.tiles div { border: 1px solid var(--line); border-radius: 10px; padding: .8rem 1rem }
.tiles b { display: block; font-size: 1.35rem; font-weight: 650; font-variant-numeric: tabular-nums }
.tiles span { color: var(--quiet); font-size: .85rem }
img { width: 100%; border: 1px solid var(--line); border-radius: 10px; margin-top: 1rem }
table { border-collapse: collapse; font-variant-numeric: tabular-nums } td, th { padding: .3rem 1.6rem .3rem 0; text-align: left }
th { color: var(--quiet); font-weight: 500; border-bottom: 1px solid var(--line) } .columns td + td { text-align: right }
.columns { display: flex; flex-wrap: wrap; gap: 0 4rem } pre { white-space: pre-wrap; background: #fbeeee; padding: .8rem; border-radius: 8px }
code { background: #f2f4f7; padding: .1rem .3rem; border-radius: 4px }
"""


def write_report(folder: Path, outcome: Outcome, line: str) -> None:
    """Write `timeline.png` and `report.html` to `folder`."""
    timeline_chart.draw(folder / "timeline.png", outcome)
    details = f"""<div class="columns">
{_times(outcome.figures)}
{_counts("Faults", "Kind", outcome.figures["faults"])}
{_honest(outcome.figures["honest"])}
{_counts("Not answered", "Request and result", outcome.figures["errors"])}
{_counts("Checked", "What", {**outcome.verdict.checked, **_heard(outcome.figures)})}
</div>
{_left_out(outcome)}
<h2>To repeat</h2>
<p><code>./scripts/chaos --judge history.jsonl</code> checks the clients' history again.
<code>./scripts/chaos {html.escape(command(outcome.plan))}</code> starts a similar chaos run; its timing will differ.</p>"""
    write_page(folder, outcome.verdict, line, summary=_tiles(outcome), details=details)


def write_page(folder: Path, verdict: RunFindings, line: str, *, summary: str, details: str) -> None:
    """Write `report.html`, with the folder's `timeline.png` between the HTML of `summary` and `details`."""
    image = base64.b64encode((folder / "timeline.png").read_bytes()).decode()
    failures = "".join(f"<pre>{html.escape(text)}</pre>" for text in verdict.failures)
    head = html.escape(verdict.headline)
    page = f"""<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>Deskraft chaos run: {head}</title><style>{STYLE}</style></head><body>
<h1 class="{"good" if verdict.ok else "bad"}">{head}</h1>
<p class="quiet">{html.escape(line)}</p>
{summary}
{f"<h2>Violations and errors</h2>{failures}" if failures else ""}
<img alt="Requests, latency, the nodes' roles and the faults over time" src="data:image/png;base64,{image}">
{details}
</body></html>
"""
    (folder / "report.html").write_text(page, encoding="utf-8")


def command(plan: Any) -> str:
    """Return the command-line arguments that repeat the chaos run of `plan`."""
    words = [
        f"--minutes {plan.seconds / 60:g} --nodes {plan.members} --seed {plan.seed} --every {plan.every_seconds:g}",
        f"--rate {plan.operations_per_second:g} --people {plan.people}",
    ]
    if set(plan.faults) != set(FAULTS):
        words.append(f"--faults {','.join(plan.faults)}")
    words.append(f"--network {plan.network}")
    if plan.settle_seconds:
        words.append(f"--settle-minutes {plan.settle_seconds / 60:g}")
    if not plan.overlapping:
        words.append("--one-at-a-time")
    return " ".join(words)


def _tiles(outcome: Outcome) -> str:
    figures = outcome.figures
    tiles = [
        (percent(figures["healthy"]["served"]), f"of {figures['healthy']['asked']:,} requests to healthy nodes with a majority were answered"),
        (percent(figures["library_answered"]), f"of {figures['library_calls']:,} calls of the Python client, during any fault"),
        (describe_downtime(figures), "without service: clients waited, and none got an answer"),
        (_spread(figures["after_kill_of_leader"]), "to the next write after a killed leader: median, maximum"),
        (_spread(figures["after_silence_of_leader"]), "after a hung or partitioned leader"),
        (_spread(figures["after_handing_over"]), "after a leadership transfer"),
        (f"{figures['asked_per_second']:.0f} a second", f"sent by {figures['clients']} clients; {figures['asked_per_second_wanted']:.0f} planned"),
    ]  # fmt: skip
    return f'<div class="tiles">{"".join(f"<div><b>{html.escape(value)}</b><span>{html.escape(name)}</span></div>" for value, name in tiles)}</div>'


def _left_out(outcome: Outcome) -> str:
    by_reason: dict[str, list[str]] = {}
    for name, reason in outcome.figures["not_injected"].items():
        by_reason.setdefault(reason, []).append(name)
    rows = [(reason, ", ".join(names)) for reason, names in by_reason.items()]
    faults = html_table(("Why", "Faults"), rows) if rows else "<p>Every selected kind was injected.</p>"
    checks = html.escape(", ".join(outcome.checks_not_judged))
    return f"<h2>Not injected</h2>{faults}" + (f"<h2>Not judged</h2><p>{checks}</p>" if checks else "")


def _spread(spread: dict[str, float]) -> str:
    return f"{spread['median_ms']:,.0f}, {spread['max_ms']:,.0f} ms" if spread["count"] else "did not happen"


def _times(figures: dict[str, Any]) -> str:
    names = {
        "latency_ms": "all requests",
        "after_kill_of_leader": "killed leader",
        "after_silence_of_leader": "hung leader",
        "after_handing_over": "leadership transfer",
    }
    rows = [
        (
            title,
            *(
                f"{figures[name].get(key, 0):,.0f}"
                for key in ("count", "median_ms", "p90_ms", "p99_ms", "max_ms")
            ),
        )
        for name, title in names.items()
    ]
    return (
        f"<div><h2>Times in ms</h2>{html_table(('', 'count', 'median', 'p90', 'p99', 'maximum'), rows)}</div>"
    )


def _heard(figures: dict[str, Any]) -> dict[str, int]:
    return {
        "events": figures["events"],
        "node switches of an event reader": figures["moves_of_the_wanderer"],
        "webhook deliveries": figures["webhook_deliveries"],
        "repeated webhook deliveries": figures["webhook_repeats"],
        "responses after the deadline": figures["late"],
    }


def _honest(honest: dict[str, dict[str, Any]]) -> str:
    rows = [
        (kind, f"{counts['asked']:,}", percent(counts["served"]), f"{counts['p99_ms']} ms")
        for kind, counts in sorted(honest.items())
    ]
    return (
        f"<div><h2>Honest requests under abuse</h2>{html_table(('', 'sent', 'answered', 'p99'), rows)}</div>"
        if rows
        else ""
    )


def _counts(title: str, name: str, counts: dict[str, int]) -> str:
    rows = [
        (key.replace("_", " "), f"{count:,}")
        for key, count in sorted(counts.items(), key=lambda each: -each[1] if title != "Checked" else 0)
    ]
    return f"<div><h2>{title}</h2>{html_table((name, ''), rows) if rows else '<p>none</p>'}</div>"


def html_table(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Render a table of plain texts."""
    head = "".join(f"<th>{html.escape(text)}</th>" for text in heads)
    body = "".join(
        f"<tr><td>{html.escape(row[0])}</td>{''.join(f'<td>{html.escape(cell)}</td>' for cell in row[1:])}</tr>"
        for row in rows
    )
    return f"<table><tr>{head}</tr>{body}</table>"
