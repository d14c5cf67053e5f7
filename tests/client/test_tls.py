"""Tests that a client configured with HTTPS never sends plaintext, whatever addresses the members advertise."""

import asyncio
import os
import socket
import ssl
import sys
from datetime import UTC, datetime
from hashlib import blake2b
from pathlib import Path
from unittest.mock import Mock

import pytest
import trustme
from aiohttp import web

from deskraft.client._async_client import Client
from deskraft.client.errors import NoNodeAnswers
from tests.client.fake import FakeNode, cluster, fake_node, ok, problem, tokens

RECEIPT = {"node_id": "n1", "index": 9, "digest": "00ff", "oldest": 1, "newest": 9}


def sealed(content: bytes) -> bytes:
    data = content + b"DKRBEND1"
    return data + blake2b(data, digest_size=32).digest()


async def deskraft(node: FakeNode, folder: Path, *arguments: str) -> tuple[int, str]:
    """Run the CLI and return its exit code and combined output. A subprocess is needed because SSL_CERT_FILE is read at start-up."""
    environment = os.environ | {
        "DESKRAFT_SERVER": node.url,
        "DESKRAFT_PASSWORD": "a long pass phrase",
        "SSL_CERT_FILE": str(folder / "ca.pem"),
        "XDG_CONFIG_HOME": str(folder),
    }
    program = "from deskraft.console import main; main()"
    process = await asyncio.create_subprocess_exec(
        sys.executable, "-c", program, *arguments, env=environment, stdout=-1, stderr=-2
    )
    output, _ = await process.communicate()
    assert process.returncode is not None
    return process.returncode, output.decode()


@pytest.fixture
def tls(tmp_path: Path) -> ssl.SSLContext:
    authority = trustme.CA()
    authority.cert_pem.write_to_path(str(tmp_path / "ca.pem"))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1").configure_cert(context)
    return context


@pytest.mark.system
async def test_https_client_never_contacts_members_over_http(tls: ssl.SSLContext, tmp_path: Path) -> None:
    """The client uses an HTTPS proxy, while the member advertises a plain HTTP address. That address must receive no requests."""
    data = sealed(b"DKRBACK1" + bytes(1000))
    async with fake_node(tls) as proxy, fake_node() as bare:
        members = [bare.url.removeprefix("http://")]
        for node in (proxy, bare):
            node.on("GET /api/v1/cluster", ok(cluster("n1", members, founding="f")))
            node.on("POST /api/v1/auth/login", tokens("one"))
            node.on("GET /api/v1/cluster/receipts/9", ok(RECEIPT))
            node.on("POST /api/v1/cluster/snapshot", ok({"node_id": "n1", "index": 9}))
            node.on("GET /api/v1/cluster/backup", lambda: web.Response(body=data))
        for words in (
            ("login", "admin"),
            ("cluster", "backup", str(tmp_path / "a.backup")),
            ("cluster", "receipt", "9", "00ff"),
            ("cluster", "verify"),
            ("cluster", "status"),
            ("cluster", "members"),
        ):
            code, output = await deskraft(proxy, tmp_path, *words)
            assert code == 0, (words, output)
        assert [seen.path for seen in bare.seen] == []
        assert len(proxy.asked("GET /api/v1/cluster/backup")) == 1


@pytest.mark.system
async def test_connection_errors_name_their_cause(
    tls: ssl.SSLContext, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """An untrusted certificate, HTTPS to an HTTP port and an unknown host each get a distinct message."""
    async with fake_node(tls) as node, fake_node() as bare:
        bare.on("GET /api/v1/cluster", problem(503, "unavailable"))
        trustme.CA().cert_pem.write_to_path(str(tmp_path / "ca.pem"))
        code, output = await deskraft(node, tmp_path, "cluster", "members")
        assert code == 3 and "its certificate is not trusted" in output and "set SSL_CERT_FILE" in output
        code, output = await deskraft(FakeNode(f"https{bare.url[4:]}"), tmp_path, "cluster", "members")
        assert code == 3 and "does not support HTTPS" in output
    unknown = socket.gaierror(socket.EAI_NONAME, "Name or service not known")
    monkeypatch.setattr(socket, "getaddrinfo", Mock(side_effect=unknown))
    async with Client("http://no-such-host.invalid", deadline_seconds=0.1) as client:
        with pytest.raises(NoNodeAnswers, match=r"no such host|the request timed out"):
            await client.cluster()


@pytest.mark.system
async def test_expired_certificate_points_to_the_runbook(tmp_path: Path) -> None:
    authority = trustme.CA()
    authority.cert_pem.write_to_path(str(tmp_path / "ca.pem"))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1", not_after=datetime(2020, 1, 1, tzinfo=UTC)).configure_cert(context)
    async with fake_node(context) as node:
        code, output = await deskraft(node, tmp_path, "cluster", "status")
    assert code == 3
    assert "(certificate has expired): see docs/operating/runbook/certificate.md" in output
    assert "renew the certificate: docs/operating/runbook/certificate.md" in output
    assert "Check that the cluster is running" not in output
