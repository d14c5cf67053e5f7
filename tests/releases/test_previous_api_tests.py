"""Runs the previous release's own API tests against today's server, to find valid requests whose effect has changed.

`test_surface.py` compares only names and statuses. The old tests bring their own helpers, so today's can change freely. They
run with today's fixtures, which know today's internals.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
import tomllib
from pathlib import Path
from xml.etree import ElementTree

import pytest

from scripts.tools.cluster.cluster import ROOT
from scripts.tools.servers.installed import require_clone, unavailable

API_TESTS = Path("tests/api")
TODAYS_FIXTURES = {
    API_TESTS / f"{module}.py"
    for module in ("conftest", "examples", "fake_replica", "identity_provider", "lazy_routes")
}
DIFFERENCES = tomllib.loads(Path(__file__).with_name("differences.toml").read_text(encoding="utf-8"))
EXPLAINED = {*DIFFERENCES["corrected"], *DIFFERENCES["added"], *DIFFERENCES["internal"]}
# Cases of release 0.6.0 that give the running server a private or cloud metadata address. A broken address check would send a
# request there, so they never run. Today's tests give such addresses only to the classifiers.
LEAVING_LOOPBACK = {
    "0.6.0": (
        "test_sso_attacks.py::test_malicious_discovery_or_userinfo_response_is_rejected",
        "test_web_push.py::test_invalid_push_subscription_is_rejected[endpoint-https://10.0.0.1/]",
        "test_webhooks.py::test_private_url_or_invalid_webhook_filter_is_rejected[body2-/url]",
        "test_webhooks.py::test_private_url_or_invalid_webhook_filter_is_rejected[body3-/url]",
    ),
}


def git(*args: str) -> str:
    return subprocess.run(["git", *args], cwd=ROOT, capture_output=True, text=True, check=True).stdout


def previous_release() -> tuple[str, str]:
    """Return the version and the last commit of the newest release that the version in pyproject.toml has moved on from."""
    require_clone()
    if git("rev-parse", "--is-shallow-repository").strip() == "true":
        unavailable("this clone lacks the last release's commit. Run: git fetch --unshallow")
    for change in git("log", "--format=%H", "-G^version = ", "--", "pyproject.toml").split():
        commit = git("rev-parse", f"{change}^").strip()
        version = tomllib.loads(git("show", f"{commit}:pyproject.toml"))["project"]["version"]
        if ".dev" not in version:
            return version, commit
    raise LookupError("the history has no release")


def comes_from_release(path: Path) -> bool:
    """Return whether the release supplies this file: its API tests, and the helpers that were written for them."""
    if "support" in path.parts:
        return True
    return path.is_relative_to(API_TESTS) and path not in TODAYS_FIXTURES


def check_out(commit: str, folder: Path) -> None:
    """Fill `folder` with today's tree, in which the commit's API tests and `support` packages replace today's."""

    def left_out(directory: str, names: list[str]) -> list[str]:
        paths = (Path(directory, name).relative_to(ROOT) for name in names)
        return [path.name for path in paths if path != API_TESTS and comes_from_release(path)]

    shutil.copytree(ROOT / "tests", folder / "tests", ignore=left_out)
    for entry in ROOT.iterdir():
        if entry.name != "tests" and not entry.name.startswith("."):
            (folder / entry.name).symlink_to(entry)
    for name in git("ls-tree", "-r", "--name-only", commit, "tests/").splitlines():
        if not comes_from_release(Path(name)):
            continue
        text = git("show", f"{commit}:{name}")
        module = name.removeprefix("tests/api/").removesuffix(".py")
        for old, new in DIFFERENCES["moved"].get(module, {}).items():
            assert old in text, f"{name} does not contain {old}"
            text = text.replace(old, new)
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")


def pytest_command(version: str) -> list[str]:
    """Return the command that runs a release's tests on loopback only."""
    deselected = [f"--deselect=tests/api/{case}" for case in LEAVING_LOOPBACK.get(version, ())]
    return [sys.executable, "-m", "pytest", "-q", "-p", "tests.loopback_only", *deselected]


def failures_of(version: str, commit: str, folder: Path) -> dict[str, str]:
    """Run the commit's API tests in `folder`. Return the message of each failure by `MODULE::TEST`, or by `MODULE` if it cannot load."""
    check_out(commit, folder)
    options = ["-n", "auto", "--continue-on-collection-errors", "--junitxml=report.xml"]
    command = [*pytest_command(version), *options, str(API_TESTS)]
    status = subprocess.run(command, cwd=folder, check=False).returncode
    assert status in (0, 1), "pytest did not run the tests"
    return {
        _name_of(case): fault.get("message", "")
        for case in ElementTree.parse(folder / "report.xml").iter("testcase")
        for fault in (*case.findall("failure"), *case.findall("error"))
    }


def _name_of(case: ElementTree.Element) -> str:
    return "::".join(filter(None, (case.get("classname"), case.get("name")))).removeprefix("tests.api.")


def is_explained(name: str) -> bool:
    """Return whether differences.toml lets this test, or this case of it, fail."""
    test, _, case = name.partition("[")
    return test in EXPLAINED and DIFFERENCES["corrected"].get(test, {}).get("cases", "") in case


@pytest.mark.release
@pytest.mark.timeout(3600)
def test_previous_release_api_tests_pass_or_have_recorded_reason(tmp_path: Path) -> None:
    version, commit = previous_release()
    assert DIFFERENCES["release"] == version, "empty the tables of differences.toml, and name the new release"
    failures = failures_of(version, commit, tmp_path)
    unexplained = [f"{name}: {message[:200]}" for name, message in failures.items() if not is_explained(name)]
    assert not unexplained, "fix these, or give the reason in differences.toml:\n" + "\n".join(unexplained)
    failed_tests = {name.partition("[")[0] for name in failures}
    assert not EXPLAINED - failed_tests, "these tests pass: remove them from differences.toml"


@pytest.mark.system
@pytest.mark.timeout(600)  # It computes for over 20 s, and shares the cores with every other test.
def test_previous_release_api_tests_find_their_imports_and_fixtures(tmp_path: Path) -> None:
    """Running them takes minutes, and waits for a release. A change that keeps them from starting shows here at once."""
    version, commit = previous_release()
    check_out(commit, tmp_path)
    command = [*pytest_command(version), "--setup-plan", "--assert=plain", str(API_TESTS)]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout[-5_000:]


def test_no_difference_waives_a_whole_module() -> None:
    assert [name for name in EXPLAINED if "::test_" not in name] == []


def test_each_corrected_result_names_whom_the_old_one_harmed() -> None:
    for name, correction in DIFFERENCES["corrected"].items():
        assert correction["result"] and correction["harmed"], name
