"""Tests that data older than MAX_LEAP_DAYS opens with the operator's permit, and only with it."""

import json
import sys
import time
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
from click.testing import CliRunner, Result

from deskraft.console import main
from deskraft.node.backup import recovery
from deskraft.node.raft.cluster_clock import MAX_LEAP_DAYS
from deskraft.node.raft.membership import Configuration, ConfigurationAt, MemberEntry
from deskraft.node.raft.time_leap import PERMIT_COMMAND, PERMIT_DAYS, leap_alarm
from deskraft.node.storage import backup, snapshot_files
from deskraft.node.storage.read_only_disk import ReadOnlyDisk
from deskraft.offline import running_cluster
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.state import State
from scripts.tools.model.builders import NOW_MS, World
from tests.node.support.data_directories import KEY, SEGMENT_BYTES, directory_with_bookings

DAY_MS = 86_400_000
TODAY_MS = NOW_MS + 425 * DAY_MS + 60_000
DATES = "ends on 2027-01-15, and this machine's date is 2028-03-15, 425 days later"
MEMBERS = Configuration(
    "f1", tuple(MemberEntry(f"n{i}", f"h{i}:7001", f"h{i}:8001", True, f"{i:032x}") for i in (1, 2, 3))
)
RESTORE = "cluster restore backup --identity key"


def deskraft(command: str, typed: str = "") -> Result:
    return CliRunner().invoke(main, command.split(), input=typed, catch_exceptions=False)


@pytest.fixture(autouse=True)
def workstation(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Work in a folder with cluster.yml and a backup that is 425 days old."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("deskraft.offline.recover._refuse_running", lambda *_: None)
    monkeypatch.setattr(running_cluster, "running_at", AsyncMock(return_value=[]))
    monkeypatch.setattr(time, "time_ns", lambda: TODAY_MS * 1_000_000)
    assert deskraft("init --name test --host h1 --host h2 --host h3").exit_code == 0
    config = Path("cluster.yml")
    config.write_text(config.read_text().replace("/var/lib/deskraft", "data"))
    Path("key").write_text(KEY.text)
    world = World()
    world.booked()
    head = backup.BackupHead("test", "n2", world.now_ms, world.state.index, 3, ConfigurationAt(2, MEMBERS))
    Path("backup").write_bytes(b"".join(backup.chunks(head, world.state.freeze(), [KEY.backup_key])))


@pytest.fixture
def at_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    terminal = SimpleNamespace(stdin=SimpleNamespace(isatty=lambda: True), exit=sys.exit)
    monkeypatch.setattr("deskraft.offline.leap_consent.sys", terminal)
    monkeypatch.setattr("deskraft.offline.recover.sys", terminal)


def new_state() -> State:
    with ReadOnlyDisk(Path("data/n1")) as disk:
        return snapshot_files.load(disk, snapshot_files.published(disk)[-1])[1]


def test_flag_permits_one_leap_to_about_today() -> None:
    result = deskraft(f"{RESTORE} --allow-time-leap --json")
    assert json.loads(result.stdout)["time_leap"] == {
        "from": "2027-01-15",
        "to": "2028-03-15",
        "permitted": True,
    }
    state = new_state()
    assert state.now_ms < NOW_MS + DAY_MS, "the operator's clock alone moves no time"
    assert not leap_alarm(state, TODAY_MS - DAY_MS)
    assert not leap_alarm(state, TODAY_MS + PERMIT_DAYS * DAY_MS)
    assert leap_alarm(state, TODAY_MS + (PERMIT_DAYS + 1) * DAY_MS)
    state.apply(state.index + 1, encode_batch(TODAY_MS, []))
    assert leap_alarm(state, TODAY_MS + (MAX_LEAP_DAYS + 1) * DAY_MS)


@pytest.mark.slow
def test_script_without_flag_is_warned_and_the_named_command_cures_it() -> None:
    result = deskraft(RESTORE)
    assert result.exit_code == 0
    assert DATES in result.stderr and PERMIT_COMMAND in result.stderr
    assert PERMIT_COMMAND in leap_alarm(new_state(), TODAY_MS)
    cure = PERMIT_COMMAND.removeprefix("deskraft ").replace("DATA_DIR", "data")
    assert deskraft(f"{cure} --yes").exit_code == 0
    assert not leap_alarm(new_state(), TODAY_MS)


@pytest.mark.slow
@pytest.mark.usefixtures("at_terminal")
def test_restore_asks_at_a_terminal_and_changes_nothing_without_a_yes() -> None:
    declined = deskraft(RESTORE, "\n")
    assert declined.exit_code == 1 and DATES in declined.stderr and not Path("data").exists()
    assert deskraft(RESTORE, "y\n").exit_code == 0
    assert not leap_alarm(new_state(), TODAY_MS)


@pytest.mark.slow
@pytest.mark.usefixtures("at_terminal")
def test_restore_with_yes_neither_asks_nor_permits_the_leap() -> None:
    result = deskraft(f"{RESTORE} --yes", "y\n")
    assert result.exit_code == 0
    assert PERMIT_COMMAND in result.stderr
    assert leap_alarm(new_state(), TODAY_MS)


@pytest.mark.slow
def test_flag_permits_nothing_for_recent_data(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(time, "time_ns", lambda: (NOW_MS + MAX_LEAP_DAYS * DAY_MS) * 1_000_000)
    assert json.loads(deskraft(f"{RESTORE} --allow-time-leap --json").stdout)["time_leap"] is None
    assert leap_alarm(new_state(), TODAY_MS)
    assert "Start them as usual" in deskraft("cluster recover --from data --yes --allow-time-leap").stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("survivors", "options", "typed", "expected"),
    [
        (3, "--yes --allow-time-leap", "", "permitted"),
        (3, "", "y\ny\n", "permitted"),
        (3, "", "n\n", "unchanged"),
        (3, "--yes", "", "unchanged"),
        (1, "--yes --allow-time-leap", "", "permitted"),
        (1, "--yes", "", "paused"),
    ],
)
@pytest.mark.usefixtures("at_terminal")
def test_recover_needs_more_than_yes_to_permit_the_leap(
    monkeypatch: pytest.MonkeyPatch, survivors: int, options: str, typed: str, expected: str
) -> None:
    monkeypatch.setattr(
        "deskraft.offline.recover.best_survivor", partial(recovery.best_survivor, segment_bytes=SEGMENT_BYTES)
    )
    for number in range(1, survivors + 1):
        directory_with_bookings(Path("saved"), number, 2, members=MEMBERS)
    result = deskraft(f"cluster recover --from saved {options}", typed)
    assert DATES in result.stderr
    if expected == "unchanged":
        assert result.exit_code == 1 and not Path("data").exists()
    else:
        assert new_state().booking_count == 2
        assert bool(leap_alarm(new_state(), TODAY_MS)) == (expected == "paused")
