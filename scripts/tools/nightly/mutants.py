"""How many small defects of `statemachine` and `node` the fast tests notice: `./scripts/nightly --only mutants`.

    python -m scripts.tools.nightly.mutants --minutes 10 --seed 7

A pytest session is collected once. First every test runs and is noted with the functions that it passes and the time that it takes. Then a sample of
mutants, drawn by the seed, is tried in forked children, each against the quickest tests that pass its function, until one fails or the time
for one mutant is over. Survivors are listed: each is a missing test, dead code, or a change that means the same, which belongs in
`equivalent_mutants.toml`. To check that a new test catches them:

    python -m scripts.tools.nightly.mutants --only "statemachine/event_log.py" tests/statemachine/test_feed.py
"""

from __future__ import annotations

import argparse
import json
import os
import random
import resource
import signal
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from functools import partial
from pathlib import Path
from types import CodeType, FrameType
from typing import Any

import pytest
from _pytest.runner import runtestprotocol

from scripts.tools.nightly.mutations import ROOMS, ROOT, Mutant, equivalent, mutants, plant

TESTS = ("tests/statemachine", "tests/scenarios", "tests/simulation/test_world.py", "tests/node")
SECONDS_EACH = 20.0  # of CPU time that the tests of one mutant took when they were measured
SLOWER = 4.0  # a mutant that takes so much more CPU time than its tests did is caught: it loops
WAIT_SECONDS = 600.0  # and one that has not ended by then waits for ever
MEMORY_BYTES = 3 << 30
CAUGHT, SURVIVED, UNFIT = 10, 11, 12  # how a child ends
Function = tuple[str, str]


class Session:
    """The plugin that runs mutants in place of tests."""

    def __init__(self, seconds: float, jobs: int, drawn: list[Mutant]) -> None:
        self._seconds, self._jobs, self._drawn = seconds, jobs, drawn
        self.caught = 0
        self.survivors: list[Mutant] = []
        self.untested: list[Mutant] = []

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        """Instead of pytest's own."""
        session.config._tmp_path_factory.getbasetemp()  # type: ignore[attr-defined]  # one for all children
        passing = self._tests_of_functions(session.items)
        drawn = self._drawn
        print(f"{len(drawn)} mutants, {len(passing)} functions passed by tests", flush=True)
        running: dict[int, tuple[Mutant, float]] = {}
        ends_at = time.monotonic() + self._seconds
        while (drawn and time.monotonic() < ends_at) or running:
            while drawn and len(running) < self._jobs and time.monotonic() < ends_at:
                mutant = drawn.pop()
                tests = sorted(passing.get((mutant.file, mutant.name), ()))
                if not tests:
                    self.untested.append(mutant)
                    continue
                chosen: list[pytest.Item] = []
                seconds = 0.0
                for took, number in tests:
                    if seconds + took <= SECONDS_EACH or not chosen:
                        chosen.append(session.items[number])
                        seconds += took
                pid = _child(partial(_try, mutant, chosen, 10 + int(SLOWER * seconds)))
                running[pid] = mutant, time.monotonic() + WAIT_SECONDS
            self._poll(running)
            time.sleep(0.02)
        return True

    def _poll(self, running: dict[int, tuple[Mutant, float]]) -> None:
        for pid, (mutant, until) in list(running.items()):
            ended, status = os.waitpid(pid, os.WNOHANG)
            if not ended and time.monotonic() < until:
                continue
            if not ended:
                os.kill(pid, signal.SIGKILL)
                os.waitpid(pid, 0)
            del running[pid]
            code = os.waitstatus_to_exitcode(status) if ended else CAUGHT
            if code == SURVIVED:
                self.survivors.append(mutant)
                print(f"survived: {mutant}", flush=True)
            elif code != UNFIT:
                self.caught += 1
                print(f"caught: {mutant}", flush=True)

    def _tests_of_functions(self, items: list[pytest.Item]) -> dict[Function, list[tuple[float, int]]]:
        """Seconds and number of the tests that pass each function, from children that share the work."""
        passing: dict[Function, list[tuple[float, int]]] = defaultdict(list)
        with tempfile.TemporaryDirectory() as folder:
            files = [Path(folder) / f"{part}.json" for part in range(self._jobs)]
            children = [
                _child(partial(_note, items, part, self._jobs, file)) for part, file in enumerate(files)
            ]
            for pid in children:
                assert os.waitpid(pid, 0)[1] == 0, "the tests could not be measured"
            for file in files:
                for number, seconds, functions in json.loads(file.read_text(encoding="utf-8")):
                    for path, name in functions:
                        passing[path, name].append((seconds, number))
        return passing


def _child(work: Callable[[], int]) -> int:
    """Fork; what the child does ends it."""
    sys.stdout.flush()
    pid = os.fork()
    if pid:
        return pid
    status = CAUGHT
    try:
        silent = os.open(os.devnull, os.O_WRONLY)
        os.dup2(silent, 1)
        os.dup2(silent, 2)
        status = work()
    finally:
        os._exit(status)  # whatever was raised: of pytest nothing may go on here


def _passes(item: pytest.Item, following: pytest.Item | None) -> bool:
    return not any(report.failed for report in runtestprotocol(item, log=False, nextitem=following))


def _note(items: list[pytest.Item], part: int, parts: int, file: Path) -> int:
    seen: set[CodeType] = set()
    rooms = tuple(f"{ROOT / room}{os.sep}" for room in ROOMS)

    def called(frame: FrameType, event: str, _argument: Any) -> None:
        if event == "call":
            seen.add(frame.f_code)

    records = []
    chosen = range(part, len(items), parts)
    for number in chosen:
        following = items[number + parts] if number + parts < len(items) else None
        seen.clear()
        begun = time.process_time()
        sys.setprofile(called)
        passed = _passes(items[number], following)
        sys.setprofile(None)
        if passed:  # one that fails without any mutant proves nothing
            seconds = time.process_time() - begun
            functions = {
                (str(Path(code.co_filename).relative_to(ROOT)), code.co_qualname.split(".<locals>")[0])
                for code in seen
                if code.co_filename.startswith(rooms)
            }
            records.append((number, seconds, sorted(functions)))
    file.write_text(json.dumps(records), encoding="utf-8")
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


def main() -> int:
    """0 when mutants could be tried, whatever became of them."""
    parser = argparse.ArgumentParser(prog="python -m scripts.tools.nightly.mutants", description=__doc__)
    parser.add_argument(
        "--minutes",
        type=float,
        default=10.0,
        help="from the first mutant on (10); before, all tests run once",
    )
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1)
    parser.add_argument(
        "--only", action="append", metavar="TEXT", help="only mutants whose names contain it; may be repeated"
    )
    parser.add_argument(
        "tests", nargs="*", default=TESTS, help="paths for pytest (default: all that are fast)"
    )
    chosen = parser.parse_args()
    skipped = equivalent()
    drawn = [mutant for mutant in mutants() if mutant.key not in skipped]
    if chosen.only:
        drawn = [mutant for mutant in drawn if any(text in mutant.key for text in chosen.only)]
        if not drawn:
            parser.error("no mutant has such a name")
    random.Random(chosen.seed).shuffle(drawn)
    session = Session(chosen.minutes * 60, chosen.jobs, drawn)
    options = ["-q", "-s", "-p", "no:cacheprovider", "-m", "not members and not nightly"]
    status = pytest.main([*options, *chosen.tests], plugins=[session])
    tried = session.caught + len(session.survivors)
    for name in sorted({f"{mutant.file} {mutant.name}" for mutant in session.untested}):
        print(f"not passed by these tests: {name}")
    rate = f"{session.caught / tried:.0%}" if tried else "none"
    print(
        f"mutants: seed {chosen.seed}, {tried} tried, {session.caught} caught ({rate}), {len(session.survivors)} survived, "
        f"{len(session.untested)} in functions that these tests do not pass"
    )
    return 0 if tried and status in (0, 5) else 1


if __name__ == "__main__":
    sys.exit(main())
