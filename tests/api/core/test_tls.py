"""Tests for HTTP and HTTPS on the same API port: the TLS modes, redirects and certificate renewal."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from hashlib import sha256
from pathlib import Path

import aiohttp
import pytest

from deskraft.api.app import SERVICES, build_app
from deskraft.api.auth.services import Services
from deskraft.api.core.transport.aiohttp_server import ApiRunner, TlsSite
from deskraft.node.config.authority import Authority
from deskraft.node.config.tls import TlsConfig, TlsMode
from deskraft.node.transport.certificates import Certificate, Certificates, trusting
from scripts.tools.ports import free_port
from tests.api.conftest import CHEAP, CONFIG, PASSWORD, SECRET, bootstrap_cluster, expect_problem
from tests.api.fake_replica import FakeReplica

HERE = "127.0.0.1"


@dataclass
class Served:
    """A running node with a TLS certificate, and a client session that trusts the certificate's CA."""

    host: str
    authority: Authority
    services: Services
    session: aiohttp.ClientSession

    def renew(self) -> None:
        self.authority.renew("n1", 9)
        self.services.certificates = Certificates.load(self.services.config, "n1")


Serve = Callable[[TlsMode], Awaitable[Served]]


@pytest.fixture
async def serve(replica: FakeReplica, tmp_path: Path) -> AsyncIterator[Serve]:
    await bootstrap_cluster(replica)
    authority = Authority.create(tmp_path / "certs", "demo")
    authority.issue("n1", [HERE], 9)
    async with AsyncExitStack() as stack:

        async def begin(mode: TlsMode) -> Served:
            files = TlsConfig(tmp_path / "certs/{id}.pem", tmp_path / "certs/{id}.key", mode=mode)
            config = replace(CONFIG, tls=files)
            made = Certificates.load(config, "n1")
            app = build_app(replica, SECRET, config, "n1", certificates=made, password_cost=CHEAP)
            services = app[SERVICES]

            def current() -> Certificate:
                assert services.certificates.api is not None
                return services.certificates.api

            runner = ApiRunner(app, replica, handle_signals=False, shutdown_timeout=0.1)
            await runner.setup()
            stack.push_async_callback(runner.cleanup)
            port = free_port()
            await TlsSite(runner, HERE, port, current).start()
            connector = aiohttp.TCPConnector(ssl=trusting(tmp_path / "certs/ca.pem"))
            session = await stack.enter_async_context(aiohttp.ClientSession(connector=connector))
            return Served(f"{HERE}:{port}", authority, services, session)

        yield begin


async def test_accept_mode_serves_http_and_https_on_one_port(serve: Serve) -> None:
    """An HTTPS request gets HTTPS member URLs, both in the cluster status and in the page's Content-Security-Policy."""
    node = await serve("accept")
    for scheme in ("http", "https"):
        async with node.session.get(f"{scheme}://{node.host}/api/v1/cluster") as answer:
            assert answer.status == 200
            assert {each["url"].partition(":")[0] for each in (await answer.json())["members"]} == {scheme}
    async with node.session.get(f"https://{node.host}/") as answer:
        assert "https://127.0.0.1:8002 " in answer.headers["Content-Security-Policy"]
    async with node.session.get(f"https://{node.host}/api/v1/events") as stream:
        assert await stream.content.readline(), "streams write past the library, and are encrypted even so"
    async with node.session.get(f"http://{node.host}/metrics") as answer:
        assert 'deskraft_certificate_ends_timestamp_seconds{setting="tls"} ' in await answer.text()


async def test_require_mode_rejects_or_redirects_plain_http(serve: Serve) -> None:
    """Over plain HTTP, API requests get a 421, browsers are redirected, and health probes still succeed."""
    node = await serve("require")
    body = {"login": "ada", "password": PASSWORD}
    async with node.session.post(f"http://{node.host}/api/v1/auth/register", json=body) as answer:
        await expect_problem(answer, 421, "https-only")
    async with node.session.get(
        f"http://{node.host}/?seat=A%201", headers={"Accept": "text/html,*/*"}, allow_redirects=False
    ) as answer:
        assert (answer.status, answer.headers["Location"]) == (308, f"https://{node.host}/?seat=A%201")
    for probe in ("livez", "readyz"):
        async with node.session.get(f"http://{node.host}/{probe}") as answer:
            assert answer.status == 200
    async with node.session.post(f"https://{node.host}/api/v1/auth/register", json=body) as answer:
        assert answer.status == 201


async def test_renewed_certificate_is_served_to_new_connections(serve: Serve) -> None:
    """Existing connections stay open after the renewal."""
    node = await serve("require")
    trusted = trusting(node.authority.folder / "ca.pem")
    host, port = node.host.split(":")

    async def connected() -> tuple[asyncio.StreamReader, asyncio.StreamWriter, bytes]:
        reader, writer = await asyncio.open_connection(host, int(port), ssl=trusted)
        certificate = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
        return reader, writer, sha256(certificate).digest()

    reader, writer, former = await connected()
    node.renew()
    _, another, shown = await connected()
    assert node.services.certificates.api is not None
    assert shown == node.services.certificates.api.server.shown != former
    writer.write(f"GET /livez HTTP/1.1\r\nHost: {node.host}\r\n\r\n".encode())
    assert (await reader.readline()).startswith(b"HTTP/1.1 200 ")
    for each in (writer, another):
        each.transport.abort()
