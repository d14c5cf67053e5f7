"""Tests through the CLI that keys and service accounts survive secret rotation, failover, and a restore under a new secret."""

import json
import shutil
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from standardwebhooks import Webhook

from deskraft.client._async_client import Client
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.statemachine.versions import VERSION
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, running_cluster
from scripts.tools.servers.receiver import receiving
from tests.api.support.accounts import client_credentials_form, verified_claims
from tests.api.support.paths import TOKEN_GRANT
from tests.integration.support.clusters import run_deskraft


@pytest.mark.nightly
@pytest.mark.timeout(300)
@pytest.mark.filterwarnings("ignore:EdDSA is deprecated")
async def test_keys_and_service_accounts_survive_secret_changes(tmp_path: Path) -> None:
    recovery, secret = RecoveryKey.generate(), tmp_path / "secret"
    allowed = {"outbox": {"webhook_allow": ["127.0.0.1"]}}
    async with (
        running_cluster(tmp_path, extra=allowed) as cluster,
        receiving() as receiver,
        aiohttp.ClientSession() as http,
    ):

        async def run(words: str) -> Any:
            code, output = await run_deskraft(cluster, *words.split(), home=tmp_path)
            assert code == 0, output
            return json.loads(output) if "--json" in words else output

        await cluster.wait_for_version(VERSION)
        await run(f"login {ADMIN_LOGIN}")
        await run("key rotate")
        await run("service add lobby")
        made = await run("token create Display --service lobby --scope bookings:read --space hq --json")
        hook = await run(f"webhook add {receiver.url} --type deskraft.session --json")
        token = (
            await (await http.post(cluster.urls[0] + TOKEN_GRANT, data=client_credentials_form(made))).json()
        )["access_token"]
        old, new = secret.read_text().strip(), "n" * 40
        for lines in ((old, new), (new, old), (new,)):
            await run(f"login {ADMIN_LOGIN}")
            secret.write_text("\n".join((*lines, recovery.backup_key.line)))
            await run("cluster reload")
        assert (await run("key list")).count("current") == 2
        (await cluster.wait_for_leader()).kill()
        await run("key rotate")
        assert verified_claims(token, await run("key public --json"))["scope"] == "bookings:read"
        for node in (each for each in cluster if each.alive):
            async with http.get(
                f"{node.url}/api/v1/me", headers={"Authorization": f"Bearer {token}"}
            ) as answer:
                assert (await answer.json())["login"] == "lobby"
        assert "hq" in await run("token list --service lobby")
        await run(f"token revoke {made['id']} --service lobby")
        await run(f"cluster backup {tmp_path}/all.backup")

        cluster.kill_all()
        shutil.rmtree(tmp_path / "data")
        secret.write_text("o" * 40)
        (tmp_path / "recovery").write_text(recovery.text)
        await run(
            f"cluster restore {tmp_path}/all.backup --config {tmp_path}/cluster.yml "
            f"--identity {tmp_path}/recovery --keep-access"
        )
        receiver.received.clear()
        for node in cluster:
            node.start()
        await cluster.wait_until_ready()
        async with Client(cluster.urls) as client:
            await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)

            async def works() -> bool:
                return bool(receiver.received and (await client.jwks()).keys)

            await cluster.wait_until(works, 30, "no delivery, or no new signing key")
        Webhook(hook["secret"]).verify(receiver.received[0].body, dict(receiver.received[0].headers))
        await run(f"login {ADMIN_LOGIN}")
        assert "lobby" in await run("service list")
        await run("service remove lobby")
        cluster.assert_no_traceback()
