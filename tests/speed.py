"""A pytest plugin for bounds on real time, which a busy machine can break.

A bound on mere speed goes through the fixture `speed`. Both tiers then only guard against hanging. With
`--judge-speed`, which the nightly run and a release's evidence pass, the bound itself holds. `-m speed`
selects these tests.

A bound that proves a deadline or a prompt stop holds in every run, as the best of three attempts.
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass

import pytest

HANGING_FACTOR = 20
ATTEMPTS = 3


@dataclass(frozen=True)
class Speed:
    """Whether this run judges speed."""

    is_judged: bool

    def limit(self, bound: float) -> float:
        """Return `bound` if this run judges speed, and otherwise a generous limit against hanging."""
        return bound if self.is_judged else bound * HANGING_FACTOR


async def assert_best_of_three(attempt: Callable[[], Awaitable[float]], bound: float) -> None:
    """Repeat `attempt` until the seconds that it returns are below `bound`. Fail after three misses."""
    misses = []
    for _ in range(ATTEMPTS):
        if (seconds := await attempt()) < bound:
            return
        misses.append(seconds)
    pytest.fail(f"No attempt ended within {bound} s: {misses}")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--judge-speed", action="store_true", help="judge speed too; it needs an idle machine")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "speed: has a bound that only --judge-speed judges")


def pytest_itemcollected(item: pytest.Item) -> None:
    if "speed" in getattr(item, "fixturenames", ()):
        item.add_marker(pytest.mark.speed)


@pytest.fixture
def speed(request: pytest.FixtureRequest) -> Speed:
    return Speed(request.config.getoption("--judge-speed"))
