"""`./scripts/nightly`: runs the tests that `./scripts/test` skips, and all randomised tests with fresh seeds.

`./scripts/test` is deterministic and decides whether a commit may land; this script searches for new defects. Some parts run to
completion, and the open-ended parts share the remaining time. One seed determines all others. Logs and reports go to
`build/nightly`: a directory for each run and a line in `runs.jsonl` (`--record FILE` appends that line to another file too).
"""

import argparse
import json
import os
import re
import secrets
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, field
from datetime import UTC, datetime
from pathlib import Path
from xml.etree import ElementTree

from scripts.tools import seeds
from scripts.tools.simulator import corpus
from scripts.tools.simulator import record as records
from scripts.tools.simulator.runs import Job, members_for, run_job

ROOT = Path(__file__).resolve().parents[3]
NIGHTS = ROOT / "build" / "nightly"
GRACE_SECONDS = 120.0  # The time that a part gets after SIGINT to report its findings before it is killed.
LEAST_MINUTES = 0.5
CLOSING_SECONDS = 15.0  # The time that the last part needs to stop.
# The timeout for parts that run to completion, which normally take at most half an hour.
HANGS_SECONDS = 3 * 3600.0
SEEDS = 100_000  # More seeds than one run can simulate, so the time limit ends the simulation.
STALL_SEEDS = 3
MAX_FINDINGS = 50  # The number of findings reported per part. The part's log contains all of them.
# One worker per core: with more, tests of elections and deadlines fail for lack of processor time.
ON_ALL_CORES = ("-n", "auto", "--dist", "worksteal")
# A file stays with one worker, whose fixtures its tests share.
BY_FILE = ("-n", "auto", "--dist", "loadfile")
SABOTAGE = "tests/chaos/test_sabotage.py"
MAY_FAIL = "tests/chaos/test_may_fail.py"  # One worker would need half an hour for this file.
# Ordered so that the longest tests start first.
COMPUTING = ("tests/api", "tests/simulation", "tests/statemachine", "tests/node")
# A test file that matches this pattern uses the nightly seed.
DRAWS = re.compile(r"\b(hypothesis|seed_of_run|running_arena)\b")
EPILOG = """\
parts (--only) that run to their end, however long it takes:
  planted     every planted defect must still be found, in the simulator and on real processes
  variants    the tests that ./scripts/test leaves out; --only also takes its two halves:
    end-to-end      those with browsers and real processes: more languages, devices and faults
    other-variants  more requests and rules, seeds that once showed a defect, and acting on the verdict
  documents   the commands of every page, and clients generated from the OpenAPI document
  tests       the randomised tests, with fresh seeds and at their full length
  stalls      every test on the test clock, while the machine's clocks jump, with three seeds
  stock       the first tier as an ordinary user, in an export without git, years ahead and in a far time zone

parts that share the remaining time, half a minute each at least:
  chaos       faults on real processes, as ./scripts/chaos
  api         random requests to a real cluster, as ./scripts/conformance
  simulation  simulated clusters with fresh seeds

a report that runs only when --only names it:
  page        the page's loading time: Lighthouse, and a slow network

what to do with a finding (a fault of the product blocks the release):
  a simulator seed        ./scripts/nightly --keep SEED adds it to the corpus that ./scripts/test runs
  a Hypothesis example    copy it from the log into the test, as @example(...)
  chaos or api            fix it and write a test: runs on real processes do not repeat exactly"""


@dataclass
class Part:
    """The result of one part of the nightly run."""

    name: str
    seed: int
    seconds: float = 0.0
    summary: str = ""  # The last line that each of the part's commands printed.
    findings: list[str] = field(default_factory=list)
    not_judged: list[str] = field(default_factory=list)  # The reasons of the skipped tests.
    got_only_minimum: bool = False  # The search's share of the remaining time was at most `LEAST_MINUTES`.


@dataclass(frozen=True)
class Time:
    """The inputs of a part: its seed, its time budget in seconds, and its output directory."""

    seed: int
    seconds: float
    folder: Path

    @property
    def minutes(self) -> str:
        """Return the time budget in minutes, formatted for a command-line option."""
        return f"{self.seconds / 60:.2f}"


def _run(part: Part, time_: Time, *words: str, environment: dict[str, str] | None = None) -> int:
    """Run a Python module, print and log its output, and return its exit status. Send SIGINT when the time budget runs out."""
    with (time_.folder / f"{part.name}.log").open("a", encoding="utf-8") as log:
        process = subprocess.Popen(
            [sys.executable, "-u", "-m", *words],
            cwd=ROOT, env={**os.environ, **(environment or {})}, text=True, errors="replace",
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True,
        )  # fmt: skip
        ending = [
            threading.Timer(time_.seconds, process.send_signal, (signal.SIGINT,)),
            threading.Timer(time_.seconds + GRACE_SECONDS, _end, (process,)),
        ]
        for timer in ending:
            timer.start()
        try:
            assert process.stdout is not None
            for line in process.stdout:
                log.write(line)
                print(line, end="", flush=True)
                part.summary = line.strip() or part.summary
            return process.wait()
        finally:
            for timer in ending:
                timer.cancel()
            if process.poll() is None:
                process.send_signal(signal.SIGINT)
                process.wait(GRACE_SECONDS)


def _end(process: subprocess.Popen[str]) -> None:
    if process.poll() is None:
        # The process leads its own session, so this also kills its children.
        os.killpg(process.pid, signal.SIGKILL)


def _simulation(part: Part, given: Time) -> None:
    record = given.folder / "simulation.json"
    seed_range = ["--first", str(given.seed), "--seeds", str(SEEDS), "--until-interrupted"]
    outputs = ["--record", str(record), "--report", str(given.folder / "worlds")]
    status = _run(part, given, "scripts.tools.simulator.campaign", *seed_range, *outputs)
    found = records.load(record)
    part.summary = f"{found.count} seeds, {found.simulated_hours:.2f} simulated hours, {sum(found.faults.values())} faults"
    part.findings += [
        f"{violation.what} | again: {violation.command} --minimise | keep: ./scripts/nightly --keep {violation.seed}:{violation.members}"
        for violation in found.violations
    ]
    if status not in (0, 1, 130) or not found.count:
        part.findings.append(f"the simulation ended with status {status}, after {found.count} seeds")


def _chaos(part: Part, given: Time) -> None:
    # Reserve 40 seconds for starting the cluster and for the final checks.
    minutes = max(given.seconds - 40, 20) / 60
    words = [
        "--minutes",
        f"{minutes:.2f}",
        "--seed",
        str(given.seed),
        "--report",
        str(given.folder / "chaos"),
    ]
    # The chaos run stops on its own, but can overrun on a busy machine, so the timeout is generous.
    if _run(
        part, Time(given.seed, 3 * given.seconds + 300, given.folder), "scripts.tools.chaos.runner", *words
    ):
        part.findings.append(f"{part.summary} | report: {given.folder / 'chaos' / 'report.html'}")


def _api(part: Part, given: Time) -> None:
    words = ["--minutes", given.minutes, "--seed", str(given.seed)]
    if _run(
        part,
        Time(given.seed, 2 * given.seconds + 300, given.folder),
        "scripts.tools.cluster.conformance",
        *words,
    ):
        part.findings.append(
            f"{part.summary} | log: {given.folder / 'api.log'} | again: ./scripts/conformance --seed {given.seed}"
        )


def _pytest(part: Part, given: Time, *words: str) -> None:
    """Run pytest and add a finding for each failed test, or for an aborted run. A part may call this several times."""
    report = given.folder / f"{part.name}-{len(list(given.folder.glob(f'{part.name}-*.xml')))}.xml"
    fresh = {seeds.VARIABLE: str(given.seed)}
    options = ["-q", "--judge-speed", f"--junitxml={report}", *words]
    earlier_summary = part.summary
    status = _run(part, given, "pytest", *options, environment=fresh)
    if earlier_summary:
        part.summary = f"{earlier_summary}; {part.summary}"
    if status not in (0, 1) or not report.exists():
        part.findings.append(f"pytest {' '.join(words)} ended with status {status}: {part.summary}")
        return
    for case in ElementTree.parse(report).iter("testcase"):
        if case.find("failure") is not None or case.find("error") is not None:
            name = f"{case.get('classname', '').replace('.', '/')}.py::{case.get('name')}"
            part.findings.append(f"{name} | again: {seeds.VARIABLE}={given.seed} and the options in the log")
        elif (skipped := case.find("skipped")) is not None:
            part.not_judged.append(skipped.get("message", ""))


def _planted(part: Part, given: Time) -> None:
    _pytest(part, given, *ON_ALL_CORES, "-m", "nightly", SABOTAGE, "tests/controls")


def _other_variants(part: Part, given: Time) -> None:
    _pytest(part, given, *ON_ALL_CORES, "-m", "nightly", *COMPUTING)
    _pytest(part, given, *ON_ALL_CORES, "-m", "nightly", MAY_FAIL)


def _end_to_end(part: Part, given: Time) -> None:
    elsewhere = [*COMPUTING, "tests/controls", "tests/docs", SABOTAGE, MAY_FAIL]
    _pytest(part, given, *BY_FILE, "-m", "nightly", *(f"--ignore={path}" for path in elsewhere))


def _documents(part: Part, given: Time) -> None:
    _pytest(part, given, *BY_FILE, "-m", "nightly", "tests/docs")


def drawing(*folders: str) -> list[str]:
    """Return the test files in these directories that depend on the seed. The others would only repeat `./scripts/test`."""
    files = (file for folder in folders for file in sorted((ROOT / "tests" / folder).rglob("test_*.py")))
    return [str(file.relative_to(ROOT)) for file in files if DRAWS.search(file.read_text(encoding="utf-8"))]


def _tests(part: Part, given: Time) -> None:
    drawn = ["--hypothesis-profile=fresh", f"--hypothesis-seed={given.seed}"]
    _pytest(part, given, *ON_ALL_CORES, *drawn, *drawing("statemachine", "checking", "node", "api"))
    _pytest(part, given, *BY_FILE, *drawing("integration"))


def _stalls(part: Part, given: Time) -> None:
    for seed in range(given.seed, given.seed + STALL_SEEDS):
        _pytest(part, given, *BY_FILE, "-p", "tests.stalls", f"--stall-seed={seed}")


def _stock(part: Part, given: Time) -> None:
    if _run(part, given, "scripts.tools.nightly.stock_machine"):
        part.findings.append(f"{part.summary} | log: {given.folder / 'stock.log'}")


def _page(part: Part, given: Time) -> None:
    if _run(part, given, "scripts.tools.nightly.first_visit"):
        part.findings.append(part.summary)


# part name -> (share of the remaining time, function). A share of 0 means that the part runs to completion.
PARTS: dict[str, tuple[float, Callable[[Part, Time], None]]] = {
    "planted": (0, _planted),
    "other-variants": (0, _other_variants),
    "end-to-end": (0, _end_to_end),
    "documents": (0, _documents),
    "tests": (0, _tests),
    "stalls": (0, _stalls),
    "stock": (0, _stock),
    "page": (0, _page),
    "chaos": (0.2, _chaos),
    "api": (0.1, _api),
    "simulation": (0.5, _simulation),
}
ON_DEMAND = ("page",)
# --only takes these names too. "storm" was the name of "chaos" up to 0.6.0.
ALIASES = {"variants": ("other-variants", "end-to-end"), "storm": ("chaos",)}
PYTHON_ONLY = {"api", "simulation"}  # These parts run no system program.


def _arguments(argv: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="./scripts/nightly",
        description="Run the long tests, and search for new defects with fresh seeds, faults and random requests.",
        epilog=EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    length = parser.add_mutually_exclusive_group()
    length.add_argument(
        "--hours",
        type=float,
        metavar="H",
        help="the total duration of all parts in hours (default 1); parts that run to their end may take"
        " longer",
    )
    length.add_argument("--minutes", type=float, metavar="M", help="the total duration in minutes")
    parser.add_argument("--only", metavar="LIST", help="only these parts, separated by commas")
    parser.add_argument(
        "--seed", type=int, metavar="N", help="determines all other seeds (default: a random one, printed)"
    )
    parser.add_argument("--record", type=Path, metavar="FILE", help="also append this run's summary to FILE")
    parser.add_argument(
        "--keep",
        metavar="SEED[:NODES]",
        help="only add a simulator seed to the corpus of ./scripts/test",
    )
    parser.add_argument(
        "--why",
        default="",
        metavar="TEXT",
        help="with --keep: the defect that the seed exposed (default: its current result)",
    )
    given = parser.parse_args(argv)
    chosen = [name for name in PARTS if name not in ON_DEMAND]
    if given.only is not None:
        chosen = given.only.split(",")
    chosen = [part for name in chosen for part in ALIASES.get(name, (name,))]
    if unknown := [name for name in chosen if name not in PARTS]:
        parser.error(f"--only knows {', '.join(PARTS)}, and not {', '.join(unknown)}")
    given.parts = [name for name in PARTS if name in chosen]
    given.length = (
        given.minutes if given.minutes is not None else 60 * (1.0 if given.hours is None else given.hours)
    )
    sharing = sum(PARTS[name][0] > 0 for name in given.parts)
    if given.length < LEAST_MINUTES * sharing:
        parser.error(f"at least {LEAST_MINUTES * sharing:g} minutes are needed; --only leaves parts out")
    return given


def _keep(words: str, why: str) -> int:
    seed, _, members = words.partition(":")
    try:
        job = Job(int(seed), int(members) if members else members_for(int(seed)))
    except ValueError:
        print(f"scripts/nightly: --keep takes SEED or SEED:NODES, not {words!r}", file=sys.stderr)
        return 2
    shown = run_job(job).violation
    print(f"seed {job.seed}, {job.members} members, shows: {shown or 'nothing'}")
    kept = corpus.keep(job, why or shown or "clean when it was kept")
    print(
        f"{corpus.CORPUS.relative_to(ROOT)}: {'added; commit it with the fix' if kept else 'it was there already'}"
    )
    return 0


def _install_programs() -> bool:
    """Install the servers and browsers that the tests run, and return whether the set-up succeeded."""
    return subprocess.run([sys.executable, ROOT / "scripts" / "programs.py"], check=False).returncode == 0


def main(argv: Sequence[str] | None = None) -> int:
    """Run the selected parts. Return 0 if there are no findings, 1 on findings or interruption, and 2 on a usage or set-up error."""
    given = _arguments(argv)
    if given.keep is not None:
        return _keep(given.keep, given.why)
    if not PYTHON_ONLY.issuperset(given.parts) and not _install_programs():
        return 2
    seed = secrets.randbelow(1 << 31) if given.seed is None else given.seed
    begun, commit = datetime.now(UTC), records.code_version()
    folder = NIGHTS / f"{begun:%Y-%m-%d-%H%M%S}"
    folder.mkdir(parents=True)
    print(f"seed {seed}, commit {commit}, {given.length:g} minutes: {', '.join(given.parts)}", flush=True)
    parts: list[Part] = []
    interrupted = False
    ends_at = time.monotonic() + given.length * 60 - CLOSING_SECONDS
    for number, name in enumerate(given.parts):
        share, work = PARTS[name]
        part = Part(name, (seed + number * 1_000_003) % (1 << 31))
        parts.append(part)
        weight = sum(PARTS[following][0] for following in given.parts[number:])
        left = (ends_at - time.monotonic()) * share / weight if share else 0.0
        seconds = max(LEAST_MINUTES * 60, left) if share else HANGS_SECONDS
        part.got_only_minimum = seconds == LEAST_MINUTES * 60
        length = f"{seconds / 60:.1f} minutes" if share else "to its end"
        print(f"\n=== {name}, seed {part.seed}, {length} {'=' * 50}", flush=True)
        started = time.monotonic()
        try:
            work(part, Time(part.seed, seconds, folder))
        except KeyboardInterrupt:
            interrupted = True
            part.summary = "NOT JUDGED, because it was interrupted"
        part.seconds = round(time.monotonic() - started, 1)
        del part.findings[MAX_FINDINGS:]
        if interrupted:
            break
    night = {
        "begun": f"{begun:%Y-%m-%dT%H:%M:%SZ}",
        "commit": commit,
        "seed": seed,
        "interrupted": interrupted,
    }
    line = json.dumps(night | {"parts": [asdict(part) for part in parts]}, ensure_ascii=False)
    for file in filter(None, (NIGHTS / "runs.jsonl", given.record)):
        with file.open("a", encoding="utf-8") as runs:
            runs.write(line + "\n")
    return _verdict(parts, seed, commit, folder, interrupted)


def _verdict(parts: list[Part], seed: int, commit: str, folder: Path, interrupted: bool) -> int:
    width = min(shutil.get_terminal_size().columns, 200)
    print(f"\n=== verdict {'=' * 80}")
    for part in parts:
        print(f"{'FOUND ' if part.findings else 'nothing'}  {part.name}: {part.summary}"[:width])
        for finding in part.findings:
            print(f"    {finding}")
        for reason, count in Counter(part.not_judged).items():
            print(f"    NOT JUDGED, {count} skipped: {reason}")
        if part.got_only_minimum:
            print(
                f"    SHORT: this search got only its minimum of {LEAST_MINUTES * 60:g} seconds; give more --hours"
            )
    findings = sum(len(part.findings) for part in parts)
    print(f"logs: {folder}; what to do with a finding: ./scripts/nightly --help")
    word = "FAILED" if findings else "STOPPED before the end" if interrupted else "OK"
    print(
        f"{word}: {findings} findings in {len(parts)} parts, {sum(part.seconds for part in parts) / 60:.1f} minutes, seed {seed}, {commit}"
    )
    return 1 if findings or interrupted else 0


if __name__ == "__main__":
    # Restore the SIGINT handler, because a shell starts background jobs with SIGINT ignored.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    sys.exit(main())
