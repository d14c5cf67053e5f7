"""The manual's steps lose nothing when they are typed twice, or when one of their commands fails."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from deskraft.node.config.keyring import Keyring
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.offline.init import init
from scripts.tools.operator_drill.runbook_runner import RUNBOOK, blocks_of
from tests.docs.reading import Block, blocks
from tests.docs.support.repository import ROOT
from tests.shell_programs import assert_programs_were_found, restricted_path

pytestmark = pytest.mark.system

# Commands that stop a node, or replace or delete files.
HARMFUL = re.compile(
    r"\b(?:start|start_all|wipe|try_wipe|each undo|collect|send_\w+|each upgrade|rm|mv|sed -i|systemctl (?:stop|restart))\b|--force|--yes"
)
HARMFUL_BLOCKS = [
    block
    for page in (RUNBOOK.with_suffix(".md"), *sorted(RUNBOOK.iterdir()))
    for block in blocks(page)
    if block.language == "sh" and HARMFUL.search(block.text)
]
# With an empty PATH, this stands in for every program and for the runbook's functions.
RECORDER = r"""
PATH=/nonexistent
command_not_found_handle() {
  local call=$*
  call=${call//$'\n'/ }
  echo "$call" >&2
  [ "$call" != "$FAILING" ] && echo output
}
pass_on() { read -r line && echo "$line"; }
grep() { pass_on; }; sort() { pass_on; }; tail() { pass_on; }; jq() { pass_on; }; basenc() { pass_on; }
date() { echo today; }
"""


def shell(folder: Path, script: str, **variables: str) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(
        ["bash", "-c", script],
        cwd=folder,
        env={"PATH": restricted_path(folder, "deskraft"), "HOME": str(folder), **variables},
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    assert_programs_were_found(done.stderr)
    return done


@pytest.mark.parametrize("block", HARMFUL_BLOCKS, ids=str)
def test_nothing_harmful_follows_a_failed_command(block: Block, tmp_path: Path) -> None:
    def calls(failing: str) -> list[str]:
        return shell(tmp_path, RECORDER + block.text, FAILING=failing).stderr.splitlines()

    # A `sed` without -i only builds the arguments of another command.
    steps = [call for call in calls("") if not call.startswith("sed s/")]
    assert steps
    for step in steps:
        made = calls(step)
        assert list(filter(HARMFUL.search, made[made.index(step) + 1 :])) == [], step


@pytest.mark.parametrize("source", ["runbook", "help"])
def test_recovery_key_survives_failed_and_repeated_init(source: str, tmp_path: Path) -> None:
    if source == "help":
        shutil.copy(ROOT / "deploy/kubernetes/cluster.yml", tmp_path)
    examples = blocks_of("install") if source == "runbook" else init.help.splitlines()
    (command,) = (text for text in examples if re.search(r"deskraft init .*>", text))
    assert shell(tmp_path, command.replace("init", "init --mistyped")).returncode
    assert not shell(tmp_path, command).returncode
    assert shell(tmp_path, command).returncode
    key_file = tmp_path / "recovery.key"
    (backup_key,) = Keyring.load(tmp_path / "secret").backup_keys
    assert RecoveryKey.from_text(key_file.read_text()).backup_key.line == backup_key.line
    assert key_file.stat().st_mode & 0o777 == 0o600


def test_key_of_the_ca_survives_repeated_kubernetes_steps(tmp_path: Path) -> None:
    shutil.copy(ROOT / "deploy/kubernetes/cluster.yml", tmp_path)
    manifest = (ROOT / "deploy/kubernetes/deskraft.yml").read_text(encoding="utf-8")
    script = "\n".join(["kubectl() { :; }", *re.findall(r"^#   (.*)", manifest, re.MULTILINE)])
    assert not shell(tmp_path, script).returncode
    key = (tmp_path / "ca.key").read_bytes()
    shell(tmp_path, script)
    assert (tmp_path / "ca.key").read_bytes() == key


def test_kubernetes_renewal_keeps_the_ca_and_sends_only_certificates(tmp_path: Path) -> None:
    shutil.copy(ROOT / "deploy/kubernetes/cluster.yml", tmp_path)
    assert not shell(tmp_path, "deskraft cluster certs init && mv certs/ca.key .").returncode
    before = {name: (tmp_path / "certs" / name).read_bytes() for name in ("ca.pem", "deskraft-0.pem")}
    page = (ROOT / "deploy/README.md").read_text(encoding="utf-8")
    steps = re.findall(r"^[12]\. .*: `(.*ca\.key.*)`$", page, re.MULTILINE)
    stand_ins = 'kubectl() { [ "$1" != create ] || echo "$@" certs/*; cat; }; jq() { cat; }'
    sent = shell(tmp_path, "\n".join([stand_ins, *steps])).stdout.splitlines()[-1]
    assert re.findall(r"--from-file=(\S+)", sent) == ["certs"] and "ca.key" not in sent
    assert (tmp_path / "ca.key").exists()
    assert [name for name, pem in before.items() if (tmp_path / "certs" / name).read_bytes() == pem] == [
        "ca.pem"
    ]
