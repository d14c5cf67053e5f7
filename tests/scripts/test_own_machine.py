"""Tests that a run ignores a contributor's variables, and deletes its temporary folders if it passes."""

import os
import subprocess
import sys
import tempfile

import pytest

from scripts.tools.product import ROOT
from tests import own_variables

SUITE = """
def test_passing(tmp_path): (tmp_path / "file").touch()
def test_failing(tmp_path): (tmp_path / "file").touch(); assert False
"""


def test_only_the_tests_own_settings_and_the_proxy_stay(monkeypatch):
    staying = {
        "DESKRAFT_REQUIRE_PROGRAMS": "1",
        "DESKRAFT_TEST_SEED": "7",
        "GIT_SSL_CAINFO": "ca.pem",
        "http_proxy": "http://proxy.test",
    }
    leaving = {"DESKRAFT_TOKEN": "dk_example", "DESKRAFT_SMTP_PASSWORD": "secret", "GIT_DIR": ".git"}
    monkeypatch.setattr(os, "environ", staying | leaving)
    own_variables.pytest_configure()
    assert os.environ == staying | dict.fromkeys(("no_proxy", "NO_PROXY"), own_variables.LOOPBACK)


@pytest.mark.parametrize(
    ("name", "before", "after"),
    [
        ("no_proxy", "index.test", f"index.test,{own_variables.LOOPBACK}"),
        ("NO_PROXY", "index.test", f"index.test,{own_variables.LOOPBACK}"),
        ("no_proxy", "*", "*"),
    ],
)
def test_hosts_that_bypassed_the_proxy_still_do(monkeypatch, name, before, after):
    monkeypatch.setattr(os, "environ", {name: before})
    own_variables.pytest_configure()
    assert os.environ == {"no_proxy": after, "NO_PROXY": after}


@pytest.mark.parametrize(
    ("chosen", "used"), [("/var/tmp", "/var/tmp"), ("/work tmp", "/tmp"), ("/o'neil/tmp", "/tmp")]
)
def test_temporary_folder_is_replaced_only_if_it_needs_quotes(monkeypatch, chosen, used):
    monkeypatch.setattr(os, "environ", {"TMPDIR": chosen})
    monkeypatch.setattr(tempfile, "tempdir", chosen)
    own_variables.pytest_configure()
    assert os.environ["TMPDIR"] == tempfile.gettempdir() == used


def test_both_plugins_are_loaded(pytestconfig):
    assert pytestconfig.pluginmanager.has_plugin("tests.own_variables")
    assert pytestconfig.pluginmanager.has_plugin("tests.temporary_files")


@pytest.mark.system
@pytest.mark.parametrize(
    ("options", "status", "is_kept"),
    [
        ("-k passing", 0, False),
        ("-k passing -p xdist.plugin -n 1", 0, False),
        ("-k passing --basetemp=temporary/own", 0, True),
        ("-k failing", 1, True),
    ],
)
def test_temporary_files_stay_only_after_a_failure_or_on_request(tmp_path, options, status, is_kept):
    temporary = tmp_path / "temporary"
    temporary.mkdir()
    (tmp_path / "test_suite.py").write_text(SUITE)
    variables = {"TMPDIR": str(temporary), "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-p", "tests.temporary_files", *options.split()]
    assert subprocess.run(command, cwd=tmp_path, env=variables, check=False).returncode == status
    assert bool(list(temporary.rglob("file"))) == is_kept
