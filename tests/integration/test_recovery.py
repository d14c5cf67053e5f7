"""Tests recovery after two of three nodes lose their disks: the survivor seeds a new cluster, which rejects the old nodes."""

import json
import shutil
from datetime import UTC, datetime, timedelta
from pathlib import Path

from deskraft.client._async_client import Client
from deskraft.client.receipts import compare
from deskraft.statemachine.event_log import INDEX_STRIDE
from deskraft.statemachine.versions import VERSION
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, running_cluster
from tests.integration.support.clusters import make_sample_bookings, run_deskraft

INVITATIONS = "/api/v1/admin/invitations"
TOKEN = {"name": "Script", "scopes": ["bookings:read"]}


async def test_cluster_is_recovered_from_sole_survivor(tmp_path: Path) -> None:
    home = tmp_path / "home"
    home.mkdir()
    async with running_cluster(tmp_path) as cluster:
        before = await make_sample_bookings(cluster)
        async with Client(cluster.urls) as client:
            await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await client.send("POST", INVITATIONS, {}, dict)
            token = await client.send("POST", "/api/v1/me/tokens", TOKEN, dict)
            service = await client.add_service_account("lights")
            await client.make_service_token(service.id, "Hall", ["bookings:read"])
        bearer = {"Authorization": f"Bearer {token['token']}"}
        async with cluster.session.get(f"{cluster.urls[0]}/api/v1/me", headers=bearer) as answer:
            assert answer.status == 200

        # The version upgrade is the last log entry that the cluster writes by itself.
        await cluster.wait_for_version(VERSION)
        index, _ = await cluster.wait_until_equal()
        survivor, *lost = cluster
        recover = [
            "cluster", "recover", "--config", str(tmp_path / "cluster.yml"), "--from", str(survivor.data_dir),
        ]  # fmt: skip
        code, output = await run_deskraft(cluster, *recover, "--yes", home=home)
        assert code == 1 and "in use by a running node" in output and len(output.splitlines()) == 1, output
        survivor.kill()
        code, output = await run_deskraft(cluster, *recover, "--yes", home=home)
        assert (
            code == 1
            and "the cluster test is still running: n2 at" in output
            and len(output.splitlines()) == 1
        ), output

        for node in lost:
            node.kill()
        code, output = await run_deskraft(cluster, *recover, "--yes", home=home)
        assert code == 1 and "nothing is lost: n1 and n2 and n3 are a majority" in output, output
        shutil.move(lost[0].data_dir, tmp_path / "found-later")
        shutil.rmtree(lost[1].data_dir)

        # Without --yes, the command only reports and changes nothing.
        code, output = await run_deskraft(cluster, *recover, home=home)
        assert (
            code == 1
            and f"ends with entry {index} " in output
            and "LOST: any later writes that n2 and n3" in output
        ), output
        assert "ENDED: all sessions, access tokens" in output and "invitations" in output, output
        assert "\n  lights: Hall (bookings:read)\n" in output, output
        assert [folder.name for folder in (tmp_path / "data").iterdir()] == ["n1"]
        code, output = await run_deskraft(cluster, *recover, "--yes", "--json", home=home)
        assert code == 0, output
        body = json.loads(output)
        assert (body["survivor"], body["index"], body["lost_members"]) == ("n1", index, ["n2", "n3"])
        assert list(body["kept"]) == [str(survivor.data_dir)]
        assert body["ended_service_tokens"] == ["lights: Hall (bookings:read)"]

        for node in cluster:
            node.start()
        await cluster.wait_until_ready()
        assert (await cluster.wait_until_equal())[0] > INDEX_STRIDE
        start = (datetime.now(UTC) + timedelta(days=4)).replace(hour=9, minute=0, second=0, microsecond=0)
        async with Client(cluster.urls) as client:
            await client.login("ada-lovelace", "a long pass phrase")
            assert {booking.id: booking.status async for booking in client.history()} == before
            before[(await client.book("hq", "A4", start)).id] = "confirmed"
            assert (await compare(client)).proved
            await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            page = await client.people.audit_page(limit=100)
            (record,) = [each for each in page.items if each.what == "cluster-recovered"]
            assert f"from n1, entry {index} " in record.detail and record.actor_login is None
            assert (await client.send("GET", INVITATIONS, None, dict))["items"] == []
        async with cluster.session.get(f"{cluster.urls[0]}/api/v1/me", headers=bearer) as answer:
            assert answer.status == 401

        # Restart n2 with its old disk, as if that disk had turned up after the recovery.
        dead = lost[0]
        await dead.terminate()
        shutil.move(dead.data_dir, tmp_path / "n2-new")
        shutil.copytree(tmp_path / "found-later", dead.data_dir)
        dead.start()
        rest = [survivor, lost[1]]

        async def refused() -> bool:
            seen = await cluster.statuses(rest)
            heard = [
                m for response in seen.values() for m in response.members if m.id == "n2" and m.reachable
            ]
            return not dead.alive or (
                len(seen) == 2 and not heard and "its cluster id differs" in dead.tail(200)
            )

        await cluster.wait_until(refused, 20, "the dead member is not refused")
        async with Client([node.url for node in rest]) as client:
            await client.login("ada-lovelace", "a long pass phrase")
            assert {booking.id: booking.status async for booking in client.history()} == before
        cluster.assert_no_traceback()
