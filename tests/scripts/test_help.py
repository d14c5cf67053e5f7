"""Tests that the scripts explain themselves before anything is installed."""

import os
import shutil
import subprocess

import pytest

from scripts.tools.reference import script_help
from scripts.tools.reference.source import ROOT

pytestmark = pytest.mark.system

COMMANDS = [
    "bench",
    *(name for name, _ in script_help.scripts()),
    *(f"{name} {mode}" for name, modes in script_help.MODES.items() for mode in modes),
]


@pytest.fixture(scope="module")
def fresh_clone(tmp_path_factory):
    folder = tmp_path_factory.mktemp("clone")
    shutil.copytree(
        ROOT / "scripts", folder / "scripts", ignore=shutil.ignore_patterns("__pycache__", "tools")
    )
    return folder


@pytest.mark.parametrize("command", COMMANDS)
def test_help_lists_the_options_and_installs_nothing(fresh_clone, command):
    name, *mode = command.split()
    offline = {**os.environ, "PIP_NO_INDEX": "1", "PYTHON_COLORS": "0"}
    text = subprocess.check_output([fresh_clone / "scripts" / name, *mode, "--help"], env=offline, text=True)
    assert f"scripts/{command} [-h]" in text.splitlines()[0]
    assert not (fresh_clone / ".venv").exists()
