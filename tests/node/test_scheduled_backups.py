"""Backups that are made by themselves: when they are due, by who leads, whole, and no more than are to be kept."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.backup import schedule as scheduled_backups
from deskraft.node.backup.locations import Folder, newest_in
from deskraft.node.backup.schedule import ScheduledBackups
from deskraft.node.backup.verify import examine_backup
from deskraft.node.config.backups import S3Config
from deskraft.node.config.keyring import Keyring
from deskraft.node.errors import StorageError
from deskraft.node.raft.membership import Configuration, ConfigurationAt
from deskraft.node.storage.backup import BackupHead
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.node.storage.backup_secret import key_for
from deskraft.statemachine.cluster.backups.model import BackupSchedule
from deskraft.statemachine.state import FrozenState, State
from scripts.tools.model.builders import World

KEY = RecoveryKey.generate()
HOUR_MS = 3_600_000


class FakeHost:
    """A member that leads, as far as backups know it."""

    archive: ArchiveReader  # never asked: nothing is archived

    def __init__(self) -> None:
        world = World()
        world.booked()
        self.state: State = world.state
        self.is_active_leader = True
        self.cluster_id = "a" * 32
        self.clock_ms = 1_790_000_000_000

    def now_ms(self) -> int:
        return self.clock_ms

    async def read_index(self, timeout_seconds: float) -> int:
        return self.state.index

    def backup(self) -> tuple[BackupHead, FrozenState]:
        placed = ConfigurationAt(0, Configuration(self.cluster_id, ()))
        head = BackupHead("test", "n1", self.clock_ms, self.state.index, 1, placed)
        return head, self.state.freeze()


@pytest.fixture
def ground(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeHost:
    """With a schedule: every hour, two kept."""
    monkeypatch.setattr(scheduled_backups, "PAUSE_SECONDS", 0)
    ground = FakeHost()
    ground.state.backup_schedule = [BackupSchedule(60, 2, str(tmp_path))]
    return ground


def files(folder: Path, pattern: str = "test-2*.backup") -> list[Path]:
    return sorted(folder.glob(pattern))


def made(ground: FakeHost, *keys: RecoveryKey) -> ScheduledBackups:
    return ScheduledBackups(ground, Keyring(["s" * 40], [key.backup_key for key in keys]), "test")


async def test_one_an_hour_and_the_newest_two_stay(ground: FakeHost, tmp_path: Path) -> None:
    (tmp_path / "test-notes.backup").write_text("not ours")
    backups = made(ground, KEY)
    counts = []
    for _ in range(9):  # every half an hour
        await backups.turn()
        counts.append(len(files(tmp_path)))
        ground.clock_ms += HOUR_MS // 2
    assert counts == [1, 1, 2, 2, 2, 2, 2, 2, 2]
    newest = files(tmp_path)[-1]
    assert examine_backup(newest, KEY).proved and newest.stat().st_mode & 0o777 == 0o600
    assert backups.last_made_at == ground.clock_ms // 1000 - 1800
    assert (tmp_path / "test-notes.backup").exists()
    assert not files(tmp_path, ".*")


async def test_a_cluster_that_began_anew_leaves_the_old_backups(ground: FakeHost, tmp_path: Path) -> None:
    """All disks were lost, and the nodes were started empty with the same file."""
    await made(ground, KEY).turn()
    (good,) = files(tmp_path)
    assert newest_in(Folder(tmp_path), "test") == good.name
    ground.cluster_id = "b" * 32
    for _ in range(3):
        ground.clock_ms += HOUR_MS
        await made(ground, KEY).turn()
    assert good in files(tmp_path) and len(files(tmp_path)) == 3
    with pytest.raises(StorageError, match=f"name the file: {good.name} or "):
        newest_in(Folder(tmp_path), "test")


async def test_a_name_from_the_future_stops_no_backups(ground: FakeHost, tmp_path: Path) -> None:
    ground.state.backup_schedule = [BackupSchedule(60, 1, str(tmp_path))]
    (tmp_path / "test-20990101T000000Z-1-aaaaaaaa.backup").touch()
    await made(ground, KEY).turn()
    assert examine_backup(files(tmp_path)[0], KEY).proved


async def test_only_who_leads_makes_them_and_all_see_them(ground: FakeHost) -> None:
    follower = made(ground, KEY)
    ground.is_active_leader = False
    await follower.turn()
    assert follower.last_made_at == 0
    ground.is_active_leader = True
    await made(ground, KEY).turn()
    ground.is_active_leader = False
    await follower.turn()
    assert follower.last_made_at == ground.clock_ms // 1000
    ground.is_active_leader = True  # it leads now, and none is due
    before = os.listdir(ground.state.backup_schedule[0].folder)
    await follower.turn()
    assert os.listdir(ground.state.backup_schedule[0].folder) == before


async def test_without_a_recovery_key_it_is_made_under_the_secret(ground: FakeHost, tmp_path: Path) -> None:
    await made(ground).turn()
    (tmp_path / "secret").touch(0o600)
    (tmp_path / "secret").write_text("s" * 40)
    (path,) = files(tmp_path)
    assert key_for(path, tmp_path / "secret") is not None


async def test_a_failure_is_told_and_tried_again(
    ground: FakeHost, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    ground.state.backup_schedule = [BackupSchedule(60, 2, str(tmp_path / "missing"))]
    backups = made(ground, KEY)
    await backups.turn()
    assert "No such file" in backups.trouble
    (tmp_path / "missing").mkdir()
    await backups.turn()
    assert backups.trouble, "it waits before it tries again"
    monkeypatch.setattr(backups, "_try_at", 0.0)
    await backups.turn()
    assert not backups.trouble and len(os.listdir(tmp_path / "missing")) == 1
    ground.state.backup_schedule = [BackupSchedule(60, 2, f"/{'x' * 300}")]
    await backups.turn()
    assert "too long" in backups.trouble, "a folder that cannot be looked into is no defect of the program"


async def test_what_does_not_read_back_is_no_backup(
    ground: FakeHost, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The disk has kept something else than was written."""
    write = scheduled_backups._write
    monkeypatch.setattr(
        scheduled_backups, "_write", lambda to, data: write(to, data[:-1] + bytes([data[-1] ^ 1]))
    )
    backups = made(ground, KEY)
    await backups.turn()
    assert "not a complete backup" in backups.trouble
    assert not files(tmp_path) and backups.last_made_at == 0


async def test_what_is_wrong_with_a_bucket_is_told_without_its_secret(
    ground: FakeHost, tmp_path: Path
) -> None:
    ground.state.backup_schedule = [BackupSchedule(60, 2, "s3://backups")]
    backups, file = made(ground, KEY), tmp_path / "credentials"
    await backups.turn()
    assert "needs the key s3" in backups.trouble
    good = "[default]\naws_access_key_id = a\naws_secret_access_key = hunter2\n"
    for text, mode, words in (
        (good, 0o644, "chmod o-rwx"),
        ("hunter2", 0o600, "[default] with"),
        (good, 0o440, "Connection refused"),
    ):
        file.write_text(text)
        file.chmod(mode)
        backups.use(S3Config("http://127.0.0.1:1", credentials_file=file))
        await backups.turn()
        assert words in backups.trouble and "hunter2" not in backups.trouble
