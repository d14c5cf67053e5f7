"""Tests on real processes that a cluster recovers fully when its only surviving node has a damaged archive segment."""

import asyncio
import shutil
from datetime import timedelta

import pytest

from deskraft.client._async_client import Client
from deskraft.client.backups import fetch
from deskraft.client.errors import DeskraftError, Refused
from deskraft.node.archive.segments import name_of
from deskraft.node.backup.recovery import best_survivor, recover
from deskraft.node.backup.restore_drill import drill
from deskraft.node.backup.verify import examine_directories
from deskraft.node.config.cluster_file import load_config
from deskraft.node.config.keyring import Keyring
from deskraft.node.storage.backup_key import RecoveryKey
from scripts.tools.cluster.clocks import Clock
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, running_cluster
from tests.integration.support.clusters import ARCHIVE_SECONDS, wait_for_archive_metric


@pytest.mark.timeout(300)
async def test_declaring_damaged_archive_segment_lost_unblocks_new_node_and_backup(tmp_path):
    clock, key, backup = Clock(tmp_path), RecoveryKey.generate(), tmp_path / "after.backup"
    async with running_cluster(tmp_path, environment_of=lambda _: clock.environment) as cluster:
        n1, n2, n3 = cluster
        noon = clock.now().replace(hour=12, minute=0, second=0, microsecond=0)

        async def start_all():
            for node in cluster:
                node.start()
            await cluster.wait_until_ready()

        async with Client(cluster.urls) as admin:
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await admin.book("hq", "A1", noon + timedelta(days=1))
            live = await admin.book("hq", "A1", noon + timedelta(days=20))
        Keyring.add_backup_key(tmp_path / "secret", key.backup_key)
        cluster.kill_all()
        clock.jump(timedelta(days=10))
        await start_all()
        async with Client(cluster.urls) as admin:
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await wait_for_archive_metric(cluster, n1, "rows", 1)
            await admin.write_snapshot(n1.url)
            with pytest.raises(Refused, match="is intact"):
                await admin.give_up_segment(0)
        cluster.kill_all()

        (n1.data_dir / name_of(0)).write_bytes(b"bit rot")
        recover(best_survivor([n1.data_dir])[1], load_config(tmp_path / "cluster.yml"))
        await start_all()
        async with Client([n1.url, n2.url]) as admin:
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            assert [each.id async for each in admin.bookings(when="upcoming")] == [live.id]
            with pytest.raises(DeskraftError, match="deskraft cluster give-up-segment 0"):
                await fetch(admin, backup)

            # After its disk is replaced, n3 installs a snapshot that still lists the damaged segment, and waits for that segment.
            n3.kill()
            shutil.rmtree(n3.data_dir)
            await cluster.wait_for_leader()
            await admin.replace_member("n3")
            n3.start()
            await wait_for_archive_metric(cluster, n3, "missing_rows", 1)
            assert (await admin.give_up_segment(0)).lost_rows == 1
            await cluster.wait_until_ready(timeout_seconds=ARCHIVE_SECONDS)
            for node in cluster:
                await wait_for_archive_metric(cluster, node, "damaged_segments", 0)
                async with Client([node.url], session=admin.session) as client:
                    assert [each.id async for each in client.history()] == [live.id]
            await fetch(admin, backup)
        cluster.kill_all()
        cluster.assert_no_traceback()
        examined = examine_directories([node.data_dir for node in cluster])
        examined.append(await asyncio.to_thread(drill, backup, key))
        assert [each.faults for each in examined] == [[]] * 4
