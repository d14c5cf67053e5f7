"""Tests that running nodes reload changed configuration and secret files, on SIGHUP or on request from the client library."""

from pathlib import Path

import pytest
import yaml

from deskraft.client._async_client import Client
from deskraft.client.errors import Refused
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    LEADER_SECONDS,
    NodeProcess,
    running_cluster,
)
from tests.integration.support.clusters import NEW_SECRET_LINE, reload_by_signal

BEHIND_A_PROXY = {"X-Forwarded-For": "192.0.2.7"}


async def test_secret_rotation_keeps_users_logged_in(tmp_path: Path) -> None:
    """The secret is rotated in three steps without a restart. A node restarted afterwards authenticates with the new secret."""
    async with running_cluster(tmp_path) as cluster:
        first, second, third = cluster
        secret = tmp_path / "secret"
        old = secret.read_text(encoding="utf-8").strip()
        async with Client(first.url) as ada, Client(second.url) as late:
            await ada.register("ada", "a long pass phrase")
            await ada.login("ada", "a long pass phrase")
            for lines in (f"{old}\n{NEW_SECRET_LINE}\n", f"{NEW_SECRET_LINE}\n{old}\n"):
                secret.write_text(lines, encoding="utf-8")
                await reload_by_signal(cluster, "secret")
                assert (await ada.me()).login == "ada"
            await late.login("ada", "a long pass phrase")
            secret.write_text(f"{NEW_SECRET_LINE}\n", encoding="utf-8")
            await reload_by_signal(cluster, "secret")
            assert (await late.me()).login == "ada", "Ada's token was made by the line that is left"
        assert await third.terminate() == 0
        third.start()
        await cluster.wait_until_ready()
        await cluster.wait_until_equal()
        cluster.assert_no_traceback()


async def test_reload_applies_settings_or_reports_need_for_restart(tmp_path: Path) -> None:
    """Trusted proxies and the access log apply at once, a changed address needs a restart, and an invalid file is rejected."""
    async with running_cluster(tmp_path) as cluster:
        node: NodeProcess = cluster["n1"]
        file = tmp_path / "cluster.yml"
        document = yaml.safe_load(file.read_text(encoding="utf-8"))

        def write(**more: object) -> None:
            file.write_text(yaml.safe_dump(document | more, allow_unicode=True), encoding="utf-8")

        async def line_of(path: str) -> str:
            """Request `path` with an X-Forwarded-For header and return the resulting access log line."""

            async def is_reported() -> bool:
                async with cluster.session.get(node.url + path, headers=BEHIND_A_PROXY) as answer:
                    assert answer.status == 200
                return any(f"route={path} " in line for line in node.last_run())

            await cluster.wait_until(is_reported, LEADER_SECONDS, "the access log is silent")
            return next(line for line in reversed(node.last_run()) if f"route={path} " in line)

        async with Client(node.url) as admin:
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            write(access_log="all")
            done = await admin.reload(node.url)
            assert (done.node_id, done.changed, done.restart) == (node.id, ["access_log"], [])
            assert "address=127.0.0.1 " in await line_of("/livez")
            document["nodes"]["n2"]["raft"] = "127.0.0.1:9"
            write(access_log="all", trusted_proxies=["127.0.0.0/8"])
            done = await admin.reload(node.url)
            assert (done.changed, done.restart) == (["trusted_proxies"], ["nodes.n2.raft"])
            assert "address=192.0.2.7 " in await line_of("/api/v1/spaces")
            write(access_log="off", trusted_proxies="everybody")
            with pytest.raises(Refused, match=r"cluster\.yml: trusted_proxies: a list expected"):
                await admin.reload(node.url)
            assert "address=192.0.2.7 " in await line_of("/readyz")
