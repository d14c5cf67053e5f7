"""Tests of publishing to a real nats-server: deduplication, acknowledged storage, outages and rejection of unsuitable streams."""

import asyncio
import importlib.util
import json
import signal
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import nats
import pytest
import trustme
from msgspec import structs
from nats.js import JetStreamContext
from nats.js.api import StreamConfig

from deskraft.node.config.delivery import Nats, NatsTls
from deskraft.node.config.yaml_source import ConfigValueError
from deskraft.node.delivery.transports import Delivered, Delivery, Rejected, Result, Retry
from deskraft.node.delivery.transports.nats import NatsTransport, covers, message_id
from deskraft.statemachine.event_log import INDEX_STRIDE
from scripts.tools.ports import free_port
from scripts.tools.servers.nats_server import NatsServer, nats_server
from tests.node.transports.support.deliveries import broker_delivery

pytestmark = pytest.mark.system  # These tests need nats-server.


@asynccontextmanager
async def transport(config: Nats) -> AsyncIterator[NatsTransport]:
    made = NatsTransport("demo", config)
    try:
        yield made
    finally:
        await made.close()


@asynccontextmanager
async def looking(server: NatsServer, **options: Any) -> AsyncIterator[JetStreamContext]:
    """Yield a JetStream context on a separate connection, for inspecting the server."""
    client = await nats.connect(server.url, allow_reconnect=False, **options)
    try:
        yield client.jetstream()
    finally:
        await client.close()


async def all_of(stream: JetStreamContext, name: str = "DESKRAFT") -> list[Any]:
    """Return all messages of the stream, in order."""
    count = (await stream.stream_info(name)).state.messages
    return [await stream.get_msg(name, seq) for seq in range(1, count + 1)]


async def insist(transport: NatsTransport, one: Delivery, seconds: float = 20.0) -> None:
    """Retry the delivery while the sink is unreachable, as the outbox runner does."""
    async with asyncio.timeout(seconds):
        while True:
            result = await transport.deliver(one)
            if result == Delivered():
                return
            assert isinstance(result, Retry) and result.away, result
            await asyncio.sleep(0.05)


async def test_each_event_is_stored_once_across_broker_restarts(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The broker is killed and stopped midway, and each event is sent twice. The stream has each acknowledged event exactly once."""
    async with nats_server(tmp_path) as server, transport(Nats((server.url,))) as publisher:
        for index in range(30):
            if index == 10:
                server.stop(signal.SIGKILL)
            if index in (10, 20):
                server.stop()
                with monkeypatch.context() as patch:
                    patch.setattr("deskraft.node.delivery.transports.nats.ACKNOWLEDGE_SECONDS", 0.1)
                    result = await publisher.deliver(broker_delivery(index))
                assert isinstance(result, Retry) and result.away
                await server.start()
            await insist(publisher, broker_delivery(index))
            assert await publisher.deliver(broker_delivery(index, attempt=2)) == Delivered()
        async with looking(server) as stream:
            messages = await all_of(stream)
            info = await stream.stream_info("DESKRAFT")
        assert [message.headers["Nats-Msg-Id"] for message in messages] == [f"demo/{i}.0" for i in range(30)]
        for index, message in enumerate(messages):
            content = json.loads(message.data)
            assert content == broker_delivery(index).cloud
            assert message.subject == f"deskraft.demo.{content['type'].removeprefix('deskraft.')}"
            assert message.headers["Content-Type"] == "application/cloudevents+json"
        assert info.config.duplicate_window == 3600 and info.config.subjects == ["deskraft.demo.>"]


async def test_concurrent_deliveries_share_one_connection(tmp_path: Path) -> None:
    async with nats_server(tmp_path) as server, transport(Nats((server.url,))) as publisher:
        results = await asyncio.gather(*(publisher.deliver(broker_delivery(index)) for index in range(50)))
        assert set(results) == {Delivered()}
        async with looking(server) as stream:
            assert len(await all_of(stream)) == 50
        await publisher.close()
        assert await publisher.deliver(broker_delivery(50)) == Delivered()


async def why_of(publisher: NatsTransport) -> str:
    result: Result = await publisher.deliver(broker_delivery(1))
    assert isinstance(result, Retry) and result.away, result
    return result.why


async def test_misconfigured_nats_stream_is_not_used_until_fixed(tmp_path: Path) -> None:
    """A stream with a short duplicate window, other subjects or no acknowledgements is refused. Once fixed, it is used at once."""
    unfit = [
        (StreamConfig(name="S", subjects=["deskraft.>"], duplicate_window=60), "forgets ids after 60 s"),
        (
            StreamConfig(name="S", subjects=["other.>"], duplicate_window=3600),
            r"does not take deskraft.demo.>",
        ),
        (StreamConfig(name="S", subjects=["deskraft.>"], duplicate_window=3600, no_ack=True), "no_ack"),
    ]
    async with (
        nats_server(tmp_path) as server,
        transport(Nats((server.url,), stream="S")) as publisher,
        looking(server) as stream,
    ):
        for config, why in unfit:
            await stream.add_stream(config)
            assert why in await why_of(publisher)
            await stream.delete_stream("S")
        await stream.add_stream(StreamConfig(name="S", subjects=["deskraft.>"], duplicate_window=3600))
        assert await publisher.deliver(broker_delivery(1)) == Delivered()
        await stream.delete_stream("S")  # Delete the stream while the publisher is still connected.
        assert "no acknowledgement" in await why_of(publisher)
        assert await publisher.deliver(broker_delivery(1)) == Delivered()


async def test_full_stream_delays_events_until_purged(tmp_path: Path) -> None:
    async with (
        nats_server(tmp_path) as server,
        looking(server) as stream,
        transport(Nats((server.url,), stream="S")) as publisher,
    ):
        await stream.add_stream(
            StreamConfig(name="S", subjects=["deskraft.>"], duplicate_window=3600, max_msgs=1, discard="new")  # type: ignore[arg-type]
        )
        assert await publisher.deliver(broker_delivery(0)) == Delivered()
        assert "maximum messages" in await why_of(publisher)
        await stream.purge_stream("S")
        assert await publisher.deliver(broker_delivery(1)) == Delivered()


async def test_event_too_large_for_stream_is_rejected(tmp_path: Path) -> None:
    async with (
        nats_server(tmp_path) as server,
        transport(Nats((server.url,), stream="S")) as publisher,
        looking(server) as stream,
    ):
        await stream.add_stream(name="S", subjects=["deskraft.>"], duplicate_window=3600, max_msg_size=50)
        assert await publisher.deliver(broker_delivery(0)) == Rejected("larger than the stream takes")


async def test_server_without_jetstream_counts_as_unreachable(tmp_path: Path) -> None:
    async with nats_server(tmp_path) as server:
        server._command.remove("-js")
        server.stop()
        await server.start()
        async with transport(Nats((server.url,))) as publisher:
            assert await why_of(publisher)


@pytest.mark.usefixtures("fast_forward")
async def test_closed_port_or_silent_server_counts_as_unreachable() -> None:
    async with transport(Nats((f"nats://127.0.0.1:{free_port()}",))) as publisher:
        assert "cannot connect" in await why_of(publisher)

    async def silent(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.read()
        writer.close()

    other = await asyncio.start_server(silent, "127.0.0.1", 0)
    port = other.sockets[0].getsockname()[1]
    async with other, transport(Nats((f"nats://127.0.0.1:{port}",))) as publisher:
        async with asyncio.timeout(8):
            assert "cannot connect" in await why_of(publisher)


async def test_dead_name_leaves_time_for_next_server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    loop = asyncio.get_running_loop()
    monkeypatch.setattr("nats.aio.client.shuffle", lambda servers: None)
    async with (
        nats_server(tmp_path) as server,
        transport(Nats(("nats://dead.test:4222", server.url))) as publisher,
    ):
        monkeypatch.setattr(loop, "getaddrinfo", lambda *_, **__: loop.create_future())
        assert await publisher.deliver(broker_delivery(1)) == Delivered()


async def test_nats_server_with_auth_accepts_only_correct_password(tmp_path: Path) -> None:
    async with nats_server(tmp_path, "--user", "desk", "--pass", "right") as server:
        for password in ("wrong", ""):
            config = Nats((server.url,), user="desk" if password else "", password=password)
            async with transport(config) as publisher:
                assert "uthorization" in await why_of(publisher)
        async with transport(Nats((server.url,), user="desk", password="right")) as publisher:
            assert await publisher.deliver(broker_delivery(1)) == Delivered()


async def test_documented_nats_permissions_are_sufficient(tmp_path: Path) -> None:
    rights = tmp_path / "rights.conf"
    publish = ["deskraft.demo.>", "$JS.API.STREAM.INFO.DESKRAFT", "$JS.API.STREAM.CREATE.DESKRAFT"]
    permissions = f'{{publish: {json.dumps(publish)}, subscribe: ["_INBOX.>"]}}'
    rights.write_text(
        f"authorization {{users: [{{user: desk, password: right, permissions: {permissions}}}]}}\n"
    )
    async with (
        nats_server(tmp_path, "-c", str(rights)) as server,
        transport(Nats((server.url,), user="desk", password="right")) as publisher,
    ):
        assert await publisher.deliver(broker_delivery(1)) == Delivered()
        await publisher.close()
        assert await publisher.deliver(broker_delivery(2)) == Delivered()


async def test_tls_is_verified_and_never_downgraded(tmp_path: Path) -> None:
    """The publisher sends nothing to a server whose certificate is from another authority, or that lacks the required TLS."""
    authority, stranger = trustme.CA(), trustme.CA()
    certificate = authority.issue_cert("127.0.0.1")
    certificate.private_key_pem.write_to_path(tmp_path / "key.pem")
    certificate.cert_chain_pems[0].write_to_path(tmp_path / "cert.pem")
    for name, ca in (("ca.pem", authority), ("stranger.pem", stranger)):
        ca.cert_pem.write_to_path(tmp_path / name)

    def config(server: NatsServer, ca: str) -> Nats:
        url = server.url.replace("nats://", "tls://")
        return Nats((url,), user="desk", password="right", tls=NatsTls(ca_file=tmp_path / ca))

    log_in = ("--user", "desk", "--pass", "right")
    files = ("--tls", "--tlscert", str(tmp_path / "cert.pem"), "--tlskey", str(tmp_path / "key.pem"))
    async with nats_server(tmp_path, *log_in, *files) as server:
        async with transport(config(server, "ca.pem")) as publisher:
            assert await publisher.deliver(broker_delivery(1)) == Delivered()
        async with transport(config(server, "stranger.pem")) as publisher:
            assert "certificate" in (await why_of(publisher)).lower()

    optional = tmp_path / "optional-tls.conf"
    optional.write_text(
        f'allow_non_tls: true\ntls {{ cert_file: "{tmp_path}/cert.pem", key_file: "{tmp_path}/key.pem" }}\n'
    )
    async with nats_server(tmp_path, *log_in, "--config", str(optional)) as server:
        async with transport(config(server, "ca.pem")) as publisher:
            assert await publisher.deliver(broker_delivery(2)) == Delivered()
        # The certificate error shows that TLS was used although it is optional.
        async with transport(config(server, "stranger.pem")) as publisher:
            assert "certificate" in (await why_of(publisher)).lower()

    heard = bytearray()

    async def plain(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(
            b'INFO {"server_id":"x","version":"2.9.10","headers":true,"auth_required":true,"max_payload":1000}\r\n'
        )
        heard.extend(await reader.read())
        writer.close()

    listener = await asyncio.start_server(plain, "127.0.0.1", 0)
    server.port = listener.sockets[0].getsockname()[1]
    async with listener, transport(config(server, "ca.pem")) as publisher:
        assert "secure connection not available" in await why_of(publisher)
    assert bytes(heard) == b""


def test_missing_nats_package_error_names_the_pip_extra_to_install(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(importlib.util, "find_spec", lambda _: None)
    with pytest.raises(ConfigValueError, match=r"deskraft\[nats\]"):
        NatsTransport("demo", Nats(("nats://127.0.0.1:4222",)))


def test_unusable_tls_file_error_names_the_config_key(tmp_path: Path) -> None:
    (tmp_path / "empty.pem").touch()
    for tls, key in (
        (NatsTls(ca_file=tmp_path / "none.pem"), "ca_file"),
        (NatsTls(ca_file=tmp_path / "empty.pem"), "ca_file"),
        (NatsTls(cert_file=tmp_path / "none.pem", key_file=tmp_path / "none.pem"), "cert_file"),
    ):
        with pytest.raises(ConfigValueError) as caught:
            NatsTransport("demo", Nats(("tls://127.0.0.1:4222",), tls=tls))
        assert caught.value.key == f"nats.{key}"


@pytest.mark.parametrize(
    ("pattern", "taken"),
    [
        (">", True),
        ("deskraft.>", True),
        ("deskraft.*.>", True),
        ("deskraft.demo.>", True),
        ("deskraft.demo.*", False),
        ("deskraft.*", False),
        ("deskraft.demo", False),
        ("deskraft.demo.booking.>", False),
        ("other.>", False),
        ("", False),
    ],
)
def test_stream_subject_pattern_must_cover_all_cluster_subjects(pattern: str, taken: bool) -> None:
    assert covers(pattern, "deskraft.demo.>") is taken


def test_message_ids_differ_between_clusters() -> None:
    assert message_id("a", "1.0") != message_id("b", "1.0")


async def test_events_of_two_restores_are_not_dropped_as_duplicates(tmp_path: Path) -> None:
    first = broker_delivery(INDEX_STRIDE + 1)
    second = replace(first, event=structs.replace(first.event, at_ms=first.event.at_ms + 1))
    async with nats_server(tmp_path) as server, transport(Nats((server.url,))) as publisher:
        for delivery in (first, first, second):
            await insist(publisher, delivery)
        async with looking(server) as stream:
            ids = [message.headers["Nats-Msg-Id"] for message in await all_of(stream)]
    assert ids == [f"demo/100000001.0.{delivery.event.at_ms}" for delivery in (first, second)]
