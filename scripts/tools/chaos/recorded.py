"""Stores measurements and test counts, and renders them into docs/operating/reliability.md.

`docs/results/requirements-3.json` and `requirements-5.json` hold the last `./scripts/chaos --requirements --record`.
`docs/results/storms.jsonl` holds the newest run of random faults for each number of nodes
(`./scripts/chaos --record`). `docs/results/targets-3.json` and `docs/results/targets-5.json` hold the failover times from
`./scripts/chaos --targets --record`. `docs/results/simulation-*.json` hold the results of the simulated seeds.

`./scripts/chaos --draw` regenerates the marked blocks of the document, and `tests/docs` fails if they are out of date.
"""

import json
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from scripts.tools.chaos import targets
from scripts.tools.chaos.service import describe_downtime, percent
from scripts.tools.machine_speed import SLOW_CORE_MS
from scripts.tools.simulator import record as records

DOCS = Path(__file__).resolve().parents[3] / "docs"
RESULTS = DOCS / "results"
CHAOS_RUNS = RESULTS / "storms.jsonl"
RELIABILITY = DOCS / "operating" / "reliability.md"
PAGES = (RELIABILITY, DOCS.parent / "README.md")
_BLOCK = re.compile(r"(<!-- drawn: (\w+) -->\n)(.*?)(<!-- end -->)", re.DOTALL)
SHOWN = {  # Maps each case of `targets` to its label in the documentation and the measurement shown there.
    "kill": ("The leader is killed", "first write"),
    "minority": ("A minority is killed, with the leader", "first write"),
    "distant-150": ("The same, with nodes 150 ms apart and unequal logs", "first write"),
    "distant-300": ("The same, 300 ms apart", "first write"),
    "stop": ("The leader hangs", "first write"),
    "cut": ("The leader is cut off", "first write"),
    "restart": ("A node restarts", "longest call"),
    "transfer": ("Leadership is transferred", "longest call"),
}
KEPT = (
    "faults", "requests", "raw_requests", "raw_answered", "library_calls", "library_answered", "events", "webhook_deliveries",
    "asked_per_second", "memory_mib", "healthy", "not_judged", "measured_seconds", "seconds_without_service",
)  # fmt: skip
NODE_COUNTS = (3, 5)
Run = dict[str, Any]


def keep(result: Mapping[str, Any], path: Path = CHAOS_RUNS) -> None:
    """Store a chaos run, whether it passed or failed, in place of the last one with as many nodes."""
    plan = result["plan"]
    failures = [*result["violations"], *result["check_errors"]]
    row = {
        "date": datetime.now(UTC).date().isoformat(),
        "release": records.release_name(),
        "verdict": result["verdict"],
        "violations": len(failures),
        "violated": _first_lines(failures),
        "seconds": plan["seconds"],
        "members": plan["members"],
        "network": plan["network"],
        "seed": plan["seed"],
        "possible_faults": plan["faults"],
        "overlapping": plan["overlapping"],
        "operations": result["checked"]["operations"],
        "settle_seconds": plan["settle_seconds"],
        "archived": result["checked"].get("archived", 0),
        **{name: result[name] for name in KEPT},
    }
    runs = chaos_runs(path) | {row["members"]: row}
    path.write_text("".join(json.dumps(runs[nodes]) + "\n" for nodes in sorted(runs)), encoding="utf-8")


def requirements_path(nodes: int, folder: Path = RESULTS) -> Path:
    """Return the file with the recorded `--requirements` run on this many nodes."""
    return folder / f"requirements-{nodes}.json"


def keep_requirements(result: Mapping[str, Any], folder: Path = RESULTS) -> None:
    """Store a `--requirements` run, whether it passed or failed, in place of the last one with as many nodes."""
    run = {"release": records.release_name(), **result}
    for name in ("violations", "check_errors"):
        run[name] = _first_lines(result[name])
    path = requirements_path(result["plan"]["nodes"], folder)
    path.write_text(json.dumps(run, indent=1) + "\n", encoding="utf-8")


def requirement_runs(folder: Path = RESULTS) -> dict[int, Run]:
    """Return the recorded `--requirements` runs by number of nodes."""
    paths = {nodes: requirements_path(nodes, folder) for nodes in NODE_COUNTS}
    return {nodes: json.loads(path.read_bytes()) for nodes, path in paths.items() if path.exists()}


def _first_lines(messages: Sequence[str]) -> list[str]:
    """Shorten the messages for a record. Their other lines are the nodes' logs, which stay in the run's report."""
    return [message.partition("\n")[0] for message in messages[:10]]


def chaos_runs(path: Path = CHAOS_RUNS) -> dict[int, Run]:
    """Return the recorded chaos runs by number of nodes."""
    if not path.exists():
        return {}
    runs = map(json.loads, path.read_text(encoding="utf-8").splitlines())
    return {run["members"]: run for run in runs}


def draw(document: str) -> str:
    """Return `document` with its generated blocks rendered from the stored results."""
    blocks: dict[str, Callable[[], str]] = {
        "requirements": lambda: requirements_table(requirement_runs()),
        "machine": lambda: _machine_for_readme(requirement_runs()),
        "conditions": lambda: conditions_table(requirement_runs()),
        "targets": _targets,
        "chaos": lambda: chaos_table(chaos_runs()),
        "simulated": lambda: simulation_summary(records.load(records.PUBLISHED)),
    }
    return _BLOCK.sub(lambda found: f"{found[1]}{blocks[found[2]]()}\n{found[4]}", document)


def requirements_table(runs: Mapping[int, Run]) -> str:
    """Render the four requirements, with one column for each number of nodes."""
    if not runs:
        return "Not recorded yet."
    heads = [
        "Requirement",
        "Passes if",
        *(f"{nodes} nodes, version {run['release']}" for nodes, run in runs.items()),
    ]
    lines = [f"| {' | '.join(heads)} |", "|---" * len(heads) + "|"]
    for rows in zip(*(run["requirements"] for run in runs.values()), strict=True):
        cells = [f"**{row['result']}**: {row['measured']}" for row in rows]
        lines.append(f"| {rows[0]['requirement']} | {rows[0]['condition']} | {' | '.join(cells)} |")
    return "\n".join(lines)


def _machine_for_readme(runs: Mapping[int, Run]) -> str:
    link = "docs/operating/reliability.md#the-machine"
    return f"These figures were measured on [{_machines(runs.values())}]({link})."


def conditions_table(runs: Mapping[int, Run]) -> str:
    """Define a slow core, and render the machine's speed during each `--requirements` run."""
    lines = [
        f"A *slow core* needs {SLOW_CORE_MS} ms for a fixed piece of Python, which each run times before the nodes "
        f"start. The runs above had {_machines(runs.values())}:",
        "",
        "| Run | Time for that piece | Speed of one core | The load generator's own delay, p99 |",
        "|---|---|---|---|",
    ]
    for nodes, run in runs.items():
        work_ms = run["python_work_ms"]
        speed = f"{SLOW_CORE_MS / work_ms:.1f} slow cores"
        lines.append(f"| {nodes} nodes | {work_ms} ms | {speed} | {run['generator_lag_p99_ms']:g} ms |")
    return "\n".join(lines)


def _machines(runs: Iterable[Run]) -> str:
    return "; ".join(dict.fromkeys(run["machine"] for run in runs))


def _targets() -> str:
    paths = [path for members in NODE_COUNTS if (path := RESULTS / f"targets-{members}.json").exists()]
    results = [json.loads(path.read_text(encoding="utf-8")) for path in paths]
    if not results:
        return "Not measured yet."
    heads = [f"{result['members']} nodes, version {result['release']}" for result in results]
    lines = [
        f"| Event | Time | {' | '.join(heads)} |",
        "|---|---|" + "---|" * len(results),
    ]
    for name, (event, what) in SHOWN.items():
        cells = [_spread(result["rows"].get(name), what) for result in results]
        if any(cells):
            lines.append(f"| {event} | {what} | {' | '.join(cells)} |")
    planned = [
        row for result in results for name, row in result["rows"].items() if targets.CASES[name].gentle
    ]
    failed = sum(row["library_failed"] for row in planned)
    calls = sum(row["library_calls"] for row in planned)
    return "\n".join(
        [
            f"Each cell shows the median and the slowest time in milliseconds, measured on {_machines(results)}:",
            "",
            *lines,
            "",
            f"During restarts and transfers, {failed} of {calls:,} calls of the Python client failed.",
        ]
    )


def _spread(row: Mapping[str, Any] | None, what: str) -> str:
    if row is None:
        return ""
    times = f"{row['seen'][what]['median_ms']:.0f} / {row['seen'][what]['max_ms']:.0f}"
    return times if row["met"] else f"{times}, **missed its target**"


def chaos_table(runs: Mapping[int, Run]) -> str:
    """Render a table with one column for each number of nodes."""
    if not runs:
        return "Not recorded yet."
    columns = [_chaos_column(run) for run in runs.values()]
    lines = [
        f"| | {' | '.join(f'{nodes} nodes' for nodes in runs)} |",
        "|---|" + "---|" * len(runs),
        *(f"| {title} | {' | '.join(column[title] for column in columns)} |" for title in columns[0]),
    ]
    return "\n".join(lines)


def _chaos_column(run: Run) -> dict[str, str]:
    memory = max(at_end for _, at_end, _ in run["memory_mib"].values())
    healthy = run["healthy"]
    return {
        "Version": run["release"],
        "Minutes": f"{run['seconds'] / 60:g}",
        "Operations per second": f"{run['asked_per_second']:.0f}",
        "Faults": f"{sum(run['faults'].values())} of {len(run['faults'])} kinds, "
        + ("overlapping" if run["overlapping"] else "one at a time"),
        "**Violations**": "; ".join([f"**{run['violations']}**", *run["violated"]]),
        "**Answered by healthy nodes;** 99.9 % are required": f"**{percent(healthy['served'])}** of {healthy['asked']:,}",
        "Calls of the Python client answered": f"{percent(run['library_answered'])} of {run['library_calls']:,}",
        "HTTP requests answered, including those to cut-off nodes": f"{percent(run['raw_answered'])} of {run['raw_requests']:,}",
        "Time in which no client got an answer": describe_downtime(run)
        if "measured_seconds" in run
        else "not measured",
        "Highest memory use of a node at the end": f"{memory} MiB, with {run['archived']:,} bookings archived",
        "Not judged": ", ".join(run["not_judged"]) or "nothing",
    }


def simulation_summary(record: records.Record) -> str:
    """Render the long simulation as a table."""
    triggered = len(record.failpoints)
    return (
        "| Version | Simulated hours | Seeds | Faults | Failpoints triggered | Operations and reads checked | Violations |\n"
        "|---|---|---|---|---|---|---|\n"
        f"| {record.release} | {record.simulated_hours:.1f} | {record.count:,} "
        f"| {sum(record.faults.values()):,} of {len(record.faults)} kinds "
        f"| {triggered} of {triggered + len(record.failpoints_never_struck)} "
        f"| {record.operations + record.reads:,} | **{len(record.violations)}** |"
    )


def redraw() -> bool:
    """Regenerate the tables of PAGES and return whether any page changed."""
    has_changed = False
    for page in PAGES:
        before = page.read_text(encoding="utf-8")
        after = draw(before)
        page.write_text(after, encoding="utf-8")
        has_changed |= after != before
    return has_changed
