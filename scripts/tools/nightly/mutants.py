"""Mutation testing: make small changes to the code, and list those that no test notices.

First the tests run once, to record which code each executes. Then each mutant is planted in the memory of a
forked worker; no file is changed. The worker runs the tests that execute the mutated statement, fastest first,
until one fails.

A survivor is a missing test, dead code, or a change without effect. Record the last kind, with the reason, in
scripts/tools/nightly/equivalent_mutants.toml.

examples:
  ./scripts/mutants node/raft/cluster_clock.py --tests tests/node/test_clock.py
  ./scripts/mutants statemachine/booking/passes --jobs 1
  ./scripts/mutants node/raft/proposals.py --only ProposalQueue.take_batch
"""

import argparse
import ctypes
import math
import os
import pickle
import random
import resource
import signal
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from types import CodeType, FrameType
from typing import Any, NamedTuple

import pytest
from _pytest.runner import runtestprotocol

from scripts.tools.nightly.mutations import ROOMS, ROOT, Mutant, equivalent, mutants, plant

TESTS = ("tests/statemachine", "tests/scenarios", "tests/simulation/test_world.py", "tests/node")
SAMPLE_MINUTES = 10.0
# The budget of measured test CPU time per mutant. Tests beyond it, the slowest, are skipped.
SECONDS_EACH = 20.0
# A mutant is considered caught (infinite loop) if its tests need this many times their normal CPU time.
CPU_FACTOR = 4
# A mutant is considered caught (blocked) if its tests need this many times their normal elapsed time.
WALL_FACTOR = 10
PROGRESS_SECONDS = 10.0
MEMORY_BYTES = 3 << 30
PR_SET_PDEATHSIG = 1
CAUGHT, SURVIVED, UNFIT = 10, 11, 12  # The exit codes of a worker process.


class Measurement(NamedTuple):
    """The duration, result and coverage of one test when run without a mutant."""

    cpu_seconds: float
    wall_seconds: float
    number: int  # The test's index in the pytest session.
    passed: bool
    # The executed lines by (file, function). The sets are empty unless lines are traced.
    lines: dict[tuple[str, str], set[int]]


class Workers:
    """Forked processes. Each has its own process group, so that stopping it also stops what its tests started."""

    def __init__(self) -> None:
        self._deadlines: dict[int, float] = {}

    def start(self, work: Callable[[], int], seconds: float = math.inf) -> int:
        """Run `work` in a new process, which exits with the result. Returns the process id."""
        sys.stdout.flush()
        parent = os.getpid()
        if pid := os.fork():
            self._deadlines[pid] = time.monotonic() + seconds
            os.setpgid(pid, pid)  # Both parent and child set the process group, since either may run first.
            return pid
        status = CAUGHT
        try:
            os.setpgid(0, 0)
            ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)  # Kill the worker if the parent dies.
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            for descriptor in range(3):
                os.dup2(os.open(os.devnull, os.O_RDWR), descriptor)
            if os.getppid() == parent:
                status = work()
        finally:
            os._exit(status)  # The child must never return into the parent's pytest session.

    def wait(self, seconds: float) -> tuple[int, int] | None:
        """Return the pid and exit code of the next worker that exits or is killed at its deadline, or None after `seconds`."""
        until = time.monotonic() + seconds
        while (now := time.monotonic()) < until:
            for pid, deadline in self._deadlines.items():
                if now > deadline or os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
                    return pid, self._stop(pid)
            time.sleep(0.01)
        return None

    def stop_all(self) -> None:
        """Kill the workers and wait for them."""
        for pid in list(self._deadlines):
            self._stop(pid)

    def _stop(self, pid: int) -> int:
        with suppress(ProcessLookupError):
            os.killpg(pid, signal.SIGKILL)
        del self._deadlines[pid]
        return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


class Session:
    """A pytest plugin that replaces the normal test loop with mutation testing."""

    def __init__(self, drawn: list[Mutant], seconds: float, jobs: int, *, by_line: bool) -> None:
        self._drawn, self._seconds, self._jobs, self._by_line = drawn, seconds, jobs, by_line
        self._workers = Workers()
        self.interrupted = False
        self.caught = 0
        self.survivors: list[Mutant] = []
        self.untested: list[Mutant] = []

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        """Measure all tests once, then run them against each mutant, instead of pytest's normal test loop."""
        if session.testsfailed or not session.items:
            return True  # Run nothing; pytest reports the collection errors.
        session.config._tmp_path_factory.getbasetemp()  # type: ignore[attr-defined]  # Create the temporary directory that all workers share.
        try:
            print(f"{len(self._drawn)} mutants; first running {len(session.items)} tests once", flush=True)
            self._try_all(session.items, self._measure_all(session.items))
        except KeyboardInterrupt:
            self.interrupted = True
        finally:
            self._workers.stop_all()
        return True

    def _measure_all(self, items: list[pytest.Item]) -> list[Measurement]:
        """Run all tests without a mutant, and return the measurements of the passing tests, fastest first."""
        files = {str(ROOT / mutant.file): mutant.file for mutant in self._drawn}
        with tempfile.TemporaryDirectory() as folder:
            outputs = [Path(folder) / str(part) for part in range(self._jobs)]
            for part, output in enumerate(outputs):
                numbers = range(part, len(items), self._jobs)
                self._workers.start(partial(_measure, items, numbers, files, output, by_line=self._by_line))
            for _ in outputs:
                ended = self._workers.wait(math.inf)
                if ended is None or ended[1]:
                    pytest.exit("the tests could not be measured", 1)
            tests: list[Measurement] = [test for path in outputs for test in pickle.loads(path.read_bytes())]
        for test in tests:
            if not test.passed:
                print(f"left out, fails without a mutant: {items[test.number].nodeid}", flush=True)
        return sorted(test for test in tests if test.passed)

    def _try_all(self, items: list[pytest.Item], tests: list[Measurement]) -> None:
        waiting = []
        for mutant in self._drawn:
            if next(_covering(mutant, tests, by_line=self._by_line), None):
                waiting.append(mutant)
            else:
                self.untested.append(mutant)
        total = len(waiting)
        running: dict[int, Mutant] = {}
        started_at = reported_at = time.monotonic()
        while waiting or running:
            while waiting and len(running) < self._jobs:
                mutant = waiting.pop()
                running[self._start(mutant, items, tests)] = mutant
            if ended := self._workers.wait(PROGRESS_SECONDS):
                self._record(running.pop(ended[0]), ended[1])
            now = time.monotonic()
            left = len(waiting) + len(running)
            if left < total and (not left or now - reported_at >= PROGRESS_SECONDS):
                reported_at, elapsed = now, now - started_at
                seconds = max(0, round(min(elapsed / (total - left) * left, self._seconds - elapsed)))
                survived = f"{len(self.survivors)} survived"
                print(
                    f"[{total - left}/{total}] {survived}, {seconds // 60}:{seconds % 60:02} left", flush=True
                )
            if now - started_at >= self._seconds:
                total -= len(waiting)
                waiting.clear()

    def _start(self, mutant: Mutant, items: list[pytest.Item], tests: list[Measurement]) -> int:
        chosen: list[pytest.Item] = []
        cpu_seconds = wall_seconds = 0.0
        for test in _covering(mutant, tests, by_line=self._by_line):
            if chosen and cpu_seconds + test.cpu_seconds > SECONDS_EACH:
                break
            chosen.append(items[test.number])
            cpu_seconds += test.cpu_seconds
            wall_seconds += test.wall_seconds
        work = partial(_try, mutant, chosen, 5 + int(CPU_FACTOR * cpu_seconds))
        return self._workers.start(work, 60 + WALL_FACTOR * wall_seconds)

    def _record(self, mutant: Mutant, exit_code: int) -> None:
        if exit_code == SURVIVED:
            self.survivors.append(mutant)
            print(f"survived: {mutant}", flush=True)
        elif exit_code == UNFIT:
            self.untested.append(mutant)
        else:
            self.caught += 1
            if exit_code < 0:
                print(f"caught by a time limit or a crash: {mutant}", flush=True)


def _covering(mutant: Mutant, tests: list[Measurement], *, by_line: bool) -> Iterator[Measurement]:
    """Yield the tests that execute the mutated statement or, if `by_line` is false, the mutated function."""
    for test in tests:
        lines = test.lines.get((mutant.file, mutant.name))
        if lines is not None and not (by_line and lines.isdisjoint(mutant.statement)):
            yield test


def _passes(item: pytest.Item, following: pytest.Item | None) -> bool:
    return not any(report.failed for report in runtestprotocol(item, log=False, nextitem=following))


def _measure(
    items: list[pytest.Item], numbers: range, files: dict[str, str], output: Path, *, by_line: bool
) -> int:
    """Run the tests with these numbers, trace them in `files`, and write their measurements to `output`."""
    executed: dict[CodeType, set[int]] = {}

    def on_call(frame: FrameType, _event: str, _argument: Any) -> Any:
        if frame.f_code.co_filename not in files:
            return None
        executed.setdefault(frame.f_code, set())
        return on_line if by_line else None

    def on_line(frame: FrameType, _event: str, _argument: Any) -> Any:
        executed.setdefault(frame.f_code, set()).add(frame.f_lineno)
        return on_line

    tests = []
    for number in numbers:
        following = items[number + numbers.step] if number != numbers[-1] else None
        executed.clear()
        cpu, wall = time.process_time(), time.monotonic()
        sys.settrace(on_call)
        passed = _passes(items[number], following)
        sys.settrace(None)
        lines: dict[tuple[str, str], set[int]] = defaultdict(set)
        for code, line_numbers in executed.items():
            lines[files[code.co_filename], code.co_qualname.split(".<locals>")[0]] |= line_numbers
        tests.append(Measurement(time.process_time() - cpu, time.monotonic() - wall, number, passed, lines))
    output.write_bytes(pickle.dumps(tests))
    return 0


def _try(mutant: Mutant, items: list[pytest.Item], cpu_seconds: int) -> int:
    resource.setrlimit(resource.RLIMIT_CPU, (cpu_seconds, cpu_seconds))
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_BYTES, MEMORY_BYTES))
    if not plant(mutant):
        return UNFIT
    for item, following in zip(items, [*items[1:], None], strict=True):
        if not _passes(item, following):
            return CAUGHT
    return SURVIVED


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="./scripts/mutants", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "paths",
        nargs="*",
        metavar="PATH",
        help="files or folders to mutate, relative to the checkout (default: a sample of statemachine and node)",
    )
    parser.add_argument(
        "--tests",
        nargs="+",
        metavar="PATH",
        help="the tests to run (default: tests/node for a PATH in node, and so on)",
    )
    parser.add_argument(
        "--only", action="append", metavar="TEXT", help="only mutants whose names contain TEXT; repeatable"
    )
    parser.add_argument("--jobs", type=int, metavar="N", help="number of workers (default: one per core)")
    parser.add_argument(
        "--minutes",
        type=float,
        metavar="M",
        help=f"start mutants for this long (default: no limit with a PATH, else {SAMPLE_MINUTES:g})",
    )
    parser.add_argument(
        "--seed",
        type=int,
        default=1,
        metavar="N",
        help="the seed that determines the order of the mutants (default 1)",
    )
    return parser


def main() -> int:
    """Run mutation testing. Return 0 if mutants were tried (even with survivors), 1 if none could be, and 130 if interrupted.

    A usage error exits with status 2.
    """
    parser = _parser()
    args = parser.parse_args()
    if args.jobs is not None and args.jobs < 1:
        parser.error("--jobs must be at least 1")
    try:
        drawn = mutants(args.paths or ROOMS)
    except ValueError as error:
        parser.error(str(error))
    skipped = equivalent()
    drawn = [
        mutant
        for mutant in drawn
        if mutant.key not in skipped and any(text in mutant.key for text in args.only or [""])
    ]
    if not drawn:
        parser.error("no mutant matches")
    nearest = sorted({f"tests/{Path(mutant.file).parts[1]}" for mutant in drawn})
    tests = args.tests or (args.paths and [path for path in nearest if (ROOT / path).is_dir()]) or TESTS
    minutes = args.minutes if args.minutes is not None else math.inf if args.paths else SAMPLE_MINUTES
    random.Random(args.seed).shuffle(drawn)
    # Trace single lines only for explicit paths. For the default sample, tracing the whole state machine and node
    # would cost more time than it saves.
    session = Session(drawn, minutes * 60, args.jobs or os.cpu_count() or 1, by_line=bool(args.paths))
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    os.chdir(ROOT)
    options = ["-qq", "-s", "-c", "pyproject.toml", "-p", "no:cacheprovider"]
    status = pytest.main([*options, "-m", "not nightly", *tests], plugins=[session])
    untested = sorted(session.untested, key=lambda mutant: (mutant.file, mutant.line))
    for name in dict.fromkeys(str(m) if args.paths else f"{m.file} {m.name}" for m in untested):
        print(f"not executed: {name}")
    tried = session.caught + len(session.survivors)
    rate = f"{session.caught / tried:.0%}" if tried else "none"
    print(
        f"mutants: seed {args.seed}, {tried} tried, {session.caught} caught ({rate}), {len(session.survivors)} survived, "
        f"{len(untested)} not executed by these tests{', interrupted' if session.interrupted else ''}"
    )
    return 130 if session.interrupted else 0 if tried and not status else 1


if __name__ == "__main__":
    sys.exit(main())
