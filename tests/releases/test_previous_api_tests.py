"""Runs the previous release's own API tests against today's server, to find valid requests whose effect has changed.

`test_surface.py` compares only names and statuses. The old tests run with today's fixtures, which know today's internals.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
import tomllib
from fnmatch import fnmatchcase
from pathlib import Path
from xml.etree import ElementTree

import pytest

from scripts.tools.cluster.cluster import ROOT

DIFFERENCES = Path(__file__).with_name("differences.toml")


def git(*args: str) -> str:
    return subprocess.run(["git", *args], cwd=ROOT, capture_output=True, text=True, check=True).stdout


def previous_release() -> tuple[str, str]:
    """Return the version and the last commit of the newest release that the version in pyproject.toml has moved on from."""
    for commit in git("log", "--format=%H", "-G^version = ", "--", "pyproject.toml").split():
        version = tomllib.loads(git("show", f"{commit}^:pyproject.toml"))["project"]["version"]
        if ".dev" not in version:
            return version, f"{commit}^"
    raise LookupError("the history has no release")


def failures_of(commit: str, folder: Path) -> dict[str, str]:
    """Run the commit's API tests in `folder`. Return the message of each failure by `MODULE::TEST`, or by `MODULE` if it cannot load."""
    shutil.copytree(ROOT / "tests", folder / "tests", ignore=shutil.ignore_patterns("__pycache__"))
    for entry in ROOT.iterdir():
        if entry.name != "tests" and not entry.name.startswith("."):
            (folder / entry.name).symlink_to(entry)
    names = git("ls-tree", "--name-only", commit, "tests/api/").split()
    chosen = [name for name in names if fnmatchcase(Path(name).name, "test_*.py")]
    for name in chosen:
        (folder / name).write_text(git("show", f"{commit}:{name}"), encoding="utf-8")
    options = ["-q", "--continue-on-collection-errors", "--junitxml=report.xml"]
    status = subprocess.run(
        [sys.executable, "-m", "pytest", *options, *chosen], cwd=folder, check=False
    ).returncode
    assert status in (0, 1), "pytest did not run the tests"
    return {
        _name_of(case): fault.get("message", "")
        for case in ElementTree.parse(folder / "report.xml").iter("testcase")
        for fault in (*case.findall("failure"), *case.findall("error"))
    }


def _name_of(case: ElementTree.Element) -> str:
    return "::".join(filter(None, (case.get("classname"), case.get("name")))).removeprefix("tests.api.")


@pytest.mark.nightly
@pytest.mark.timeout(3600)
def test_previous_release_api_tests_pass_or_have_recorded_reason(tmp_path: Path) -> None:
    version, commit = previous_release()
    reasons = tomllib.loads(DIFFERENCES.read_text(encoding="utf-8")).get(version, {})
    failures = {name.partition("[")[0]: message for name, message in failures_of(commit, tmp_path).items()}
    unexplained = [f"{name}: {message[:200]}" for name, message in failures.items() if not reasons.get(name)]
    assert not unexplained, f"fix these, or give the reason in {DIFFERENCES.name}:\n" + "\n".join(unexplained)
