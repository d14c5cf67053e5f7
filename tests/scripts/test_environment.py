"""Tests of `scripts/environment.py`: the output of an installation, and the environment of a script's subprocesses."""

import json
import os
import platform
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest

from scripts import environment
from scripts.environment import SetupError, run_step
from scripts.tools.cluster.cluster import ROOT

PROGRAM = """
import subprocess, sys
import environment
environment.keep_bytecode()
subprocess.run([sys.executable, "-S", "-c", "import sys; print(sys.dont_write_bytecode, sys.pycache_prefix)"], check=True)
"""


def test_subprocesses_cache_bytecode_in_default_location() -> None:
    """PYTHONDONTWRITEBYTECODE would make every process recompile its imports. A cache prefix would be ignored under `-I`."""
    output = subprocess.run(
        [sys.executable, "-c", PROGRAM],
        cwd=ROOT / "scripts",
        env={"PATH": os.environ["PATH"], "PYTHONDONTWRITEBYTECODE": "1"},
        capture_output=True,
        text=True,
        check=True,
    )
    assert output.stdout == "False None\n"


def installer(exit_code):
    return ["sh", "-c", f"echo Collecting a; echo 'no route to the index' >&2; exit {exit_code}"]


def test_successful_step_prints_only_its_title(capfd):
    run_step("installing a", installer(0), "it failed")
    assert capfd.readouterr() == ("» installing a\n", "")


def test_failed_step_prints_its_whole_log(capfd):
    with pytest.raises(SetupError, match="it failed"):
        run_step("installing a", installer(1), "it failed")
    assert capfd.readouterr() == ("» installing a\n", "Collecting a\nno route to the index\n")


def fake_venv(folder, monkeypatch, version):
    """Make a `.venv` of this version of Python, whose pip fails to install the packages."""
    python = folder / "python"
    python.write_text(f'#!/bin/sh\necho "pip (python {version})"\ncase "$*" in *run.txt*) exit 1 ;; esac\n')
    python.chmod(0o755)
    monkeypatch.setattr(environment, "VENV", folder)
    monkeypatch.setattr(environment, "PYTHON", python)
    monkeypatch.setattr(environment, "STAMP", folder / "stamp")


@pytest.mark.parametrize(
    ("version", "is_replaced"), [("3.11", True), (sysconfig.get_python_version(), False)]
)
def test_venv_of_another_python_is_replaced(version, is_replaced, tmp_path, monkeypatch):
    fake_venv(tmp_path, monkeypatch, version)
    steps = []
    monkeypatch.setattr(environment, "run_step", lambda title, *_: steps.append(title))
    environment.ensure()
    assert ("making .venv" in steps) == is_replaced


def test_missing_npm_names_the_required_node(tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", str(tmp_path))
    required = json.loads((ROOT / "package.json").read_text())["engines"]["node"].removeprefix(">=")
    with pytest.raises(SetupError, match=f"Node.js {required} or newer"):
        environment.ensure_node_modules()


@pytest.mark.parametrize(
    ("system", "machine", "lacks_wheels"),
    [("Darwin", "x86_64", True), ("Darwin", "arm64", False), ("Linux", "x86_64", False)],
)
def test_missing_wheels_are_named_before_installing(
    system, machine, lacks_wheels, tmp_path, monkeypatch, capfd
):
    fake_venv(tmp_path, monkeypatch, sysconfig.get_python_version())
    monkeypatch.setattr(platform, "system", lambda: system)
    monkeypatch.setattr(platform, "machine", lambda: machine)
    with pytest.raises(SetupError) as failure:
        environment.ensure()
    before_installing = capfd.readouterr().out.partition("installing 1/3")[0]
    assert ("no wheels for Intel Macs" in before_installing) == lacks_wheels
    assert ("package index" in str(failure.value)) != lacks_wheels


@pytest.mark.slow
def test_installation_overrides_pips_user_setting(tmp_path, monkeypatch):
    """In a virtual environment, pip refuses `user = true` even for a dry run without packages."""
    (tmp_path / "pip.conf").write_text("[install]\nuser = true\n")
    (tmp_path / "empty.txt").touch()
    monkeypatch.setenv("PIP_CONFIG_FILE", str(tmp_path / "pip.conf"))
    arguments = ("--dry-run", "--no-index", "--requirement", str(tmp_path / "empty.txt"))
    with pytest.raises(SetupError):
        environment._install("nothing", *arguments, "--user")
    environment._install("nothing", *arguments)


@pytest.mark.parametrize(
    ("has_systemd", "required", "installs_servers"), [(True, "", False), (True, "1", True), (False, "", True)]
)
def test_root_installs_no_server_that_a_contributors_systemd_would_start(
    has_systemd, required, installs_servers, tmp_path, monkeypatch, capsys
):
    calls = []
    monkeypatch.setattr(environment, "SYSTEMD", tmp_path if has_systemd else tmp_path / "absent")
    monkeypatch.setattr(environment, "_apt_get_once", lambda *arguments: calls.extend(arguments))
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr("shutil.which", {"apt-get": "/usr/bin/apt-get"}.get)
    monkeypatch.setenv("DESKRAFT_REQUIRE_PROGRAMS", required)
    environment.apt_install(["chromium", "nginx"], "the tests")
    environment.ensure_program("etcd", "the peer etcd", "etcd-server")
    assert "chromium" in calls
    assert ("nginx" in calls) == ("etcd-server" in calls) == installs_servers
    assert "sudo apt-get install etcd-server" in capsys.readouterr().out


def test_terminal_shows_newest_line_in_place_and_erases_it(capsys, monkeypatch):
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "15")
    run_step("installing a", installer(0), "it failed")
    assert capsys.readouterr().out == "» installing a\n\x1b[K  Collecting a\r\x1b[K  no route to \r\x1b[K\r"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "programs"),
    [
        ("", "chromium"),
        ("tests/statemachine/test_checkin.py -k late", ""),
        ("tests/node/transports", "nats-server"),
        ("./tests/integration/test_hung_disk.py::test_one", "strace"),
    ],
)
def test_chosen_tests_ask_only_for_their_own_programs(arguments: str, programs: str) -> None:
    code = (
        "import sys, run_tests; print(*(program.name for program in run_tests._programs_for(sys.argv[1:])))"
    )
    command = [sys.executable, "-c", code, *arguments.split()]
    assert (
        subprocess.check_output(command, cwd=Path(__file__).parents[2] / "scripts", text=True).strip()
        == programs
    )
