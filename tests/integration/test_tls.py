"""Tests on real nodes of enabling TLS under load, renewing certificates, and rejecting peers without a certificate."""

import asyncio
import signal
from os import kill
from pathlib import Path
from typing import Any

import aiohttp
import pytest
import yaml

from deskraft.client._async_client import Client
from deskraft.node.config.authority import Authority
from deskraft.node.transport.certificates import trusting
from scripts.tools.chaos.library_load import library_load
from scripts.tools.chaos.proxy_network import on_wires
from scripts.tools.chaos.workload import SPACE_RULES
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    LEADER_SECONDS,
    SPACES,
    NodeProcess,
    ProcessCluster,
    running_cluster,
)

HERE = "127.0.0.1"


class Operator:
    """Edits the TLS settings in the shared cluster.yml, and reloads or restarts nodes."""

    def __init__(self, cluster: ProcessCluster) -> None:
        self.cluster = cluster
        self.folder = cluster.folder
        self._file = cluster.folder / "cluster.yml"
        self._document: dict[str, Any] = yaml.safe_load(self._file.read_text(encoding="utf-8"))
        self.authority = Authority.create(self.folder / "certs", "test")
        for node in cluster:
            self.authority.issue(node.id, [HERE], 30)

    def write(self, tls: str | None, peer_tls: str | None) -> None:
        """Write cluster.yml with the given `tls` and `peer_tls` modes. None omits that section."""
        files = {"cert_file": "certs/{id}.pem", "key_file": "certs/{id}.key"}
        more: dict[str, object] = {}
        if tls is not None:
            more["tls"] = {**files, "mode": tls}
        if peer_tls is not None:
            more["peer_tls"] = {**files, "ca_file": "certs/ca.pem", "mode": peer_tls}
        self._file.write_text(yaml.safe_dump(self._document | more, allow_unicode=True), encoding="utf-8")

    async def reload(self, node: NodeProcess) -> str:
        """Send SIGHUP to the node and return the log line that reports the result of the reload."""

        def read_reported() -> list[str]:
            return [line for line in node.last_run() if "event=reload" in line]

        before = len(read_reported())
        kill(node.pid, signal.SIGHUP)

        async def more() -> bool:
            return len(read_reported()) > before

        await self.cluster.wait_until(more, LEADER_SECONDS, f"{node.id} does not read its file again")
        return read_reported()[-1]

    async def restart(self, node: NodeProcess) -> None:
        """Restart the node gracefully and wait until the cluster is ready, as in a rolling restart."""
        assert await node.terminate() == 0
        node.start()
        await self.cluster.wait_until_ready()


async def test_tls_is_enabled_under_load_without_failed_calls(tmp_path: Path) -> None:
    """TLS is first accepted, then required. Afterwards plaintext is refused, and certificates are renewed without a restart."""
    async with running_cluster(tmp_path, spaces=[*SPACES, SPACE_RULES]) as cluster:
        operator = Operator(cluster)
        async with library_load(cluster, people=1, per_second=1000) as load:
            operator.write("accept", "accept")
            first, second, third = cluster
            await operator.restart(first)
            operator.write("accept", "require")
            assert "n2, n3. Keep mode: accept until they are" in await operator.reload(first)
            operator.write("accept", "accept")
            await operator.restart(second)
            await operator.restart(third)
            operator.write("accept", "require")
            for node in cluster:

                async def required(node: NodeProcess = node) -> bool:
                    return "event=reloaded changed=peer_tls " in await operator.reload(node)

                await cluster.wait_until(required, LEADER_SECONDS, f"{node.id} does not require TLS")
            await load.progress(20)
        assert not load.failed
        assert (await load.check()).failures == []

        await certificates_are_renewed(operator, first)
        await who_has_no_certificate_stays_outside(operator, third)
        await the_log_requires_it_until_the_operator_goes_back(operator)
        await clients_have_to_use_https(operator)
        cluster.assert_no_traceback()


async def certificates_are_renewed(operator: Operator, node: NodeProcess) -> None:
    """Check that a reload rejects an expired certificate and applies a valid one at once."""
    operator.authority.issue(node.id, [HERE], 0)
    line = await operator.reload(node)
    assert "peer_tls.cert_file: the other nodes refuse it: certificate has expired" in line
    operator.authority.issue(node.id, [HERE], 30)
    assert "event=reloaded changed=peer_tls,tls " in await operator.reload(node)


async def who_has_no_certificate_stays_outside(operator: Operator, node: NodeProcess) -> None:
    """Check that a member without a certificate is rejected despite having the secret, and rejoins with its certificate."""
    assert await node.terminate() == 0
    operator.write("accept", None)
    node.start()

    async def is_reported() -> bool:
        return any("closed our handshake" in line for line in node.last_run())

    await operator.cluster.wait_until(is_reported, LEADER_SECONDS, f"{node.id} does not notice")
    seen = await operator.cluster.wait_for_status(node)
    assert seen.leader_id is None
    operator.write("accept", "require")
    await operator.restart(node)
    await operator.cluster.wait_until_equal()


async def the_log_requires_it_until_the_operator_goes_back(operator: Operator) -> None:
    """Check that the replicated TLS requirement also binds a node that starts with an outdated cluster.yml.

    Only a reload from `require` to `accept` lifts the requirement.
    """
    cluster = operator.cluster

    async def all_report(value: int) -> bool:
        for node in cluster:
            async with cluster.session.get(f"{node.url}/metrics") as answer:
                if f"deskraft_peer_tls_required {value}" not in await answer.text():
                    return False
        return True

    await cluster.wait_until(lambda: all_report(1), LEADER_SECONDS, "the log does not require TLS")
    operator.write("accept", "accept")
    await operator.restart(stale := cluster["n2"])

    async def refuses_clear_text() -> bool:
        _, writer = await asyncio.open_connection(*stale.raft.split(":"))
        writer.write(b"hello")
        writer.close()
        return any("this one: it does not support TLS" in line for line in stale.last_run())

    await cluster.wait_until(refuses_clear_text, LEADER_SECONDS, "an old file opens a member")
    await all_require_it(operator)
    operator.write("accept", "accept")
    for node in cluster:
        await operator.reload(node)
    await cluster.wait_until(lambda: all_report(0), LEADER_SECONDS, "there is no way back")
    await all_require_it(operator)


async def all_require_it(operator: Operator) -> None:
    """Set `peer_tls` to `require` and reload every node. Retry, because a node refuses until all its links use TLS."""
    operator.write("accept", "require")
    for node in operator.cluster:

        async def taken(node: NodeProcess = node) -> bool:
            return "event=reloaded " in await operator.reload(node)

        await operator.cluster.wait_until(taken, LEADER_SECONDS, f"{node.id} does not require TLS")


async def clients_have_to_use_https(operator: Operator) -> None:
    """Check that after a reload with `tls` set to `require`, each node at once refuses HTTP and serves HTTPS."""
    operator.write("require", "require")
    connector = aiohttp.TCPConnector(ssl=trusting(operator.folder / "certs" / "ca.pem"))
    async with aiohttp.ClientSession(connector=connector) as session:
        for node in operator.cluster:
            assert "event=reloaded changed=tls " in await operator.reload(node)
            for scheme, status in (("http", 421), ("https", 200)):
                async with session.get(f"{scheme}://{node.api}/api/v1/spaces") as answer:
                    assert answer.status == status


@pytest.mark.parametrize("scheme", [pytest.param("http", marks=pytest.mark.nightly), "https"])
async def test_secrets_appear_in_captured_traffic_only_without_tls(tmp_path: Path, scheme: str) -> None:
    """Captured peer and client traffic contains no secret with TLS, and every secret without TLS.

    A removed member is refused even though it still has its certificate.
    """
    authority = Authority.create(tmp_path / "certs", "test")
    for node_id in ("n1", "n2", "n3"):
        authority.issue(node_id, [HERE], 30)
    files = {"cert_file": "certs/{id}.pem", "key_file": "certs/{id}.key"}
    tls = {"tls": {**files, "mode": "accept"}, "peer_tls": {**files, "ca_file": "certs/ca.pem"}}
    connector = aiohttp.TCPConnector(ssl=trusting(tmp_path / "certs" / "ca.pem"), force_close=True)
    async with (
        running_cluster(tmp_path, extra=tls if scheme == "https" else {}) as cluster,
        on_wires(cluster) as network,
        aiohttp.ClientSession(connector=connector) as session,
    ):
        captured = bytearray()
        for wire in network.wires:
            wire.capture = captured
        (api_wire,) = network.before_api("n1")
        ada = {"login": "ada@example.org", "password": "a long pass phrase"}
        tokens: dict[str, str] = {}

        async def done(call: str) -> bool:
            url = f"{scheme}://{api_wire.address}/api/v1/auth/{call}"
            async with session.post(url, json=ada, headers={"Idempotency-Key": call}) as answer:
                tokens.update(await answer.json())
                return answer.ok

        await cluster.wait_until(lambda: done("register"), LEADER_SECONDS, "no account")
        await cluster.wait_until(lambda: done("login"), LEADER_SECONDS, "no session")
        await cluster.wait_until_equal()
        secrets = [*ada.values(), "$argon2id$", tokens["access_token"], tokens["refresh_token"]]
        assert len(captured) > 2_000
        assert [each for each in secrets if each.encode() in captured] == (
            secrets if scheme == "http" else []
        )

        removed = cluster["n3"]
        assert await removed.terminate() == 0
        async with Client(cluster.urls[:2]) as admin:
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await admin.remove_member("n3")
        removed.start()
        await removed.wait_for_exit()
        assert "refuses this node: not a node of the cluster" in "".join(removed.last_run())
        cluster.kill_all()
