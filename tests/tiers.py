"""A pytest plugin that divides the tests into two tiers, and reports their results to `scripts/test`.

Two markers put a test into the second tier. Every test in `SYSTEM_DIRECTORIES` gets `system`, and any other
test needs it if it starts node processes or another program. `tests/acceptance` is the one use of processes
and a browser in the first tier. A `slow` test differs from those of the first tier only by its cost: it keeps
the test clock, and `--tier=python` runs it together with them.
"""

import json
from collections import Counter
from collections.abc import Sequence
from functools import cache
from pathlib import Path

import pytest

TESTS = Path(__file__).parent
SYSTEM_DIRECTORIES = {"browser", "chaos", "integration", "other_browsers", "simulation"}
# The tests of each choice of `--tier`, by the marker that decides their tier.
TIERS = {"first": {None}, "system": {"slow", "system"}, "python": {None, "slow"}}
# A first-tier test that takes longer is named in the verdict. The limit allows for cores that other tests use too.
SLOW_SECONDS = 5.0
SLOW_ACCEPTANCE_SECONDS = 30.0


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--tier", choices=TIERS, help="run only the tests of this tier")
    parser.addoption("--results-file", type=Path, help="append a JSON line for each finished test")


def pytest_configure(config: pytest.Config) -> None:
    path = config.getoption("--results-file")
    if path is not None and not hasattr(config, "workerinput"):  # Workers send their reports to this process.
        config.pluginmanager.register(ResultsFile(path))


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Skip the files that cannot hold a test of the chosen tier, because every worker would spend seconds importing them."""
    tier = config.getoption("--tier")
    if _is_in_system_directory(collection_path):
        return (tier and "system" not in TIERS[tier]) or None
    if tier == "system" and collection_path.match("test_*.py"):
        source = collection_path.read_text(encoding="utf-8")
        return not any(f"mark.{marker}" in source for marker in TIERS[tier]) or None
    return None


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    if tier := config.getoption("--tier"):
        items[:] = [item for item in items if _marker_of(item) in TIERS[tier]]


def _marker_of(item: pytest.Item) -> str | None:
    return next(filter(item.get_closest_marker, ("system", "slow")), None)


@cache
def _is_in_system_directory(path: Path) -> bool:
    return any(path.is_relative_to(TESTS / directory) for directory in SYSTEM_DIRECTORIES)


def pytest_itemcollected(item: pytest.Item) -> None:
    if _is_in_system_directory(item.path):
        item.add_marker(pytest.mark.system)


def _skip_reason(report: pytest.TestReport) -> str:
    if isinstance(report.longrepr, tuple):
        return report.longrepr[2].removeprefix("Skipped: ")
    return f"expected to fail: {getattr(report, 'wasxfail', '')}"


class ResultsFile:
    """Writes the number of collected tests, and then each test's outcome and duration, including its fixtures.

    A test reports something without failing by `record_property("note", text)`.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._seconds: Counter[str] = Counter()
        self._outcomes: dict[str, str] = {}
        self._skip_reasons: dict[str, str] = {}

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self._write(collected=len(session.items))

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_node_collection_finished(self, ids: Sequence[str]) -> None:
        self._write(collected=len(ids))

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        test = report.nodeid
        self._seconds[test] += report.duration
        if not report.passed and self._outcomes.get(test) != "failed":
            self._outcomes[test] = report.outcome
        if report.skipped:
            self._skip_reasons[test] = _skip_reason(report)
        if report.when == "teardown":
            seconds = self._seconds.pop(test)
            limit = SLOW_ACCEPTANCE_SECONDS if "acceptance" in Path(report.fspath).parts else SLOW_SECONDS
            is_slow = seconds > limit and TIERS["system"].isdisjoint(report.keywords)
            self._write(
                test=test,
                outcome=self._outcomes.pop(test, "passed"),
                seconds=seconds,
                is_slow=is_slow,
                skip_reason=self._skip_reasons.pop(test, ""),
                notes=[text for name, text in report.user_properties if name == "note"],
            )

    def _write(self, **result: object) -> None:
        with self._path.open("a", encoding="utf-8") as file:
            file.write(json.dumps(result) + "\n")
