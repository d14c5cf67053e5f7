"""Stores measurements and test counts, and renders them into docs/operating/reliability.md.

`docs/results/storms.jsonl` has the newest recorded storm of each kind (`./scripts/chaos --record`), `docs/results/targets-3.json` and
`docs/results/targets-5.json` what `./scripts/chaos --targets --record` measured, `docs/results/simulation-campaign.json` the simulated seeds.
`./scripts/chaos --draw` replaces the marked blocks of the document; `tests/docs` fails when it would change them.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from scripts.tools.chaos import targets

DOCS = Path(__file__).resolve().parents[3] / "docs"
RESULTS = DOCS / "results"
STORMS = RESULTS / "storms.jsonl"
RELIABILITY = DOCS / "operating" / "reliability.md"
_BLOCK = re.compile(r"(<!-- drawn: (\w+) -->\n)(.*?)(<!-- end -->)", re.DOTALL)
HOUR_SECONDS = 3600
SHOWN = {  # the page's name for a case of `targets`, and which of its times it shows
    "kill": ("The leader is killed", "first write"),
    "minority": ("A minority is killed, with the leader", "first write"),
    "stop": ("The leader hangs", "first write"),
    "cut": ("The leader is cut off", "first write"),
    "restart": ("A member restarts", "longest call"),
    "transfer": ("Leadership is transferred", "longest call"),
}
KEPT = (
    "faults", "requests", "raw_requests", "raw_answered", "library_calls", "library_answered", "events", "webhook_deliveries",
    "asked_per_second", "after_kill_of_leader", "after_silence_of_leader", "after_handing_over", "memory_mib",
)  # fmt: skip


def keep(result: Mapping[str, Any], path: Path = STORMS) -> None:
    """Store a storm, whatever its verdict, in place of the last one of its kind."""
    plan = result["plan"]
    row = {
        "date": datetime.now(UTC).date().isoformat(),
        "verdict": result["verdict"],
        "violations": len(result["violations"]),
        "violated": result["violations"][:10],
        "seconds": plan["seconds"],
        "members": plan["members"],
        "network": plan["network"],
        "seed": plan["seed"],
        "overlapping": plan["overlapping"],
        "operations": result["checked"]["operations"],
        "settle_seconds": plan["settle_seconds"],
        "archived": result["checked"].get("archived", 0),
        **{name: result[name] for name in KEPT},
    }
    rows = [*(other for other in storms(path) if _is_hour(other) != _is_hour(row)), row]
    path.write_text("".join(json.dumps(each) + "\n" for each in rows), encoding="utf-8")


def _is_hour(row: Mapping[str, Any]) -> bool:
    """Whether it is the kind that the page shows: an hour or more, with one fault at a time."""
    return bool(row["seconds"] >= HOUR_SECONDS and not row["overlapping"])


def storms(path: Path = STORMS) -> list[dict[str, Any]]:
    """All that were recorded, the oldest first."""
    return (
        [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()] if path.exists() else []
    )


def draw(document: str) -> str:
    """The document with its blocks drawn anew."""
    blocks = {"targets": _targets, "hour": _hour, "simulated": _simulated}
    return _BLOCK.sub(lambda found: f"{found[1]}{blocks[found[2]]()}\n{found[4]}", document)


def _targets() -> str:
    paths = [path for members in (3, 5) if (path := RESULTS / f"targets-{members}.json").exists()]
    results = [json.loads(path.read_text(encoding="utf-8")) for path in paths]
    if not results:
        return "Not measured yet."
    where = "; ".join(dict.fromkeys(f"{result['date']} on {result['machine']}" for result in results))
    lines = [
        f"| Event | Time | {' | '.join(str(result['members']) + ' voters' for result in results)} |",
        "|---|---|" + "---|" * len(results),
    ]
    for name, (event, what) in SHOWN.items():
        cells = [_spread(result["rows"].get(name), what) for result in results]
        lines.append(f"| {event} | {what} | {' | '.join(cells)} |")
    planned = [
        row for result in results for name, row in result["rows"].items() if targets.CASES[name].gentle
    ]
    failed, calls = (sum(row[key] for row in planned) for key in ("library_failed", "library_calls"))
    return "\n".join(
        [
            f"Median / slowest in milliseconds, measured {where}:",
            "",
            *lines,
            "",
            f"During restarts and transfers, {failed} of {calls:,} calls of the Python client failed.",
        ]
    )


def _spread(row: Mapping[str, Any] | None, what: str) -> str:
    return f"{row['seen'][what]['median_ms']:.0f} / {row['seen'][what]['max_ms']:.0f}" if row else ""


def _hour() -> str:
    hours = [row for row in storms() if _is_hour(row)]
    if not hours:
        return "Not recorded yet."
    row = hours[-1]
    lines = [
        f"{row['date']}, seed {row['seed']}: {row['members']} members, {row['seconds'] / 60:g} minutes at {row['asked_per_second']:.0f} operations "
        f"per second, {sum(row['faults'].values())} faults of {len(row['faults'])} kinds.",
        "",
        "| Measure | Result |",
        "|---|---|",
        f"| Violations | {': '.join([str(row['violations']), *row.get('violated', ())])} |",
        f"| HTTP requests to running members that were answered | {row['raw_answered']:.4%} of {row['raw_requests']:,} |",
        f"| Calls of the Python client that were answered | {row['library_answered']:.4%} of {row['library_calls']:,} |",
    ]
    if row.get("settle_seconds"):
        held = ", ".join(str(at_end) for _, at_end, _ in row["memory_mib"].values())
        lines.append(f"| Memory at the end, with {row['archived']:,} bookings archived | {held} MiB |")
    for key, what in (
        ("after_kill_of_leader", "the leader was killed"),
        ("after_silence_of_leader", "the leader fell silent"),
        ("after_handing_over", "a leadership transfer"),
    ):
        if row[key]["count"]:
            figures = f"{row[key]['median_ms']:.0f} / {row[key]['max_ms']:.0f} ms"
            lines.append(f"| First write after {what}, median / slowest | {figures} |")
    return "\n".join(lines)


def _simulated() -> str:
    record = json.loads((RESULTS / "simulation-campaign.json").read_text(encoding="utf-8"))
    seeds = sum(last - first + 1 for each in record["seeds"] for first, last in each["ranges"])
    commits = list(dict.fromkeys(each.removesuffix("-dirty") for each in record["versions"]))
    code = f"commit {commits[0]}" if len(commits) == 1 else f"{len(commits)} earlier commits"
    return (
        f"{seeds:,} seeds on {code}: {record['simulated_hours']:.1f} simulated hours, {sum(record['faults'].values()):,} faults of "
        f"{len(record['faults'])} kinds, {record['operations']:,} operations and {record['reads']:,} reads checked, "
        f"{_count([each for each in record['violations'] if not each['mended']])} open violations."
    )


def _count(value: int | Sequence[object] | Mapping[str, object]) -> int:
    return value if isinstance(value, int) else len(value)


def redraw() -> bool:
    """Bring the document up to date; whether that changed it."""
    before = RELIABILITY.read_text(encoding="utf-8")
    after = draw(before)
    RELIABILITY.write_text(after, encoding="utf-8")
    return after != before
