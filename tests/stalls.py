"""A pytest plugin that runs the tests of the test clock on a machine that seems to stand still now and then.

    .venv/bin/python -m pytest -p tests.stalls --stall-seed=1 tests/api

At moments drawn from the seed and the test's name, the machine's clocks jump ahead, as they do when the
process is paused. A moment is a callback of asyncio, or a reading of the machine's clocks. A test fails
if the machine's time reaches it past the test clock. The jumps cost no waiting and no load.
"""

import asyncio
import random
import time
from collections.abc import Callable, Generator

import pytest

from tests import steady_clock

STALL_SECONDS = 30
STALLS_PER_TEST = 6
LAST_MOMENT = 2048
OTHER_CLOCKS = ("monotonic_ns", "perf_counter_ns")  # The test clock does not replace these.


class Stalls:
    """The moments at which the machine stalls in the current test, and the time that it has lost."""

    def __init__(self, seed: int) -> None:
        self._seed = seed
        self._moment = 0
        self._due: set[int] = set()
        self._lost_seconds = dict.fromkeys((*steady_clock.CLOCKS, "time_ns", *OTHER_CLOCKS), 0)

    def install(self, patch: pytest.MonkeyPatch) -> None:
        run_callback = asyncio.Handle._run

        def run_and_step(handle: asyncio.Handle) -> None:
            run_callback(handle)
            self._step()

        patch.setattr(asyncio.Handle, "_run", run_and_step)
        for name in self._lost_seconds:
            clocks = vars(time) if name in OTHER_CLOCKS else steady_clock.MACHINE
            patch.setitem(clocks, name, self._stalling(name, clocks[name]))

    def _stalling(self, name: str, read: Callable[[], float]) -> Callable[[], float]:
        per_second = 10**9 if name.endswith("_ns") else 1

        def read_and_step() -> float:
            self._step()
            return read() + self._lost_seconds[name] * per_second

        return read_and_step

    def _step(self) -> None:
        self._moment += 1
        if self._moment in self._due:
            for name in self._lost_seconds:
                self._lost_seconds[name] += STALL_SECONDS

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None, object, object]:
        """Spread the moments evenly on a logarithmic scale, so that short and long tests both stall."""
        rng = random.Random(f"{self._seed} {item.nodeid}")
        shares = ((part + rng.random()) / STALLS_PER_TEST for part in range(STALLS_PER_TEST))
        self._moment, self._due = 0, {int(LAST_MOMENT**share) for share in shares}
        try:
            return (yield)
        finally:
            self._due = set()
            # Otherwise the next test's `time.time` would be hours ahead of `datetime.now`.
            self._lost_seconds.update(time=0, time_ns=0)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--stall-seed", type=int, default=1, help="determines the moments of the stalls")


def pytest_configure(config: pytest.Config) -> None:
    stalls, patch = Stalls(config.getoption("--stall-seed")), pytest.MonkeyPatch()
    stalls.install(patch)
    config.add_cleanup(patch.undo)
    config.pluginmanager.register(stalls)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    items[:] = filter(steady_clock.runs_on_test_clock, items)
