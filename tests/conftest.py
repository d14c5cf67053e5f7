"""Hypothesis draws the same examples in every run, and keeps none between runs.

`--hypothesis-profile=fresh --hypothesis-seed=N` draws others, as `./scripts/nightly` does.
"""

from __future__ import annotations

import gc
import signal
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

from deskraft.statemachine import versions

COMMON = settings(database=None, deadline=None, print_blob=True, suppress_health_check=[HealthCheck.too_slow])
settings.register_profile("fixed", COMMON, derandomize=True)
settings.register_profile("fresh", COMMON, derandomize=False)
settings.load_profile("fixed")

# A shell starts what runs in its background with SIGINT ignored, and every process started by the tests would inherit
# that; a handled signal is reset for them. Several tests end a process as Ctrl-C does.
signal.signal(signal.SIGINT, signal.default_int_handler)


CLUSTER_TEST_DIRECTORIES = {"chaos", "integration"}
MIXED_TEST_DIRECTORIES = {"browser", "docs", "releases", "scripts"}  # both as in scripts/run_tests.py


def pytest_itemcollected(item: pytest.Item) -> None:
    """Mark the tests that start members: all in the first directories; in the mixed ones those that use `cluster`, beside the marked ones."""
    directory = item.path.relative_to(Path(__file__).parent).parts[0]
    if directory in CLUSTER_TEST_DIRECTORIES:
        item.add_marker(pytest.mark.members)
    elif directory in MIXED_TEST_DIRECTORIES:
        if "cluster" in getattr(item, "fixturenames", ()):
            item.add_marker(pytest.mark.members)
    elif item.get_closest_marker("members"):
        raise pytest.UsageError(
            f"{item.nodeid}: ./scripts/test does not look for `members` in tests/{directory}"
        )


def pytest_collection_finish() -> None:
    """What is there before the first test stays to the end, and need not be looked through for garbage again and again.

    Where tests start members, these are forks of a process that has everything imported.
    """
    gc.collect()
    gc.freeze()
    if "scripts.tools.cluster.cluster" in sys.modules:
        from scripts.tools.cluster import cluster, forked

        cluster.starter = forked.Templates()


@pytest.fixture(scope="session")
def built_wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The wheel of the tree."""
    from scripts.tools.release.wheel import build

    return build(tmp_path_factory.mktemp("wheel"))


@pytest.fixture
def real_hashing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Forked members hash passwords at the product's cost."""
    from scripts.tools.cluster.forked import REAL_HASHING

    for name, value in REAL_HASHING.items():
        monkeypatch.setenv(name, value)


@pytest.fixture
def since(monkeypatch: pytest.MonkeyPatch) -> Iterator[Callable[[str, int], None]]:
    """Let a command, another record or a field of one have come with a version; see `versions.SINCE`."""

    def came_with(name: str, version: int) -> None:
        monkeypatch.setitem(versions.SINCE, name, version)
        versions.since_changed()

    yield came_with
    versions.since_changed()
