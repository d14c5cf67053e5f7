"""Tests that a missing or unusable program is a skip with its reason, and a failure in the project's own CI."""

import importlib
import os

import pytest
from playwright.async_api import async_playwright

from scripts.environment import ROOT
from scripts.tools.nightly import stock_machine
from scripts.tools.servers import installed
from tests.browser.chromium import NoChromiumError, launch_first_usable
from tests.integration.support import proxies

REQUIRED = "DESKRAFT_REQUIRE_PROGRAMS"
SNAP_STUB = """#!/bin/sh
echo >&2
echo "Command '$0' requires the chromium snap to be installed." >&2
exit 1
"""


@pytest.fixture(params=[("", pytest.skip.Exception), ("1", pytest.fail.Exception)], ids=["elsewhere", "ci"])
def outcome(request, monkeypatch):
    """Return the exception that ends a test without its program."""
    required, exception = request.param
    monkeypatch.setenv(REQUIRED, required)
    return exception


def ended_by(function, *args):
    """Catch a skip too, which would otherwise skip the calling test."""
    with pytest.raises((pytest.skip.Exception, pytest.fail.Exception)) as raised:
        function(*args)
    return raised


def test_missing_program_names_its_package(outcome):
    raised = ended_by(installed.program, "no-such-program", "its-package")
    assert raised.type is outcome
    assert raised.match("no-such-program is missing.*install its-package")


def test_traefik_is_the_only_proxy_that_ci_may_skip(outcome, monkeypatch):
    monkeypatch.setattr("shutil.which", lambda *_, **__: None)
    for name in ("nginx", "caddy", "haproxy"):
        assert ended_by(proxies.installed, name).type is outcome
    raised = ended_by(proxies.installed, "traefik")
    assert raised.type is pytest.skip.Exception
    assert "apt-get" not in str(raised.value)


def test_export_is_not_taken_for_a_clone(outcome, tmp_path, monkeypatch):
    monkeypatch.setattr(installed, "ROOT", tmp_path)
    assert ended_by(installed.require_clone).type is outcome


def test_own_ci_requires_its_programs():
    assert f"export {REQUIRED}=1" in (ROOT / ".ci/run").read_text()
    for workflow in (ROOT / ".github/workflows").iterdir():
        assert f'{REQUIRED}: "1"' in workflow.read_text()


def test_own_ci_stops_if_a_program_cannot_be_installed(monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "scripts")
    programs = importlib.import_module("programs")
    for name in ("apt_install", "ensure", "ensure_node_modules", "ensure_program"):
        monkeypatch.setattr(programs, name, lambda *_: None)
    absent = [programs.Program("no-such-program", "a test", "scripts")]
    monkeypatch.setenv(REQUIRED, "")
    programs.install(absent)
    monkeypatch.setenv(REQUIRED, "1")
    with pytest.raises(programs.SetupError, match="could not install no-such-program"):
        programs.install(absent)


@pytest.mark.system
async def test_chromium_that_cannot_start_is_reported_in_its_own_words(tmp_path):
    stub = tmp_path / "chromium-browser"
    stub.write_text(SNAP_STUB)
    stub.chmod(0o755)
    async with async_playwright() as playwright:
        with pytest.raises(
            NoChromiumError, match=r"chromium-browser does not start: .* requires the chromium snap"
        ):
            await launch_first_usable(playwright, [str(stub)])
        with pytest.raises(NoChromiumError, match="Chromium is missing"):
            await launch_first_usable(playwright, [])


def test_stock_machine_has_no_git_and_none_of_our_settings(tmp_path, monkeypatch):
    system = tmp_path / "system"
    system.mkdir()
    for name in ("git", "sh"):
        (system / name).touch(0o755)
    monkeypatch.setattr(stock_machine, "SYSTEM_PROGRAMS", (str(system), str(tmp_path / "absent")))
    monkeypatch.setenv(REQUIRED, "1")
    stock_machine.link_programs_except_git(tmp_path / "bin")
    environment = stock_machine.environment_of(tmp_path)
    assert os.listdir(environment["PATH"]) == ["sh"]
    assert REQUIRED not in environment
