"""The repository's own settings for other machines: line ends, and the versions of Python."""

import os
import re
import shutil
import subprocess
import tomllib

import yaml

from scripts.tools.cluster.cluster import ROOT
from scripts.tools.servers.installed import program

PYTHON_PAGE = "docs/operating/runbook/python.md"


def test_git_for_windows_changes_no_script_or_fixture(tmp_path):
    files = {"scripts/run": b"#!/bin/sh\n", "tests/fixtures/unix": b"a\n", "tests/fixtures/dos": b"a\r\n"}
    for name, content in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(content)
    shutil.copy(ROOT / ".gitattributes", tmp_path)
    for command in ("init", "add .", "checkout-index --all --prefix=clone/"):
        git = [program("git"), "-c", "core.autocrlf=true", *command.split()]
        subprocess.run(git, cwd=tmp_path, env={"PATH": os.environ["PATH"]}, check=True)
    assert {name: (tmp_path / "clone" / name).read_bytes() for name in files} == files


def test_every_file_names_the_python_that_the_package_requires():
    required = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["requires-python"]
    launchers = [path for path in (ROOT / "scripts").iterdir() if path.is_file() and not path.suffix]
    others = ("CONTRIBUTING.md", PYTHON_PAGE, ".ci/run", "deploy/docker/Dockerfile", "deploy/debian/control")
    for path in (*launchers, *ROOT.glob(".github/workflows/*"), *(ROOT / name for name in others)):
        named = re.findall(r"(?:[Pp]ython(?:-version)?[ :]?3\.|version_info < \(3, )(\d+)", path.read_text())
        assert {f">=3.{minor}" for minor in named} == {required}, path
    assert f"with [Python {required.removeprefix('>=')}]" in (ROOT / "README.md").read_text()


def test_every_job_that_runs_a_script_has_its_python():
    for workflow in ROOT.glob(".github/workflows/*"):
        for name, job in yaml.safe_load(workflow.read_text())["jobs"].items():
            assert "scripts/" not in str(job) or re.search(r"python(:|-version)", str(job)), name


def test_scripts_without_their_python_point_to_the_manual():
    launchers = [path for path in (ROOT / "scripts").iterdir() if path.is_file() and not path.suffix]
    for launcher in set(launchers) - {ROOT / "scripts/lock"}:
        ended = subprocess.run([launcher], env={"PATH": "/nonexistent"}, capture_output=True, text=True)
        assert (ended.returncode, PYTHON_PAGE in ended.stderr) == (2, True), launcher


def test_workflow_also_runs_the_tests_as_an_ordinary_user():
    job = yaml.safe_load((ROOT / ".github/workflows/test.yml").read_text())["jobs"]["test"]
    (condition,) = (step["if"] for step in job["steps"] if ".ci/as-ordinary-user" in step.get("run", ""))
    assert condition in [f"matrix.user == '{user}'" for user in job["strategy"]["matrix"]["user"]]
