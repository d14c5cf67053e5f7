"""The command line and the report of `./scripts/chaos --requirements`."""

import argparse
import html
import shutil
import signal
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any

import uvloop

from deskraft.client.errors import DeskraftError
from scripts.tools.chaos import recorded, records, report, targets, timeline_chart
from scripts.tools.chaos.requirements import plain_fsync, table
from scripts.tools.chaos.requirements.run import DESCRIPTORS, Outcome, Plan, run
from scripts.tools.cluster.listeners import allow_descriptors
from scripts.tools.machine_speed import free_slow_cores

# By number of nodes. In a shorter run, the calls that are judged after one fault would meet the next.
MIN_MINUTES = {3: 1.0, 5: 1.5}
MAX_MINUTES = 5.0  # After that, a person's history may outgrow one page.
# By number of nodes. With fewer free slow cores, the nodes and the load are likely to miss the limits on time.
NEEDED_SLOW_CORES = {3: 1.5, 5: 3.5}
NOTABLE_LAG_MS = table.P99_MS / 10
INTERRUPTED = 130


def _arguments(argv: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="./scripts/chaos --requirements",
        description=f"{Plan.people} people make {Plan.calls_per_second:g} calls a second to a new cluster, and some race for one "
        "seat. Each node in turn is killed and returns; then the leader and a follower hang. It takes about three minutes, "
        "and needs two idle cores, or four with five nodes.",
        epilog="The last line is the verdict; it exits 0 only when all four requirements passed.",
    )
    parser.add_argument(
        "--nodes", type=int, choices=(3, 5), default=Plan.nodes, help="the number of nodes (default 3)"
    )
    parser.add_argument(
        "--minutes",
        type=float,
        default=Plan.seconds / 60,
        metavar="M",
        help="the duration of the load (default %(default)s)",
    )
    parser.add_argument(
        "--seed",
        type=int,
        default=Plan.seed,
        metavar="N",
        help="the seed of the people's choices (default %(default)s)",
    )
    parser.add_argument(
        "--report",
        type=Path,
        default=Path("build/chaos"),
        metavar="DIR",
        help="where report.html, timeline.png, history.jsonl and result.json go (default build/chaos)",
    )
    parser.add_argument(
        "--record", action="store_true", help="put the result into docs/operating/reliability.md"
    )
    arguments = parser.parse_args(argv)
    min_minutes = MIN_MINUTES[arguments.nodes]
    if not min_minutes <= arguments.minutes <= MAX_MINUTES:
        parser.error(
            f"--minutes must be from {min_minutes:g} to {MAX_MINUTES:g} with {arguments.nodes} nodes"
        )
    if arguments.record and arguments.minutes * 60 < Plan.seconds:
        parser.error("a recorded run cannot be shortened: leave out --minutes")
    try:
        arguments.report.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        parser.error(f"--report: {error}")
    return arguments


def _warn_of_small_machine(nodes: int) -> None:
    free = free_slow_cores(processes=nodes + 1)
    needed = NEEDED_SLOW_CORES[nodes]
    if free < needed:
        print(
            f"This machine is probably too small or too busy for {nodes} nodes and their load:\n"
            f"they need the speed of {needed:g} slow cores, and {free:.2f} are free.\n"
            'The load and the limits stay the same, so "Fast" and "A hung node" may fail.\n'
            "Stop other programs, or use a machine with more cores.",
            flush=True,
        )


def _summary(plan: Plan, outcome: Outcome) -> str:
    passed = sum(row.result == table.PASSED for row in outcome.rows)
    return (
        f"{passed} of {len(outcome.rows)} requirements passed on {plan.nodes} nodes, "
        f"with {plan.people} people and {plan.calls_per_second:g} calls a second"
    )


def _generator_note(outcome: Outcome) -> str:
    note = (
        f"The load generator used {outcome.generator_cores * 100:.0f} % of a core. "
        f"The times include its own delay: p99 {outcome.generator_lag_p99_ms:.0f} ms, longest {outcome.generator_lag_max_ms:.0f} ms."
    )
    if outcome.verdict.timing and outcome.generator_lag_p99_ms > NOTABLE_LAG_MS:
        note += " The machine was short of processor time: if other programs were running, stop them and try again."
    return note


def _notes(outcome: Outcome) -> list[str]:
    """Return the conditions of the run that a reader of its times must know."""
    notes = [_generator_note(outcome)]
    if plain_fsync.is_needed():
        notes.append(plain_fsync.NOTICE)
    return notes


def write_results(folder: Path, plan: Plan, outcome: Outcome) -> dict[str, Any]:
    """Write the picture, the report, the history and result.json to `folder`, and return the contents of the last."""
    verdict = outcome.verdict
    result = {
        **verdict.figures(),
        "plan": asdict(plan),
        "latency_judged": "Fast" not in verdict.not_judged,
        "machine": targets.machine(),
        "python_work_ms": round(outcome.python_work_ms),
        "plain_fsync": plain_fsync.is_needed(),
        "requirements": [row._asdict() for row in outcome.rows],
        "generator_lag_p99_ms": outcome.generator_lag_p99_ms,
        "generator_cores": round(outcome.generator_cores, 2),
    }
    records.save_run(folder, outcome.history.operations, result)
    summary = _summary(plan, outcome)
    timeline_chart.draw_requirements(
        folder / "timeline.png", outcome.timeline, verdict, summary, outcome.rows
    )
    report.write_page(
        folder,
        verdict,
        summary,
        summary=report.html_table(table.HEADS, outcome.rows),
        details="".join(f"<p>{html.escape(note)}</p>" for note in _notes(outcome)),
    )
    return result


def main(argv: Sequence[str]) -> int:
    """Run the command. Return 0 if every requirement passed, and 1 otherwise; a usage error exits with 2."""
    arguments = _arguments(argv)
    plan = Plan(nodes=arguments.nodes, seed=arguments.seed, seconds=arguments.minutes * 60)
    if not allow_descriptors(DESCRIPTORS):
        print(f"scripts/chaos: {DESCRIPTORS} open files are needed; raise `ulimit -Hn`", file=sys.stderr)
        return 2
    # Only Linux ends the nodes together with this process, so these signals must clean up as Ctrl-C does.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: signal.raise_signal(signal.SIGINT))
    signal.signal(signal.SIGINT, signal.default_int_handler)  # A shell ignores it in background jobs.
    try:
        _warn_of_small_machine(plan.nodes)
        with tempfile.TemporaryDirectory(prefix="deskraft-chaos-") as folder:
            outcome = uvloop.run(run(plan, Path(folder)))
    except KeyboardInterrupt:
        print("STOPPED before the end: nothing was judged")
        return INTERRUPTED
    except (DeskraftError, TimeoutError, RuntimeError) as error:
        print(f"{error}\nERROR: the set-up failed, so nothing was judged")
        return 1
    result = write_results(arguments.report, plan, outcome)
    if arguments.record:
        recorded.keep_requirements(result)
        recorded.redraw()
    for failure in outcome.verdict.failures[:10]:
        print(failure.partition("\n")[0])  # The report has the details.
    print(f"\n{table.as_text(outcome.rows, shutil.get_terminal_size().columns)}\n")
    print(outcome.verdict.coverage(), *_notes(outcome), sep="\n")
    print(f"picture: {arguments.report / 'timeline.png'}")
    print(f"report: {arguments.report / 'report.html'}")
    print(outcome.verdict.line(_summary(plan, outcome)))
    return 0 if outcome.verdict.ok else 1
