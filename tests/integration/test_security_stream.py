"""Tests that the security log is delivered to a real rsyslogd, a real nats-server and a webhook."""

import asyncio
import shutil
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import msgspec
import nats
import pytest
import trustme

from deskraft.client._async_client import Client
from deskraft.client.admin.security_log import verify
from deskraft.client.errors import Refused
from deskraft.node.config.delivery import NatsTls, Syslog, take_outbox
from deskraft.node.config.yaml_source import ConfigValueError, Section
from deskraft.node.delivery.transports import Delivered, Retry
from deskraft.node.delivery.transports.syslog import SyslogTransport
from deskraft.statemachine.versions import VERSION
from deskraft.wire.security_log import SecurityRecordView
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, running_cluster
from scripts.tools.ports import free_ports
from scripts.tools.servers.nats_server import nats_server
from scripts.tools.servers.receiver import receiving
from scripts.tools.servers.syslog_server import received, rsyslog
from tests.integration.support.clusters import wait_until
from tests.node.transports.support.deliveries import broker_delivery

CLOUD = {"type": "deskraft.security.not-me", "time": "2027-01-15T08:00:00.005Z", "data": {"a": "я\n9 <1>"}}
REPORT = replace(broker_delivery(1), cloud=CLOUD)
TEXT = r'{"a":"\u044f\n9 <1>"}'
# No script installs rsyslog automatically, because it would become the machine's system logger.
needs_rsyslog = pytest.mark.skipif(not shutil.which("rsyslogd"), reason="apt-get install rsyslog-gnutls")


@pytest.mark.parametrize("server", ["udp://host", "tcp://host:0", "tcp://a..b", "tls://host:99999", "host"])
def test_invalid_syslog_server_error_names_setting(server: str) -> None:
    with pytest.raises(ConfigValueError, match=r"syslog\.server"):
        take_outbox(Section("", {"syslog": {"server": server}}), Path())


async def test_syslog_delivery_is_retried_if_server_does_not_close_to_confirm_receipt() -> None:
    connections: asyncio.Queue[asyncio.StreamWriter] = asyncio.Queue()
    async with await asyncio.start_server(
        lambda _, writer: connections.put_nowait(writer), "127.0.0.1"
    ) as server:
        result = await SyslogTransport("demo", Syslog(*server.sockets[0].getsockname())).deliver(REPORT)
        (await connections.get()).close()
    assert isinstance(result, Retry)
    assert result.away


@pytest.mark.nightly
@needs_rsyslog
async def test_syslog_delivery_works_with_mutual_tls(tmp_path: Path) -> None:
    ca, cert, key = (tmp_path / f"{name}.pem" for name in ("ca", "cert", "key"))
    authority, (port,) = trustme.CA(), free_ports(1)
    issued = authority.issue_cert("127.0.0.1")
    authority.cert_pem.write_to_path(ca)
    issued.cert_chain_pems[0].write_to_path(cert)
    issued.private_key_pem.write_to_path(key)

    async def is_sent(files: NatsTls | None) -> bool:
        return await SyslogTransport("demo", Syslog("127.0.0.1", port, files)).deliver(REPORT) == Delivered()

    async def is_written() -> bool:
        return bool(received(tmp_path))

    async with rsyslog(tmp_path, port, tls=True):
        await wait_until(lambda: is_sent(NatsTls(ca, cert, key)), "sent")
        await wait_until(is_written, "written")
        assert received(tmp_path)[0] == ["1", "authpriv.warning", "demo", "deskraft", "not-me", TEXT]
        assert not await is_sent(NatsTls(None, cert, key)), "the server is not trusted"
        for _ in range(20):
            assert not await is_sent(NatsTls(ca)), "we are not"
        assert not await is_sent(None)


@pytest.mark.nightly
@needs_rsyslog
@pytest.mark.timeout(240)
async def test_syslog_nats_and_webhook_get_security_log_despite_failures(tmp_path: Path) -> None:
    (port,) = free_ports(1)
    async with nats_server(tmp_path) as broker, receiving() as siem:
        extra = {
            "syslog": {"server": f"tcp://127.0.0.1:{port}"},
            "nats": {"servers": [broker.url], "security_log": True},
            "outbox": {"webhook_allow": [f"127.0.0.1:{siem.port}"]},
        }
        async with running_cluster(tmp_path, extra=extra) as cluster, Client(cluster.urls) as admin:
            await cluster.wait_for_version(VERSION)
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            hook = await admin.webhooks.create(siem.url, types=["deskraft.security"])
            with pytest.raises(Refused):
                await admin.login(ADMIN_LOGIN, "not the password")
            await siem.until(lambda: any(b"log-in-failed" in each.body for each in siem.received))
            assert all("127.0.0.1" in str(each.verify(hook.secret)) for each in siem.received)
            (await cluster.wait_for_leader()).kill()
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            records = {each async for each in admin.export_security_log()}

            def at_rsyslog() -> set[SecurityRecordView]:
                return {msgspec.json.decode(each[5], type=SecurityRecordView) for each in received(tmp_path)}

            async def has_all() -> bool:
                return at_rsyslog() == records

            async with rsyslog(tmp_path, port):
                await wait_until(has_all, "rsyslog has caught up", 90)
            assert not verify(at_rsyslog(), [await admin.security_receipt()], datetime.now(UTC)).problems
            async with await nats.connect(broker.url) as connection:
                stream = await connection.jetstream().subscribe("deskraft.test.security.>", stream="DESKRAFT")
                published = [msgspec.json.decode((await stream.next_msg(30)).data)["data"] for _ in records]
            assert msgspec.convert(published, set[SecurityRecordView]) == records
            cluster.assert_no_traceback()
