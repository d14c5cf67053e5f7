"""On a drive that keeps no file permissions, a secret is refused, and the message gives a remedy that works."""

import errno
import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from deskraft.console import main
from deskraft.demo import launcher
from deskraft.node.config.cluster_file import load_config
from deskraft.node.config.yaml_source import ConfigValueError
from deskraft.node.transport.certificates import Certificates
from scripts.tools.cluster.cluster import ROOT

CAUSE = "is on a drive that keeps no file permissions"
HOSTS = ["--host", "10.0.0.1", "--host", "10.0.0.2", "--host", "10.0.0.3"]
REFUSED = PermissionError(errno.EPERM, "Operation not permitted")


@pytest.fixture
def drive(tmp_path, monkeypatch):
    """Return a folder in which files are created with wide permissions. `os.chmod` has no effect."""
    folder = tmp_path / "My Drive"
    folder.mkdir()
    real_open = os.open

    def open_wide(path, flags, mode=0o777, **options):
        descriptor = real_open(path, flags, mode, **options)
        if flags & os.O_CREAT and Path(path).is_relative_to(folder):
            os.fchmod(descriptor, 0o777)
        return descriptor

    monkeypatch.setattr(os, "open", open_wide)
    monkeypatch.setattr(os, "chmod", Mock())
    return folder


@pytest.fixture
def demo(tmp_path, monkeypatch):
    """Return a function that runs the demo in a folder, up to its refusal, and returns the message."""
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(launcher, "Signals", Mock())
    monkeypatch.setattr(launcher, "refuse_taken_ports", Mock())
    monkeypatch.setattr(launcher, "_run", Mock(return_value=0))
    records = []
    record_type = launcher.Record
    monkeypatch.setattr(launcher, "Record", lambda path: records.append(record_type(path)) or records[-1])

    def run(folder):
        result = CliRunner().invoke(main, ["demo", "--dir", str(folder)], catch_exceptions=False)
        records.pop()._file.close()
        assert result.exit_code == 2
        return result.stderr

    return run


def test_demo_outside_a_checkout_names_another_folder_at_every_start(drive, demo):
    for message in (demo(drive), demo(drive)):
        assert CAUSE in message and "chmod" not in message
        assert message.endswith("deskraft demo --dir ~/deskraft-demo\n")


def test_demo_in_a_checkout_prints_a_clone_into_a_new_folder(drive, demo, monkeypatch):
    monkeypatch.setattr(shutil, "which", lambda name: name)
    (drive / ".git").mkdir()
    (drive / "scripts").mkdir()
    (drive / "scripts" / "run").touch()
    for home in ("~/deskraft", "~/deskraft-2"):
        clone, start = map(shlex.split, demo(drive).splitlines()[-2:])
        assert (clone, start) == (["git", "clone", str(drive), home], ["cd", home, "&&", "./scripts/run"])
        Path(home).expanduser().mkdir()


def test_demo_advises_chmod_where_it_works(demo, tmp_path):
    secret = tmp_path / "data" / "secret"
    secret.parent.mkdir()
    secret.touch()
    secret.chmod(0o777)
    assert demo(tmp_path).endswith(f"run: chmod 600 {secret}\n")


def test_init_succeeds_and_names_the_drive_as_do_later_commands(drive):
    words = ["init", "--config", str(drive / "cluster.yml")]
    first = CliRunner().invoke(main, [*words, *HOSTS])
    second = CliRunner().invoke(main, words)
    assert (first.exit_code, second.exit_code) == (0, 2)
    with pytest.raises(ConfigValueError) as refusal:
        Certificates.load(load_config(drive / "cluster.yml"), "n1")
    for message in (first.stderr, second.stderr, str(refusal.value)):
        assert CAUSE in message and "Linux home folder" in message and "chmod" not in message


def test_drive_that_refuses_chmod_and_hard_links_is_named(drive, demo, monkeypatch):
    monkeypatch.setattr(os, "chmod", Mock(side_effect=REFUSED))
    monkeypatch.setattr(os, "link", Mock(side_effect=REFUSED))
    result = CliRunner().invoke(main, ["init", "--config", str(drive / "cluster.yml"), *HOSTS])
    assert result.exit_code == 2 and CAUSE in result.stderr
    # The demo would use the cluster.yml of `init --host`, whose data folder is the real /var/lib/deskraft.
    assert CAUSE in demo(drive / "demo")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("chmod", "warns"), [("os.chmod", False), ("lambda path, _: chmod(path, 0o777)", True)]
)
def test_run_script_warns_before_it_installs(tmp_path, chmod, warns):
    program = (
        "import os, sys, run_cluster\n"
        f"chmod = os.chmod; os.chmod = {chmod}\n"
        f"run_cluster.ROOT = run_cluster.Path({str(tmp_path)!r})\n"
        "run_cluster.ensure = lambda: sys.exit('installing')\n"
        "run_cluster.main()"
    )
    ended = subprocess.run(
        [sys.executable, "-c", program], cwd=ROOT / "scripts", capture_output=True, text=True, check=False
    )
    assert ended.stderr.endswith("installing\n")
    assert (CAUSE in ended.stderr) == warns
