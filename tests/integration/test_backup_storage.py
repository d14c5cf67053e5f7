"""Tests of scheduled backups on real nodes, from `bootstrap.backup` to a restore drill, with a folder and a real S3 server."""

import os
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from deskraft.node.backup.locations import Bucket, backups_in
from deskraft.node.config.backups import S3Config
from deskraft.node.config.keyring import Keyring
from deskraft.node.errors import StorageError
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.statemachine.cluster.backups.model import BackupSchedule
from scripts.tools.cluster.cluster import running_cluster, with_constants
from scripts.tools.servers import s3_server
from tests.integration.support.clusters import BACKUP_SECONDS, make_sample_bookings, run_deskraft
from tests.node.support.fakes import HOUR_MS, KEY, FakeBackupHost, backup_schedule


def credentials(path: Path, secret: str) -> Path:
    path.touch(0o600)
    path.write_text(f"[default]\naws_access_key_id = {s3_server.KEY_ID}\naws_secret_access_key = {secret}\n")
    return path


@pytest.fixture(scope="module")
def s3(tmp_path_factory: pytest.TempPathFactory) -> Iterator[S3Config]:
    folder = tmp_path_factory.mktemp("s3")
    with s3_server.s3_server(folder) as endpoint:
        yield S3Config(endpoint, credentials_file=credentials(folder / "credentials", s3_server.SECRET))


async def seeded_and_drilled(folder: Path, to: str, **extra: object) -> None:
    """Schedule backups to `to` through cluster.yml, without an administrator login, and run restore drills on them.

    The schedule is added after the bookings are made, so that the first backup contains them.
    """
    (folder / "key").write_text(KEY.text)
    drill = [
        "cluster",
        "restore",
        to,
        "--drill",
        "--identity",
        str(folder / "key"),
        "--config",
        str(folder / "cluster.yml"),
    ]
    program = with_constants({"deskraft.node.backup.schedule.POLL_SECONDS": 0.5})
    async with running_cluster(folder, extra=extra, program=program) as cluster:
        await make_sample_bookings(cluster)
        code, output = await run_deskraft(cluster, *drill, home=folder)
        assert code == 1 and "there is no scheduled backup" in output, output
        Keyring.add_backup_key(folder / "secret", KEY.backup_key)
        document = yaml.safe_load((folder / "cluster.yml").read_text())
        document["bootstrap"]["backup"] = {"every": "1d", "keep": 2, "to": to}
        (folder / "cluster.yml").write_text(yaml.safe_dump(document))
        cluster.kill_all()
        for node in cluster:
            node.start()

        async def written() -> bool:
            return any("event=backup-written" in line for node in cluster for line in node.last_run())

        await cluster.wait_until(written, BACKUP_SECONDS, "no backup comes")
        code, output = await run_deskraft(cluster, *drill, home=folder)
        assert code == 0 and "; 3 bookings;" in output and "started, read and written to" in output, output
        code, output = await run_deskraft(cluster, *drill, "--also", str(folder), home=folder)
        assert code == 0 and f"The newest backup is {to}/" in output, output
        (folder / "key").write_text(RecoveryKey.generate().text)
        code, output = await run_deskraft(cluster, *drill, home=folder)
        assert code == 1 and "NOT PROVED" in output, output
        cluster.assert_no_traceback()


async def test_schedule_in_config_file_writes_restorable_backups_to_folder(tmp_path: Path) -> None:
    (tmp_path / "backups").mkdir()
    await seeded_and_drilled(tmp_path, str(tmp_path / "backups"))


@pytest.mark.nightly
async def test_schedule_in_config_file_writes_restorable_backups_to_s3(tmp_path: Path, s3: S3Config) -> None:
    settings = {"endpoint": s3.endpoint, "credentials_file": str(s3.credentials_file)}
    await seeded_and_drilled(tmp_path, "s3://backups/real/nodes", s3=settings)


@pytest.mark.nightly
async def test_s3_keeps_newest_backups_and_reports_wrong_secret(tmp_path: Path, s3: S3Config) -> None:
    ground = FakeBackupHost()
    ground.state.backup_schedule = [BackupSchedule(60, 2, "s3://backups")]
    backups = backup_schedule(ground, KEY)
    backups.use(replace(s3, credentials_file=credentials(tmp_path / "wrong", "not-the-secret")))
    await backups.turn()
    assert "SignatureDoesNotMatch" in backups.trouble and "not-the-secret" not in backups.trouble
    backups.use(s3)
    for _ in range(3):
        ground.clock_ms += HOUR_MS
        await backups.turn()
        assert not backups.trouble
    now = ground.clock_ms // 1000
    assert list(backups_in(Bucket("s3://backups", s3), "test").values()) == [now - 3600, now]


@pytest.mark.nightly
def test_large_s3_upload_succeeds_and_corrupt_upload_is_deleted(
    tmp_path: Path, s3: S3Config, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", s3_server.KEY_ID)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", s3_server.SECRET)
    bucket, part = Bucket("s3://backups/large/", S3Config(s3.endpoint)), tmp_path / "part"
    part.write_bytes(os.urandom(11 << 20))
    bucket.publish(part, "good")
    monkeypatch.setattr(bucket, "_chunks", lambda _: iter([b"something else"]))
    with pytest.raises(StorageError, match="different content"):
        bucket.publish(part, "spoiled")
    assert bucket.names("") == ["good"]
