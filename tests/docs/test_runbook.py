"""Checks the runbook statically. Each release also executes it on disposable hosts, in the operator's drill."""

import re
import subprocess

import click
import pytest

from deskraft.console import main
from scripts.tools.cluster.cluster import ROOT
from scripts.tools.operator_drill.page_checks import SITUATIONS
from scripts.tools.operator_drill.runbook_runner import RUNBOOK, blocks_of, signs_of


def test_every_runbook_page_is_indexed_and_covered_by_automated_rehearsal() -> None:
    listed = re.findall(r"\(runbook/([\w-]+)\.md", RUNBOOK.with_suffix(".md").read_text(encoding="utf-8"))
    assert {page.stem for page in RUNBOOK.iterdir()} == set(SITUATIONS) == set(listed)


@pytest.mark.parametrize("page", SITUATIONS)
def test_runbook_commands_and_options_exist(page: str) -> None:
    script = "".join(blocks_of(page))
    assert script
    subprocess.run(["bash", "-n"], input=script, text=True, check=True)
    assert "1 2 3" not in script, "the page must work after the members have changed"
    for line in re.findall(r"(?:^|[;(&]) *deskraft ([^|&;#\n]+)", script, re.MULTILINE):
        words = line.split()
        command: click.Command | None = main
        while isinstance(command, click.Group):
            command = command.get_command(click.Context(command), words.pop(0))
        assert command is not None, line
        known = {name for each in command.params for name in (*each.opts, *each.secondary_opts)}
        assert {word for word in words if word.startswith("--")} <= known, line


@pytest.mark.parametrize("page", ["backup-old", "certificate", "clock", "disk-full", "slow-member"])
def test_incident_pages_name_real_alerts_and_doctor_findings(page: str) -> None:
    alerts, quoted = signs_of(page)
    rules = (ROOT / "deploy/prometheus/alerts.yml").read_text(encoding="utf-8")
    assert alerts and alerts <= set(re.findall(r"alert: (\w+)", rules))
    assert quoted in (ROOT / "client/doctor.py").read_text(encoding="utf-8")


@pytest.mark.parametrize("page", ["lost-majority", "backup-old", "rolling-upgrade", "shut-down"])
def test_page_overwrites_no_backup_that_may_be_newer(page: str) -> None:
    (command,) = re.findall(r"deskraft cluster backup .*", "".join(blocks_of(page)))
    assert "--force" not in command
