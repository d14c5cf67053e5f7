"""The repository's own settings for other machines: line ends, and the versions of Python."""

import os
import re
import shutil
import subprocess
import tomllib

import yaml

from scripts.tools.cluster.cluster import ROOT
from scripts.tools.servers.installed import program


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


def test_ci_runs_every_python_that_the_package_and_the_readme_name():
    classifiers = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["classifiers"]
    versions = re.findall(r"Python :: (3\.\d+)", " ".join(classifiers))
    workflow = yaml.safe_load((ROOT / ".github/workflows/test.yml").read_text())
    assert workflow["jobs"]["test"]["strategy"]["matrix"]["python"] == versions
    assert f"Python {versions[0]} to {versions[-1]}" in (ROOT / "README.md").read_text()
    assert f"NEWEST_PYTHON={versions[-1]}\n" in (ROOT / ".ci/run").read_text()
    steps = workflow["jobs"]["test"]["steps"]
    (condition,) = (step["if"] for step in steps if ".ci/as-ordinary-user" in step.get("run", ""))
    assert condition == f"matrix.python == '{versions[-1]}'"
