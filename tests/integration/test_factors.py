"""Tests of two-factor authentication on three real nodes."""

import asyncio
import shutil
import time
from pathlib import Path

import pyotp
import pytest

from deskraft.client._async_client import Client
from deskraft.client.errors import Refused
from deskraft.statemachine.versions import VERSION
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ProcessCluster, running_cluster
from tests.integration.support.clusters import run_deskraft

PATIENCE_SECONDS = 60.0


async def enrolled(cluster: ProcessCluster, client: Client) -> pyotp.TOTP:
    async def is_upgraded() -> bool:
        return {each.version for each in (await cluster.statuses()).values()} == {VERSION}

    await cluster.wait_until(is_upgraded, PATIENCE_SECONDS, "the version has not risen")
    await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
    setup = await client.begin_totp(ADMIN_PASSWORD)
    app = pyotp.TOTP(setup.secret)
    await client.add_totp(setup.ticket, "Phone", app.now())
    return app


async def unused_code(app: pyotp.TOTP) -> str:
    """Return the TOTP code of the next time step. Wait out a step's first 2 seconds, in case the cluster's clock lags."""
    while time.time() % app.interval < 2:  # noqa: ASYNC110 - The clock has no event to wait on, so poll it.
        await asyncio.sleep(0.1)
    return app.at(int(time.time()) + app.interval)


async def test_pending_2fa_login_survives_node_kill_and_totp_code_is_single_use(tmp_path: Path) -> None:
    async def finish(url: str, ticket: str, code: str) -> str:
        async with Client(url, deadline_seconds=PATIENCE_SECONDS) as client:
            try:
                return (await client.finish_login(ticket, code)).login
            except Refused as refused:
                return refused.code

    async with running_cluster(tmp_path) as cluster:
        async with Client(cluster.urls, deadline_seconds=PATIENCE_SECONDS) as client:
            app = await enrolled(cluster, client)
        leader = await cluster.wait_for_leader()
        async with Client(leader.url, deadline_seconds=PATIENCE_SECONDS) as client:
            with pytest.raises(Refused) as first:
                await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        leader.kill()
        code = await unused_code(app)
        ends = await asyncio.gather(
            *(finish(node.url, first.value.problem.ticket, code) for node in cluster if node.alive)
        )
        assert sorted(ends) == [ADMIN_LOGIN, "wrong-factor"]
        cluster.assert_no_traceback()


@pytest.mark.nightly
async def test_totp_works_after_restore_with_different_secret(tmp_path: Path) -> None:
    config, key, backup = (
        ("--config", str(tmp_path / "cluster.yml")),
        tmp_path / "recovery.key",
        tmp_path / "all.backup",
    )

    async def run(*words: str) -> str:
        status, output = await run_deskraft(cluster, *words, *config, home=tmp_path)
        assert status == 0, output
        return output

    async with running_cluster(tmp_path) as cluster:
        async with Client(cluster.urls, deadline_seconds=PATIENCE_SECONDS) as client:
            app = await enrolled(cluster, client)
            key.write_text("\n".join((await run("init")).splitlines()[:3]))
            for url in cluster.urls:
                await client.reload(url)
            chunks: list[bytes] = []
            await client.stream_backup(cluster.urls[0], chunks.append)
        backup.write_bytes(b"".join(chunks))
        cluster.kill_all()
        shutil.rmtree(tmp_path / "data")
        (tmp_path / "secret").unlink()
        await run("init")
        await run("cluster", "restore", str(backup), "--identity", str(key))
        for node in cluster:
            node.start()
        await cluster.wait_until_ready()
        codes = [await unused_code(app)]
        async with Client(cluster.urls, ask_code=codes.pop, deadline_seconds=PATIENCE_SECONDS) as client:
            await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        assert not codes
