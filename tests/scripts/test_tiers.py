"""Tests of the two tiers and of the verdict of `./scripts/test`, on a small suite of their own."""

import importlib
import sys
import time
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
SUITE = """
import time
import pytest

def test_fast(record_property): record_property("note", "a text is missing")
def test_slow(): time.sleep(0.6)
def test_skipped(): pytest.skip("no browser")

@pytest.mark.system
def test_slow_system_test(): time.sleep(0.6)

@pytest.mark.slow
def test_moved(): time.sleep(0.6)

@pytest.fixture
def broken_teardown():
    yield
    raise RuntimeError("planted in the teardown")

@pytest.mark.system
def test_broken(broken_teardown): pass
"""


@pytest.fixture
def jobs(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "scripts")
    return importlib.import_module("jobs")


def finished(job):
    while job.advance():
        time.sleep(0.02)
    return job


@pytest.fixture
def verdict_of(jobs, tmp_path, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = system\n  slow\n")
    (tmp_path / "conftest.py").write_text("from tests import tiers\ntiers.SLOW_SECONDS = 0.5\n")
    (tmp_path / "test_suite.py").write_text(SUITE)

    def run(tier):
        command = [sys.executable, "-m", "pytest", "-p", "tests.tiers", f"--tier={tier}", str(tmp_path)]
        return jobs.verdict([finished(jobs.Job.pytest(tier, command, tmp_path))]).splitlines()

    return run


def test_slow_test_of_first_tier_is_named_without_failing_the_run(verdict_of):
    summary, _, slow, skipped, note, totals = verdict_of("first")
    assert note == "a text is missing"
    assert skipped == "NOT JUDGED, 1 skipped: no browser"
    assert summary.startswith("ok ")
    assert slow.endswith("test_suite.py::test_slow")
    assert totals == "2 passed, 0 failed, 1 skipped"


def test_second_tier_runs_the_marked_tests_and_shows_their_failures(verdict_of):
    *details, summary, totals = verdict_of("system")
    assert "planted in the teardown" in "\n".join(details)
    assert summary.startswith("FAILED ")
    assert totals == "2 passed, 1 failed"


def test_python_tests_include_the_moved_ones_without_naming_them_as_slow(verdict_of):
    *details, totals = verdict_of("python")
    assert totals == "3 passed, 0 failed, 1 skipped"
    assert "test_moved" not in "\n".join(details)


def test_check_that_exits_with_an_error_counts_as_a_failure(jobs, tmp_path):
    checks = [finished(jobs.Job(name, [name], tmp_path)) for name in ("true", "false")]
    assert jobs.verdict(checks).splitlines()[-1] == "1 passed, 1 failed"


@pytest.mark.parametrize(
    ("pattern", "totals"),
    [("*.test.mjs", "2 passed, 1 failed, 1 skipped"), ("*.missing.mjs", "0 passed, 1 failed")],
)
def test_javascript_tests_are_counted_and_must_exist(jobs, tmp_path, pattern, totals):
    (tmp_path / "suite.test.mjs").write_text("""
        import { test } from "node:test";
        test("first", () => {});
        test("second", () => {});
        test("broken", () => { throw new Error("planted"); });
        test.skip("skipped", () => {});
    """)
    job = finished(jobs.NodeTests("scripts", str(tmp_path / pattern), tmp_path))
    assert jobs.verdict([job]).splitlines()[-1] == totals


def test_check_that_cannot_run_is_a_skip_with_its_reason(jobs, tmp_path):
    check = finished(jobs.SkippedCheck("layers", "no links", tmp_path))
    assert jobs.verdict([check]).splitlines()[1:] == [
        "NOT JUDGED, 1 skipped: no links",
        "0 passed, 0 failed, 1 skipped",
    ]
