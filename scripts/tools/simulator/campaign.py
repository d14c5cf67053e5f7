"""The `./scripts/simulate` command, which runs many seeds and prints one verdict.

Each seed is an independent simulation (`world.py`) that runs in a worker process. `--record FILE` accumulates the results in a
file (`record.py`). A failing seed is rerun with a recorder and reported with a summary line, the last steps, a chart and the
command that reproduces it. `--minimise` removes the faults that are not needed to reproduce the failure.
"""

import argparse
import gc
import multiprocessing
import os
import secrets
import signal
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from itertools import count, islice
from multiprocessing.pool import Pool
from pathlib import Path

from scripts.tools import product
from scripts.tools.measuring import locked
from scripts.tools.seeds import seed_of_release
from scripts.tools.simulator import long_campaign
from scripts.tools.simulator import record as records
from scripts.tools.simulator.minimise import Minimiser
from scripts.tools.simulator.nemesis.plan import Fault, make_plan
from scripts.tools.simulator.report import describe, write_report
from scripts.tools.simulator.runs import CALM_SECONDS, Job, Result, members_for, run_job

PROGRESS_SECONDS = 5.0
SAVE_SECONDS = 20.0
SEEDS_PER_WORKER = 100  # A worker process is replaced after this many seeds, to bound its memory.
MAX_REPORTED = 5  # Violations beyond this number get one line instead of a full report.
INTERRUPTED = 130
GARBAGE_EVERY = 100_000


def _arguments(argv: list[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="./scripts/simulate",
        description="Run whole clusters in simulated time, with seeded faults, and check every guarantee.",
        epilog="The last line is the verdict. A violation is reported with the command that runs it again.",
    )
    parser.add_argument("--seeds", type=int, default=20, metavar="N", help="how many seeds (default 20)")
    parser.add_argument(
        "--first",
        type=int,
        metavar="SEED",
        help="first seed (default: a random one, printed; with --record the lowest that has not been run)",
    )
    parser.add_argument(
        "--nodes", type=int, choices=(3, 5), help="the number of nodes (default: a mixture of 3 and 5)"
    )
    parser.add_argument(
        "--minutes", type=float, default=1.0, metavar="M", help="simulated minutes per seed (default 1)"
    )
    parser.add_argument(
        "--themes",
        type=int,
        default=1,
        metavar="T",
        help="failpoints that are armed early in each run (default 1)",
    )
    parser.add_argument(
        "--jobs",
        type=int,
        default=os.cpu_count() or 1,
        metavar="J",
        help="the number of processes (default: all cores)",
    )
    parser.add_argument(
        "--record",
        type=Path,
        metavar="FILE",
        help="record the results in this JSON file; a change to the simulated code or the simulator starts a new campaign in it",
    )
    parser.add_argument(
        "--report",
        type=Path,
        default=Path("build/simulation"),
        metavar="DIR",
        help="where reports of violations go (default build/simulation)",
    )
    parser.add_argument(
        "--minimise",
        action="store_true",
        help="after a violation, remove the faults that are not needed to reproduce it",
    )
    parser.add_argument(
        "--only",
        type=_numbers,
        metavar="LIST",
        help="with one seed: only these faults of its plan, by number, or none",
    )
    parser.add_argument(
        "--trace",
        action="store_true",
        help="with one seed: describe and draw the run, even if it passes",
    )
    parser.add_argument(
        "--long",
        action="store_true",
        help=f"run or resume the next release's long campaign: at least {long_campaign.MIN_SEEDS} seeds and every failpoint, "
        "at idle priority, with pauses for measurements",
    )
    # The nightly run asks for more seeds than it has time for, so their number says nothing about its end.
    parser.add_argument("--until-interrupted", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args(argv)
    for name in ("seeds", "first", "nodes", "minutes", "themes", "record"):
        if arguments.long and getattr(arguments, name) != parser.get_default(name):
            parser.error(f"--long sets --{name} itself")
    if arguments.seeds < 1 or arguments.jobs < 1:
        parser.error("--seeds and --jobs take a number from 1")
    if arguments.minutes < 0.5:
        parser.error(
            f"--minutes takes a number from 0.5 ({CALM_SECONDS:g} seconds of it are the calm at the end)"
        )
    if arguments.themes < 1:
        parser.error("--themes takes a number from 1")
    if arguments.first is not None and arguments.first < 0:
        parser.error("--first takes a number from 0")
    if (arguments.only is not None or arguments.trace) and (arguments.seeds != 1 or arguments.record):
        parser.error("--only and --trace go with --seeds 1, and without --record")
    if arguments.only is not None and arguments.first is None:
        parser.error("--only goes with --first: the numbers mean the plan of one seed")
    if arguments.only:
        planned = [fault.number for fault in _plan_of(_job(arguments, arguments.first))]
        if unknown := [str(number) for number in arguments.only if number not in planned]:
            parser.error(
                f"--only: seed {arguments.first} has no fault {', '.join(unknown)}; "
                f"its faults are numbered from 0 to {max(planned)}"
            )
    return arguments


def _numbers(text: str) -> tuple[int, ...]:
    return () if text == "none" else tuple(sorted({int(word) for word in text.split(",")}))


def _job(arguments: argparse.Namespace, seed: int) -> Job:
    members = arguments.nodes or members_for(seed)
    return Job(seed, members, arguments.minutes, arguments.themes, arguments.only)


def _plan_of(job: Job) -> list[Fault]:
    return make_plan(job.seed, job.settings(), [f"n{number + 1}" for number in range(job.members)])


def _jobs(arguments: argparse.Namespace, record: records.Record) -> list[Job]:
    """Return the jobs to run: with `--first`, the seeds in that range that have not yet passed; otherwise `--seeds` such seeds."""
    nodes, minutes = arguments.nodes or 0, arguments.minutes

    def new(seed: int) -> bool:
        return not record.has(seed, nodes, minutes) or record.failure_of(_job(arguments, seed)) is not None

    if arguments.first is not None:
        seeds = [seed for seed in range(arguments.first, arguments.first + arguments.seeds) if new(seed)]
    elif arguments.record is not None:
        seeds = list(islice(filter(new, count()), arguments.seeds))
    else:
        first = secrets.randbits(31)
        seeds = list(range(first, first + arguments.seeds))
    return [_job(arguments, seed) for seed in seeds]


def _ignore_interrupts() -> None:
    """Initialise a worker process to ignore Ctrl-C, because the parent process stops its workers with SIGTERM."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    # Collect rarely: simulations create little cyclic garbage, and the default threshold costs about 5 % of the run time.
    gc.set_threshold(GARBAGE_EVERY)
    gc.freeze()


@contextmanager
def _workers(number: int) -> Iterator[Pool]:
    """Yield a pool of worker processes, and terminate it on exit."""
    # The server imports the code once, so a worker that starts later does not pick up edits to the working tree.
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload([run_job.__module__])
    with context.Pool(number, _ignore_interrupts, (), SEEDS_PER_WORKER) as pool:
        yield pool


def _log_progress(text: str) -> None:
    print(text, flush=True)


class Campaign:
    """The progress and results of one `./scripts/simulate` invocation."""

    def __init__(self, arguments: argparse.Namespace, record: records.Record) -> None:
        self._arguments = arguments
        self._record = record
        self._version = records.code_version()
        self._began = time.monotonic()
        self._saved_at = self._reported_at = self._began
        self.total = records.Record()  # Totals for this invocation only.
        self.failed: list[Result] = []

    def take(self, result: Result, jobs: int) -> None:
        """Record a finished run, and periodically save the results and print progress."""
        nodes = self._arguments.nodes or 0
        self.total.add(result, nodes, self._version)
        if self._arguments.record is not None:
            self._record.add(result, nodes, self._version)
        if result.violation:
            self.failed.append(result)
            _log_progress(f"VIOLATION seed {result.job.seed}, {result.job.members} nodes: {result.violation}")
        now = time.monotonic()
        done = self.total.count
        if now - self._saved_at > SAVE_SECONDS or done == jobs:
            self.save()
            self._saved_at = now
        if now - self._reported_at > PROGRESS_SECONDS or done == jobs:
            self._reported_at = now
            _log_progress(self._progress(jobs, now - self._began))

    def _progress(self, jobs: int, elapsed_seconds: float) -> str:
        done = self.total.count
        totals = f"{self.total.simulated_hours:.2f} simulated hours, {len(self.failed)} violations"
        if self._arguments.until_interrupted:
            return f"  {done} seeds, {totals}"
        minutes, seconds = divmod(int(elapsed_seconds / done * (jobs - done)), 60)
        return f"  {done}/{jobs} seeds, {totals}, {minutes}:{seconds:02d} left"

    def save(self) -> None:
        """Write the results so far to the record file, if there is one."""
        records.save(self._arguments.record, self._record)

    def report(self, pool: Pool) -> None:
        """Report the violations, and minimise their fault plans if `--minimise` was given."""
        shrunk: set[str] = set()
        for result in self.failed[:MAX_REPORTED]:
            self._report_violation(result)
            if self._arguments.minimise and result.kind not in shrunk:
                shrunk.add(result.kind)  # Minimise only the first violation of each kind.
                smallest = self._minimised(result, pool)
                if smallest.job.only != result.job.only:
                    self._report_violation(smallest)
        if len(self.failed) > MAX_REPORTED:
            _log_progress(
                f"\n{len(self.failed) - MAX_REPORTED} more violations are not shown; run their seeds alone"
            )

    def _report_violation(self, result: Result) -> None:
        directory, lines = write_report(result, self._arguments.report)
        _log_progress(
            f"\nseed {result.job.seed}, {result.job.members} nodes, at {result.simulated_seconds:.3f} s: {result.violation}"
        )
        if result.detail:
            _log_progress(result.detail)
        _log_progress("\n".join(lines))
        _log_progress(f"report and picture: {directory}")
        _log_progress(f"again: {result.job.command}")

    def _minimised(self, result: Result, pool: Pool) -> Result:
        settings = result.job.settings()
        plan = _plan_of(result.job)
        before = [
            fault
            for fault in plan
            if fault.at <= result.simulated_seconds
            and (settings.only is None or fault.number in settings.only)
        ]
        _log_progress("")
        minimiser = Minimiser(
            result,
            lambda jobs: pool.imap(run_job, jobs),
            self._arguments.jobs,
            lambda text: _log_progress(f"  minimise: {text}"),
        )
        smallest = minimiser.minimise([fault.number for fault in before])
        needed = smallest.job.only
        _log_progress(f"  minimised in {minimiser.runs} runs to this plan:")
        for fault in plan:
            if needed is None or fault.number in needed:
                _log_progress(f"  {fault.at:9.4f}  {fault}")
        return smallest

    def failure(self) -> str:
        """Return the first words of the verdict if the campaign has not passed, or ""."""
        if self.failed:
            return "FAILED"
        if self._record.violations:
            seeds = ", ".join(str(violation.seed) for violation in self._record.violations)
            return f"FAILED earlier, and not run again (seeds {seeds})"
        if self.total.count and not self.total.operations:
            return "NOT JUDGED, because no client sent a request"
        return ""

    def verdict(self, prefix: str) -> str:
        """Return the one-line summary, starting with `prefix`. With `--record`, it includes the seeds of earlier invocations."""
        total = self.total if self._arguments.record is None else self._record
        return f"{prefix}: {_totals(total)}"


def _trace(job: Job, directory: Path, log_progress: Callable[[str], None]) -> None:
    """Run one job, print its full trace and write its SVG chart."""
    _, lines, picture = describe(job)
    directory.mkdir(parents=True, exist_ok=True)
    target = directory / f"seed-{job.seed}-nodes-{job.members}.svg"
    target.write_text(picture, encoding="utf-8")
    log_progress("\n".join(lines))
    log_progress(f"picture: {target}")


def main(argv: list[str] | None = None) -> int:
    """Run the campaign. Return 0 if all seeds pass, 1 on an open violation, 2 for an unreadable record file, and 130 if interrupted."""
    arguments = _arguments(argv)
    if arguments.long:
        _log_progress(
            "The long campaign waits while a measurement runs, or another long campaign of this checkout"
        )
        with locked(long_campaign.FOLDER):
            return _run_long(arguments)
    try:
        record = records.load(arguments.record)
        if arguments.record is not None:
            record = records.resumed(record, product.digest(product.SIMULATED))
    except (OSError, ValueError) as error:
        print(f"simulate: {error}", file=sys.stderr)
        return 2
    return _run(arguments, record, run_job)


def _run_long(arguments: argparse.Namespace) -> int:
    arguments.record = long_campaign.FOLDER / "record.json"
    arguments.first = seed_of_release(records.release_name())
    stored = [records.load(arguments.record), records.load(records.PUBLISHED)]
    record = long_campaign.resumed(stored, arguments.first)
    # A resumed campaign must also run its failed seeds beyond the minimum.
    least = max(
        [long_campaign.MIN_SEEDS, *(failure.seed - arguments.first + 1 for failure in record.violations)]
    )
    for seeds in range(least, long_campaign.MAX_SEEDS + 1, long_campaign.MORE_SEEDS):
        arguments.seeds = seeds
        if status := _run(arguments, record, long_campaign.run_between_measurements):
            return status
        if not record.failpoints_never_struck:
            records.save(records.PUBLISHED, record)
            _log_progress("The result is in docs/results; ./scripts/chaos --draw puts it into the manual")
            _log_progress(f"OK: {_totals(record)}")
            return 0
    _log_progress(f"FAILED: {record.count} seeds never triggered {', '.join(record.failpoints_never_struck)}")
    return 1


def _totals(record: records.Record) -> str:
    return (
        f"{record.count} seeds, {record.simulated_hours:.2f} simulated hours "
        f"({record.hours_per_cpu_hour:.0f} per CPU hour), {sum(record.faults.values())} faults, "
        f"{len(record.violations)} violations, {records.failpoints_struck(record)}"
    )


def _run(arguments: argparse.Namespace, record: records.Record, run_seed: Callable[[Job], Result]) -> int:
    jobs = _jobs(arguments, record)
    campaign = Campaign(arguments, record)
    if jobs:
        _log_progress(
            f"{len(jobs)} seeds from {jobs[0].seed}, {arguments.minutes:g} simulated minutes each, "
            f"{min(arguments.jobs, len(jobs))} processes"
        )
    if arguments.trace and jobs:
        _trace(jobs[0], arguments.report, _log_progress)
    try:
        with _workers(
            arguments.jobs if arguments.minimise else min(arguments.jobs, max(1, len(jobs)))
        ) as pool:
            for result in pool.imap_unordered(run_seed, jobs):
                campaign.take(result, len(jobs))
            campaign.report(pool)
    except KeyboardInterrupt:
        campaign.save()
        _log_progress(
            campaign.verdict(
                "FAILED, and stopped before the end" if campaign.failed else "STOPPED before the end"
            )
        )
        return INTERRUPTED
    if arguments.record is not None:
        _log_progress(
            f"{arguments.record}: this command ran {len(jobs)} of the record's {record.count} seeds"
        )
        if record.failpoints_never_struck:
            _log_progress(f"failpoints never struck: {', '.join(record.failpoints_never_struck)}")
    failure = campaign.failure()
    _log_progress(campaign.verdict(failure or "OK"))
    return 1 if failure else 0


if __name__ == "__main__":
    # Make both signals save the results. SIGINT needs an explicit handler because shells ignore it in background jobs.
    for number in (
        signal.SIGINT,
        signal.SIGTERM,
    ):
        signal.signal(number, signal.default_int_handler)
    sys.exit(main())
