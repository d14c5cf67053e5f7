"""Tests of backup, restore and verification on real nodes. A restored cluster has all data and rejects the old cluster's nodes."""

import json
import shutil
from pathlib import Path

import pytest

from deskraft.client._async_client import Client
from deskraft.client.receipts import compare
from deskraft.node.backup.verify import examine_backup
from deskraft.node.config.keyring import Keyring
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.statemachine.event_log import INDEX_STRIDE
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    running_cluster,
    with_constants,
)
from tests.integration.support.clusters import BACKUP_SECONDS, make_sample_bookings, run_deskraft


async def test_cluster_set_up_without_init_restores_backup_with_old_secret_file(tmp_path: Path) -> None:
    backup, config = str(tmp_path / "all.backup"), ["--config", str(tmp_path / "cluster.yml")]
    async with running_cluster(tmp_path) as cluster:

        async def run(*words: str) -> tuple[int, str]:
            return await run_deskraft(cluster, *words, home=tmp_path)

        before = await make_sample_bookings(cluster)
        await run("login", ADMIN_LOGIN)
        code, output = await run("cluster", "backup", backup)
        assert code == 0 and "Keep a copy" in output, output
        code, output = await run("cluster", "verify", backup, *config)
        assert code == 0, output
        old = shutil.copy(tmp_path / "secret", tmp_path / "old-secret")
        (tmp_path / "secret").write_text(old.read_text() + "n" * 40)
        code, output = await run("cluster", "reload")
        assert code == 0 and "Keep a copy" in output, output

        cluster.kill_all()
        shutil.rmtree(tmp_path / "data")
        (tmp_path / "secret").write_text("n" * 40)
        code, output = await run("cluster", "restore", backup, *config)
        assert code == 2 and "--secret-file" in output, output
        code, output = await run("cluster", "restore", backup, *config, "--secret-file", str(old))
        assert code == 0, output
        for node in cluster:
            node.start()
        await cluster.wait_until_ready()
        async with Client(cluster.urls) as client:
            await client.login("ada-lovelace", "a long pass phrase")
            assert {booking.id: booking.status async for booking in client.history()} == before


@pytest.mark.parametrize("revoke", [pytest.param(False, marks=pytest.mark.nightly), True])
async def test_backup_restore_lists_access_grants_and_revokes_them_by_default(
    tmp_path: Path, revoke: bool
) -> None:
    backup, config = str(tmp_path / "all.backup"), ["--config", str(tmp_path / "cluster.yml")]
    async with running_cluster(tmp_path) as cluster:
        async with Client(cluster.urls) as client:
            clerk = await client.register("clerk", "a long pass phrase")
            await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await client.send_no_content(
                "POST", f"/api/v1/admin/users/{clerk.id}/staff", {"staff_of": ["hq"]}
            )
            feed = await client.open_calendar("hq", names=True)
            kiosk = await client.add_kiosk("hq", "Lobby")
        await run_deskraft(cluster, "login", ADMIN_LOGIN, home=tmp_path)
        code, output = await run_deskraft(cluster, "cluster", "backup", backup, home=tmp_path)
        assert code == 0, output
        cluster.kill_all()
        shutil.rmtree(tmp_path / "data")

        options = ["--secret-file", str(tmp_path / "secret"), *([] if revoke else ["--keep-access"])]
        code, output = await run_deskraft(
            cluster, "cluster", "restore", backup, *config, *options, home=tmp_path
        )
        mark = " (ended)" if revoke else ""
        assert (
            code == 0
            and (
                f"Administrators: 1\n  {ADMIN_LOGIN}\nStaff: 1\n  clerk: hq\n"
                f"Calendar feeds{mark}: 1\n  {ADMIN_LOGIN}: hq, with names\nKiosks{mark}: 1\n  Lobby: hq\n"
                f"Webhooks{' (waiting)' if revoke else ''}: 0\n"
                "Blocks, demotions and erasures made after the backup are undone"
            )
            in output
        ), output
        assert ("--keep-access" in output) != revoke
        for node in cluster:
            node.start()
        await cluster.wait_until_ready()
        await cluster.wait_until_equal()
        for url in cluster.urls:
            for path in (feed.path, f"/api/v1/kiosks/{kiosk.key}"):
                async with cluster.session.get(url + path) as answer:
                    assert answer.status == (404 if revoke else 200)
        async with Client(cluster.urls) as client:
            session = await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        bearer = {"Authorization": f"Bearer {session.access_token}"}
        async with cluster.session.get(f"{cluster.urls[0]}/api/v1/me/inbox", headers=bearer) as answer:
            items = (await answer.json())["items"]
        assert [item["type"] for item in items] == ["deskraft.user.calendar-closed"] * revoke


async def test_destroyed_cluster_is_restored_from_backup(tmp_path: Path) -> None:
    home = tmp_path / "home"
    home.mkdir()
    backup = tmp_path / "all.backup"
    async with running_cluster(tmp_path) as cluster:
        before = await make_sample_bookings(cluster)
        code, output = await run_deskraft(cluster, "cluster", "backup", str(backup), home=home)
        assert code == 1 and "log in" in output.lower(), output
        assert not backup.exists()
        assert (await run_deskraft(cluster, "login", ADMIN_LOGIN, home=home))[0] == 0
        config = ["--config", str(tmp_path / "cluster.yml")]
        code, output = await run_deskraft(cluster, "init", *config, home=home)
        assert code == 0, output
        recovery_key = tmp_path / "recovery.key"
        recovery_key.write_text("\n".join(output.splitlines()[:3]))
        identity = ["--identity", str(recovery_key)]
        for node in cluster:  # Restart the nodes one at a time, as `deskraft init` instructs.
            await node.terminate()
            node.start()
            await cluster.wait_until_ready()
        code, output = await run_deskraft(cluster, "cluster", "backup", str(backup), home=home)
        assert code == 0, output
        assert backup.stat().st_mode & 0o777 == 0o600
        assert not any(secret in backup.read_bytes() for secret in (b"ada-lovelace", b"argon2", b"confirmed"))
        code, output = await run_deskraft(cluster, "cluster", "verify", str(backup), home=home)
        assert code == 1 and "undamaged" in output and "NOT PROVED" in output, output
        code, output = await run_deskraft(
            cluster, "cluster", "verify", str(backup), *identity, "--json", home=home
        )
        assert code == 0 and json.loads(output)["examined"][0]["bookings"] == 3, output

        # These changes come after the backup, so the restore loses them.
        async with Client(cluster.urls) as client:
            await client.login("ada-lovelace", "a long pass phrase")
            kept_session = client.session
            await client.register("late", "a long pass phrase")
        cluster.kill_all()
        old = tmp_path / "old"
        shutil.move(tmp_path / "data", old)

        restore = ["cluster", "restore", str(backup), *config]
        code, output = await run_deskraft(cluster, *restore, home=home)
        assert code == 2 and "--identity" in output, output
        code, output = await run_deskraft(cluster, *restore, *identity, home=home)
        assert code == 0, output
        code, output = await run_deskraft(cluster, *restore, *identity, home=home)
        assert code == 1 and "is not empty" in output
        for node in cluster:
            node.start()
        await cluster.wait_until_ready()
        index, _ = await cluster.wait_until_equal()
        assert index > INDEX_STRIDE

        async with Client(cluster.urls, session=kept_session) as client:
            again = await client.login("ada-lovelace", "a long pass phrase")
            assert kept_session is not None and again.access_token != kept_session.access_token
            assert {booking.id: booking.status async for booking in client.history()} == before
            assert (await compare(client)).proved
        async with cluster.session.get(
            f"{cluster.urls[0]}/api/v1/me", headers={"Authorization": f"Bearer {kept_session.access_token}"}
        ) as answer:
            assert answer.status == 401  # Sessions from before the restore are invalid.

        # Restart n3 with its data directory from the old cluster.
        stranger = cluster["n3"]
        await stranger.terminate()
        shutil.move(stranger.data_dir, tmp_path / "n3-new")
        shutil.copytree(old / "n3", stranger.data_dir)
        stranger.start()
        rest = [cluster["n1"], cluster["n2"]]

        async def refused() -> bool:
            seen = await cluster.statuses(rest)
            return not stranger.alive or (
                len(seen) == 2
                and not any(m.reachable for s in seen.values() for m in s.members if m.id == "n3")
            )

        await cluster.wait_until(refused, 20, "the old member is not refused")
        async with Client([node.url for node in rest]) as client:
            await client.login("ada-lovelace", "a long pass phrase")
            assert {booking.id: booking.status async for booking in client.history()} == before
        stranger.kill()
        shutil.rmtree(stranger.data_dir)
        shutil.move(tmp_path / "n3-new", stranger.data_dir)
        stranger.start()
        await cluster.wait_until_ready()
        await cluster.wait_until_equal()
        cluster.assert_no_traceback()


async def test_verify_checks_running_nodes_and_data_directories(tmp_path: Path) -> None:
    home = tmp_path / "home"
    home.mkdir()
    async with running_cluster(tmp_path, extra={"snapshot_every_entries": 6}) as cluster:
        await make_sample_bookings(cluster)
        async with Client(cluster.urls) as client:
            await client.login("ada-lovelace", "a long pass phrase")
            index, digest = client.last_receipt
        await cluster.wait_until_equal()
        code, output = await run_deskraft(cluster, "cluster", "verify", home=home)
        assert code == 0 and "PROVED: all 3 nodes" in output, output
        code, output = await run_deskraft(cluster, "cluster", "receipt", str(index), digest, home=home)
        assert code == 0, output
        code, output = await run_deskraft(cluster, "cluster", "receipt", str(index), "0" * 32, home=home)
        assert code == 1 and "NOT PROVED" in output, output
        code, output = await run_deskraft(
            cluster, "cluster", "verify", "--data-dir", str(tmp_path / "data"), home=home
        )
        assert code == 1 and output.count("in use by a running node") == 3, output

        await cluster["n3"].terminate()
        code, output = await run_deskraft(cluster, "cluster", "verify", home=home)
        assert code == 1 and "n3 does not answer" in output, output
        for node in (cluster["n1"], cluster["n2"]):
            await node.terminate()
        folders = tmp_path / "data"
        code, output = await run_deskraft(cluster, "cluster", "verify", "--data-dir", str(folders), home=home)
        assert code == 0 and output.endswith("PROVED.\n"), output

        snapshot = max((folders / "n2").glob("snapshot-*.dsk"))
        data = bytearray(snapshot.read_bytes())
        data[len(data) // 2] ^= 1
        snapshot.write_bytes(data)
        code, output = await run_deskraft(
            cluster, "cluster", "verify", "--data-dir", str(folders / "n2"), home=home
        )
        assert code == 1 and snapshot.name in output, output
        cluster.assert_no_traceback()


def backups_in(folder: Path) -> list[Path]:
    return sorted(folder.glob("test-*.backup"))


async def test_scheduled_backups_continue_after_leader_is_killed(tmp_path: Path) -> None:
    home, folder = tmp_path / "home", tmp_path / "backups"
    home.mkdir()
    folder.mkdir()
    key = RecoveryKey.generate()
    program = with_constants({"deskraft.node.backup.schedule.POLL_SECONDS": 0.5})
    async with running_cluster(tmp_path, program=program) as cluster:
        await make_sample_bookings(cluster)
        Keyring.add_backup_key(tmp_path / "secret", key.backup_key)
        assert (await run_deskraft(cluster, "login", ADMIN_LOGIN, home=home))[0] == 0
        code, output = await run_deskraft(cluster, "cluster", "reload", home=home)
        assert code == 0 and output.count("applied secret") == 3, output

        async def comes() -> bool:
            return bool(backups_in(folder))

        plan = ["--every", "1d", "--keep", "3", "--to", str(folder)]
        code, output = await run_deskraft(cluster, "cluster", "backups", *plan, home=home)
        assert code == 0 and f"every 24 h into {folder}" in output, output
        await cluster.wait_until(comes, BACKUP_SECONDS, "no backup comes")
        (first,) = backups_in(folder)
        assert examine_backup(first, key).proved and examine_backup(first, key).bookings == 3

        (await cluster.wait_for_leader()).kill()
        first.unlink()  # Deleting the only backup makes the next one due at once.
        await cluster.wait_until(comes, BACKUP_SECONDS, "nobody goes on with the backups")
        cluster.assert_no_traceback()
