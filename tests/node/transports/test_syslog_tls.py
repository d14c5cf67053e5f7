"""Tests that a syslog record over TLS counts as delivered only if the server has accepted the connection."""

import asyncio
import socket
import ssl
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import pytest
import trustme

from deskraft.node.config.delivery import NatsTls, Syslog
from deskraft.node.delivery.transports import Delivered, Delivery, Result, Retry, syslog
from scripts.tools.members.mesh import BOUND_SECONDS

CLOUD = {"type": "login", "time": "2027-01-01T00:00:00Z", "data": {}}
VERSIONS = [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3]


@dataclass
class Siem:
    """A server's TLS context that requires a client certificate, and the files of an accepted client."""

    context: ssl.SSLContext
    files: NatsTls

    async def deliver(self, serve: Callable[[socket.socket], None]) -> Result:
        """Send one record to a server that passes its connection to `serve`."""
        (result,) = await self.deliver_each(serve)
        return result

    async def deliver_each(self, *serves: Callable[[socket.socket], None]) -> list[Result]:
        """Send one record for each of `serves`, through one transport."""

        def accept(serve: Callable[[socket.socket], None]) -> None:
            with listener.accept()[0] as plain:
                plain.settimeout(BOUND_SECONDS)
                serve(plain)

        with socket.create_server(("127.0.0.1", 0)) as listener:
            transport = syslog.SyslogTransport("demo", Syslog(*listener.getsockname(), self.files))
            delivery = Delivery(None, (1, 0), None, CLOUD, 1, 0, None)
            return [
                (await asyncio.gather(transport.deliver(delivery), asyncio.to_thread(accept, serve)))[0]
                for serve in serves
            ]


@pytest.fixture
def siem(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Siem:
    monkeypatch.setattr(syslog, "STEP_SECONDS", BOUND_SECONDS)
    authority, context = trustme.CA(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1").configure_cert(context)
    authority.configure_trust(context)
    context.verify_mode = ssl.CERT_REQUIRED
    ca, client = tmp_path / "ca.pem", tmp_path / "client.pem"
    authority.cert_pem.write_to_path(ca)
    authority.issue_cert("desks.test").private_key_and_cert_chain_pem.write_to_path(client)
    return Siem(context, NatsTls(ca, client, client))


def read_to_end(connection: socket.socket) -> bytes:
    return b"".join(iter(lambda: connection.recv(65_536), b""))


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("sends_close_notify", [True, False])
async def test_record_is_delivered_when_the_server_closes_after_reading(
    siem: Siem, version: ssl.TLSVersion, sends_close_notify: bool
) -> None:
    stored = []

    def serve(plain: socket.socket) -> None:
        with siem.context.wrap_socket(plain, server_side=True) as secure:
            stored.append(read_to_end(secure))
            if sends_close_notify:
                secure.unwrap()

    siem.context.maximum_version = version
    assert await siem.deliver(serve) == Delivered()
    assert stored == [syslog.message_of("demo", CLOUD)]


@pytest.mark.parametrize("version", VERSIONS)
async def test_record_waits_if_the_server_refuses_the_certificate(
    siem: Siem, version: ssl.TLSVersion
) -> None:
    def serve(plain: socket.socket) -> None:
        with pytest.raises(ssl.SSLCertVerificationError):
            siem.context.wrap_socket(plain.dup(), server_side=True)
        # A distant server's reset would arrive only after its alert.
        with suppress(ConnectionError):
            read_to_end(plain)

    siem.context.maximum_version = version
    trustme.CA().issue_cert("desks.test").private_key_and_cert_chain_pem.write_to_path(siem.files.cert_file)
    result = await siem.deliver(serve)
    assert isinstance(result, Retry) and result.away
    assert "UNKNOWN_CA" in result.why


async def test_record_waits_if_the_server_closes_with_the_end_of_its_handshake(siem: Siem) -> None:
    def serve(plain: socket.socket) -> None:
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        secure = siem.context.wrap_bio(incoming, outgoing, server_side=True)
        while not secure.version():
            plain.sendall(outgoing.read())
            incoming.write(plain.recv(65_536))
            with suppress(ssl.SSLWantReadError):
                secure.do_handshake()
        with suppress(ssl.SSLWantReadError):
            secure.unwrap()
        plain.sendall(outgoing.read())
        read_to_end(plain)

    siem.context.maximum_version = ssl.TLSVersion.TLSv1_2  # The server has the handshake's last message.
    result = await siem.deliver(serve)
    assert isinstance(result, Retry) and result.away
    assert "closes the connection early" in result.why


@pytest.mark.slow
@pytest.mark.parametrize("version", VERSIONS)
async def test_record_is_repeated_if_a_server_omits_its_usual_close_notify(
    siem: Siem, version: ssl.TLSVersion
) -> None:
    def abrupt(plain: socket.socket) -> None:
        with siem.context.wrap_socket(plain, server_side=True) as secure:
            read_to_end(secure)

    def orderly(plain: socket.socket) -> None:
        with siem.context.wrap_socket(plain, server_side=True) as secure:
            read_to_end(secure)
            secure.unwrap()

    siem.context.maximum_version = version
    results = await siem.deliver_each(abrupt, abrupt, orderly, abrupt, abrupt, orderly)
    assert [type(result) for result in results] == [Delivered] * 3 + [Retry] * 2 + [Delivered]
