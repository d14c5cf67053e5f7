"""Tests of the proxies' last resort. The nodes are stand-ins whose TLS handshakes can be slow."""

import asyncio
import ssl
import threading
from contextlib import asynccontextmanager, suppress
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer

import pytest

from scripts.tools.ports import free_ports
from scripts.tools.servers.proxies import certificates, configuration, proxy
from tests.integration.support.proxies import SLOW_SECONDS, installed, status_of

PROXIES = ["nginx", *(pytest.param(name, marks=pytest.mark.nightly) for name in ("caddy", "haproxy"))]
PICTURE = "/api/v1/admin/spaces/hq/picture"  # A route with the long timeout.
HEALTH_CHECK_SECONDS = 8.0  # By then, every health check has seen a change twice.
HUNG_SECONDS = 60.0


class StandIn(ThreadingTCPServer):
    """A node that answers 200, unless the query asks it to be late, to drop the connection or to be unavailable."""

    request_queue_size = 64

    def __init__(self, tls, writes):
        super().__init__(("127.0.0.1", 0), Handler)
        self.tls = tls
        self.writes = writes
        self.handshake_seconds = 0.0
        self.stopped = threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.05,)).start()

    def finish_request(self, request, client_address):
        self.stopped.wait(self.handshake_seconds)
        with suppress(OSError), self.tls.wrap_socket(request, server_side=True) as secure:
            super().finish_request(secure, client_address)

    def stop(self):
        self.stopped.set()
        self.shutdown()
        self.server_close()


class Handler(BaseHTTPRequestHandler):
    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.command != "GET":
            self.server.writes.append((self.path, body))
        if self.path.endswith("?drop"):
            return
        if self.path.endswith("?late"):
            self.server.stopped.wait(SLOW_SECONDS)
        self.send_response_only(503 if self.path.endswith("?unavailable") else 200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    do_GET = do_POST = do_PUT = do_DELETE = respond  # noqa: N815 - the names that http.server calls


@asynccontextmanager
async def stand_ins_behind(name, folder):
    """Yield a session with the proxy, its three nodes, and the path and body of each write that any node has received."""
    installed(name)
    (port,) = free_ports(1)
    certificates(folder)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(folder / "certs/node.pem", folder / "certs/node.key")
    writes = []
    nodes = [StandIn(tls, writes) for _ in range(3)]
    apis = ["{}:{}".format(*node.server_address) for node in nodes]
    try:
        async with proxy(name, configuration(name, port, folder, apis), port, folder) as people:
            yield people, nodes, writes
    finally:
        for node in nodes:
            node.stop()


async def skip_all_nodes(people):
    """Make nginx skip every node of its first list, as it does without a majority."""
    for _ in range(3):
        assert await status_of(people, "GET", "/history?unavailable") == 503


@pytest.mark.parametrize("handshake_seconds", [1.3, 2.1])
@pytest.mark.parametrize("name", PROXIES)
async def test_slow_handshakes_are_awaited(tmp_path, name, handshake_seconds):
    async with stand_ins_behind(name, tmp_path) as (people, nodes, writes):
        for node in nodes:
            node.handshake_seconds = handshake_seconds
        if name != "nginx":
            await asyncio.sleep(HEALTH_CHECK_SECONDS)
        requests = [
            ("GET", "/history"),
            ("POST", "/book"),
            ("DELETE", "/api/v1/me"),
            ("PUT", f"{PICTURE}?late"),
        ]
        assert await asyncio.gather(*(status_of(people, *request) for request in requests)) == [200] * 4
        assert len(writes) == 3

        nodes[0].handshake_seconds = HUNG_SECONDS
        assert await asyncio.gather(*(status_of(people, "GET", "/history") for _ in nodes)) == [200] * 3


@pytest.mark.parametrize("has_majority", [True, False])
@pytest.mark.parametrize(
    ("method", "path"), [("PUT", "/api/v1/me"), ("DELETE", "/api/v1/me"), ("POST", "/book"), ("PUT", PICTURE)]
)
async def test_nginx_sends_write_without_key_once(tmp_path, method, path, has_majority):
    async with stand_ins_behind("nginx", tmp_path) as (people, _, writes):
        if not has_majority:
            await skip_all_nodes(people)
        async with people.request(method, f"{path}?drop") as response:
            assert (response.status, len(writes)) == (502, 1)


@pytest.mark.parametrize("has_majority", [True, False])
@pytest.mark.parametrize("path", ["/api/v1/groups/a%2Fb%20c?floor=%26", PICTURE])
async def test_nginx_takes_unsent_put_past_dead_nodes(tmp_path, path, has_majority):
    body = b"x" * 100_000  # nginx keeps a body of this size in a file.
    async with stand_ins_behind("nginx", tmp_path) as (people, nodes, writes):
        if not has_majority:
            await skip_all_nodes(people)
        for node in nodes[1:]:
            node.stop()
        for _ in nodes:
            async with people.put(path, data=body) as response:
                assert response.status == 200
        assert writes == [(path, body)] * 3
        nodes[0].stop()
        async with people.put(path, data=body) as response:
            assert response.status == 502
