"""Tests of the archive on real processes: archiving, kill -9, disk replacement, corruption, restore, recovery and erasure."""

import asyncio
import re
import shutil
import zlib
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

import pytest

from deskraft.client._async_client import Client
from deskraft.node.archive.index import owner_key
from deskraft.node.archive.segments import name_of
from deskraft.node.backup.recovery import best_survivor, recover
from deskraft.node.backup.restore_drill import drill
from deskraft.node.backup.verify import examine_directories, examine_directory
from deskraft.node.config.cluster_file import load_config
from deskraft.node.config.keyring import Keyring
from deskraft.node.storage.backup import restore_cluster
from deskraft.node.storage.backup_key import RecoveryKey
from scripts.tools.cluster.clocks import Clock
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    NodeProcess,
    ProcessCluster,
    running_cluster,
)
from tests.integration.support.clusters import ARCHIVE_SECONDS, wait_for_archive_metric

PASSWORD = "a long pass phrase"


def all_bytes(node: NodeProcess) -> bytes:
    """Return the concatenated bytes of the node's data files, plus every zlib stream in its archive files, decompressed."""
    found = []
    for path in node.data_dir.iterdir():
        with suppress(FileNotFoundError):
            found.append(data := path.read_bytes())
            for start in re.finditer(b"\x78\x01", data) if path.name.startswith("archive") else ():
                with suppress(zlib.error):
                    found.append(zlib.decompressobj().decompress(data[start.start() :]))
    return b"".join(found)


async def everybody_shows(cluster: ProcessCluster, login: str, ids: list[str]) -> None:
    await cluster.wait_until_ready()
    async with Client(cluster.urls) as first:
        await first.login(login, PASSWORD)
        for node in cluster:
            await wait_for_archive_metric(cluster, node, "indexed_rows", 4)
            async with Client([node.url], session=first.session) as client:
                assert [(each.id, each.note) async for each in client.history()] == [
                    (each, f"a note of {login}") for each in ids[::-1]
                ]


@pytest.mark.timeout(300)
async def test_archive_survives_disk_loss_corruption_erasure_and_restore(tmp_path: Path) -> None:
    clock, key, backup = Clock(tmp_path), RecoveryKey.generate(), tmp_path / "all.backup"
    async with running_cluster(tmp_path, environment_of=lambda _: clock.environment) as cluster:
        n1, n2, n3 = cluster
        config = load_config(tmp_path / "cluster.yml")

        async def is_raised() -> bool:
            return any(each.version >= 2 for each in (await cluster.statuses()).values())

        def restart(later: timedelta) -> None:
            cluster.kill_all()
            clock.jump(later)
            for node in cluster:
                node.start()

        await cluster.wait_until(is_raised, ARCHIVE_SECONDS, "the version does not rise")
        ids, users = {}, {}
        start = (clock.now() + timedelta(days=1)).replace(hour=12, minute=0, second=0, microsecond=0)
        for login, seat in (("ada", "A1"), ("bob", "A2")):
            async with Client(cluster.urls) as client:
                users[login] = (await client.register(login, PASSWORD)).id
                await client.login(login, PASSWORD)
                ids[login] = [
                    (
                        await client.book(
                            "hq", seat, start + timedelta(hours=hour), note=f"a note of {login}"
                        )
                    ).id
                    for hour in (0, 1)
                ]
        Keyring.add_backup_key(tmp_path / "secret", key.backup_key)
        restart(timedelta(days=10))
        await everybody_shows(cluster, "ada", ids["ada"])

        # Take a backup while the archived rows are still in memory. Then wipe n3's disk and corrupt n2's archive file.
        async with Client(cluster.urls) as admin:
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            assert admin.session is not None
            headers = {"Authorization": f"Bearer {admin.session.access_token}"}

            async def is_fetched() -> bool:
                async with cluster.session.get(f"{n1.url}/api/v1/cluster/backup", headers=headers) as answer:
                    backup.write_bytes(await answer.read())
                    return answer.status == 200

            await cluster.wait_until(is_fetched, ARCHIVE_SECONDS, "no backup")
            n3.kill()
            shutil.rmtree(n3.data_dir)
            await cluster.wait_for_leader()
            await admin.replace_member("n3")
            for node in (n1, n2):
                await admin.write_snapshot(node.url)
        cluster.kill_all()
        file = n2.data_dir / name_of(0)
        file.write_bytes(file.read_bytes()[:-9] + b"bit rot!!")
        assert [file.name in fault for fault in examine_directory(n2.data_dir).faults] == [True]
        restart(timedelta())
        await cluster.wait_until_ready()
        for node in (n2, n3):
            await wait_for_archive_metric(cluster, node, "fetched_segments_total", 1)
        await everybody_shows(cluster, "ada", ids["ada"])

        # Erase Ada's account while n3 is down.
        traces = (b"a note of ada", owner_key(users["ada"], False).to_bytes(8, "big", signed=True)[2:])
        assert all(trace in all_bytes(node) for node in cluster for trace in traces)
        n3.kill()
        await cluster.wait_for_leader()
        async with Client(cluster.urls) as client:
            await client.login("ada", PASSWORD)
            await client.people.erase(PASSWORD)
        restart(timedelta(hours=2))
        await cluster.wait_until_ready()
        for node in cluster:
            data = all_bytes(node)
            assert b"a note of bob" in data and not any(trace in data for trace in traces), node.id
        await everybody_shows(cluster, "bob", ids["bob"])
        cluster.kill_all()

        examined, survivor = best_survivor([n1.data_dir])
        examined += examine_directories(recover(survivor, config).directories)
        examined.append(await asyncio.to_thread(drill, backup, key))
        assert [(each.faults, each.bookings) for each in examined] == [([], 4)] * 5
        shutil.rmtree(tmp_path / "data")
        restore_cluster(backup, config, key)
        restart(timedelta())
        await everybody_shows(cluster, "ada", ids["ada"])
        cluster.assert_no_traceback()
