"""`cluster restore --also` takes the newest backup, scheduled or hand-made, and never chooses between clusters."""

import shlex
from datetime import UTC, datetime
from pathlib import Path
from unittest.mock import AsyncMock

import pytest
from click.testing import CliRunner, Result

from deskraft.console import main
from deskraft.node.backup.locations import name_of
from deskraft.node.raft.membership import Configuration, ConfigurationAt, MemberEntry
from deskraft.node.storage import backup
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.offline import running_cluster
from scripts.tools.model.builders import World
from scripts.tools.operator_drill.runbook_runner import blocks_of
from tests.node.support.data_directories import KEY

pytestmark = pytest.mark.system

MEMBERS = tuple(MemberEntry(f"n{i}", f"h{i}:7001", f"h{i}:8001", True, f"{i:032x}") for i in (1, 2, 3))
CHECK_BLOCK, RESTORE_BLOCK = 0, 1  # The positions of these shell blocks on the runbook's page.


@pytest.fixture(autouse=True)
def workstation(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(running_cluster, "running_at", AsyncMock(return_value=[]))
    assert deskraft("init --name my-desks --host h1 --host h2 --host h3").exit_code == 0
    Path("recovery.key").write_text(KEY.text)
    Path("shared").mkdir()


def deskraft(command: str) -> Result:
    return CliRunner().invoke(main, shlex.split(command), catch_exceptions=False)


def back_up(day: int, name: str = "", cluster_id: str = "a1", cluster: str = "my-desks", key=KEY) -> str:
    """Write a backup of that day of May: a hand-made one if it has a name, or else a scheduled one."""
    state = World().state
    made_at_ms = int(datetime(2026, 5, day, tzinfo=UTC).timestamp()) * 1000
    placed = ConfigurationAt(2, Configuration(cluster_id, MEMBERS))
    head = backup.BackupHead(cluster, "n2", made_at_ms, state.index, term=3, placed=placed)
    path = Path(name or f"shared/{name_of(head)}")
    path.write_bytes(b"".join(backup.chunks(head, state.freeze(), [key.backup_key])))
    return str(path)


def restore_as_the_runbook_says(block: int = RESTORE_BLOCK) -> Result:
    command = blocks_of("restore")[block].removeprefix("deskraft ")
    return deskraft(command.replace("/var/backups/deskraft/scheduled", "shared"))


@pytest.mark.parametrize(("hand_made_day", "newest_day"), [(1, 9), (12, 12)])
def test_newest_backup_is_restored_whatever_its_name_and_file_time(hand_made_day, newest_day) -> None:
    back_up(9)
    back_up(8)
    back_up(hand_made_day, "before-upgrade.backup")
    back_up(2, "latest.backup")
    back_up(20, "other.backup", cluster="other")
    check = restore_as_the_runbook_says(CHECK_BLOCK)
    assert check.exit_code == 0 and not list(Path("members").glob("*/*.data"))
    assert f"made 2026-05-{newest_day:02} 00:00:00 UTC" in check.stdout
    result = restore_as_the_runbook_says()
    assert result.exit_code == 0 and "WARNING" not in result.stderr
    assert f"The backup is from 2026-05-{newest_day:02} 00:00:00 UTC" in result.stdout


def test_backups_of_several_clusters_are_listed_and_none_is_restored() -> None:
    back_up(3)
    scheduled = back_up(4)
    back_up(5, "empty.backup", cluster_id="b2")
    result = restore_as_the_runbook_says()
    assert result.exit_code == 1 and not list(Path("members").glob("*/*.data"))
    listed = [line.partition(" 00:")[0] for line in result.stderr.splitlines()[1:]]
    assert listed == [f"  {scheduled}, made 2026-05-04", "  empty.backup, made 2026-05-05"]


def test_empty_folder_and_unreadable_backups_are_warned_of() -> None:
    assert restore_as_the_runbook_says().exit_code == 1
    back_up(1, "latest.backup")
    back_up(9, "rekeyed.backup", key=RecoveryKey.generate())
    Path("cut.backup").write_bytes(Path("latest.backup").read_bytes()[:100])
    result = restore_as_the_runbook_says()
    assert "The backup is from 2026-05-01" in result.stdout
    for warning in ("there is no scheduled backup", "rekeyed.backup is left out", "cut.backup is left out"):
        assert f"WARNING: {warning}" in result.stderr


def test_named_file_is_compared_too_and_a_mistyped_one_is_refused() -> None:
    back_up(1, "latest.backup")
    back_up(2, "monday")
    options = "--also . --identity recovery.key --out members"
    assert "The backup is from 2026-05-02" in deskraft(f"cluster restore monday {options}").stdout
    for source in ("mondya", "s3://backups/one.backup"):
        assert f"{source} is none of these" in deskraft(f"cluster restore {source} {options}").stderr
