"""Tests that a lost connection leaves no reference cycle.

A cycle that the garbage collector has frozen is never freed (`node.runtime.garbage_collector`), and unauthenticated clients
could create many such cycles.
"""

import asyncio
import gc
import socket
import struct
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest
import uvloop

from deskraft.api.app import SERVICES, build_app
from deskraft.api.core.transport.aiohttp_server import ApiRunner, TlsSite
from deskraft.node.config.authority import Authority
from deskraft.node.config.tls import TlsConfig
from deskraft.node.transport.certificates import Certificates, trusting
from scripts.tools.ports import free_port
from tests.api.conftest import CONFIG, SECRET, bootstrap_cluster
from tests.api.fake_replica import FakeReplica
from tests.node.support.trio import wait_until

HERE = "127.0.0.1"
DOWNLOAD = b"GET /openapi.json HTTP/1.1\r\nHost: x\r\n%s\r\n"
UPLOAD = (
    b"POST %s HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 999\r\n%s\r\n{garbage"
)
BAD_GZIP = UPLOAD % (b"/api/v1/auth/login", b"Content-Encoding: gzip\r\n")
REQUESTS = {
    "silent": b"G",
    "download": DOWNLOAD % b"" * 9,
    "last download": DOWNLOAD % b"Connection: close\r\n",
    "upload": UPLOAD % (b"/api/v1/auth/login", b""),
    "refused upload": UPLOAD % (b"/nowhere", b""),
    "bad gzip": BAD_GZIP,
    "pipelined bad gzip": DOWNLOAD % b"" * 9 + BAD_GZIP,
    "unread bad gzip": BAD_GZIP.replace(b"POST /api/v1/auth/login", b"GET /openapi.json"),
    "bad HTTP": b"GET / HTTP/9\r\n\r\n",
    "stream": b"GET /api/v1/events HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n\r\n",
}
HEAVY = {"_Connection", "_ProblemHandler", "Request", "StreamReader", "SSLProtocol"}


def _garbage() -> Counter[str]:
    gc.set_debug(gc.DEBUG_SAVEALL)
    gc.collect()
    gc.set_debug(0)
    found = Counter(type(each).__name__ for each in gc.garbage)
    gc.garbage.clear()
    gc.collect()
    return found


async def _left_by_resets(replica: FakeReplica, folder: Path, tls: bool) -> dict[str, Counter[str]]:
    await bootstrap_cluster(replica)
    Authority.create(folder, "demo").issue("n1", [HERE], 9)
    config = replace(CONFIG, tls=TlsConfig(folder / "{id}.pem", folder / "{id}.key", mode="accept"))
    certificates, port = Certificates.load(config, "n1"), free_port()
    app = build_app(replica, SECRET, config, "n1", certificates=certificates)
    runner = ApiRunner(app, replica, handle_signals=False, shutdown_timeout=0.1, lingering_time=0.05)
    await runner.setup()
    server, certificate = runner.server, certificates.api
    assert server is not None and certificate is not None
    await TlsSite(runner, HERE, port, lambda: certificate).start()

    def send(name: str) -> socket.socket:
        client = socket.create_connection((HERE, port), timeout=20)
        # With a linger time of zero, closing the socket sends a TCP reset.
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if tls:
            client = trusting(folder / "ca.pem").wrap_socket(client, server_hostname=HERE)
        client.sendall(REQUESTS[name])
        if name not in ("silent", "upload"):
            assert client.recv(1)
        return client

    def is_over() -> bool:
        return not server.connections and not any(
            "RequestHandler" in repr(task) for task in asyncio.all_tasks()
        )

    left = {}
    try:
        for name in REQUESTS:
            gc.collect()
            with await asyncio.to_thread(send, name):
                if name == "silent":
                    await wait_until(lambda: server.connections, "a connection")
                if name == "upload":
                    await wait_until(lambda: app[SERVICES].metrics.in_flight, "a request")
            await wait_until(is_over, f"the end of {name}")
            left[name] = _garbage()
    finally:
        await runner.cleanup()
    return left


@pytest.mark.system
@pytest.mark.parametrize("tls", [False, True])
def test_reset_connection_is_freed_without_cyclic_gc(
    replica: FakeReplica, tmp_path: Path, tls: bool, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level("WARNING", "deskraft.api")
    gc.collect()
    gc.freeze()  # Exclude existing objects, to keep this test's collections fast.
    gc.disable()
    try:
        with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
            left = runner.run(_left_by_resets(replica, tmp_path / "certs", tls))
    finally:
        gc.enable()
    assert {name: found for name, found in left.items() if HEAVY & found.keys()} == {}
    assert not [record for record in caplog.records if record.exc_info], "a captured traceback hides a cycle"
