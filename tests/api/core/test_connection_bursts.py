"""A busy node has few iterations of its event loop, so each must accept many connections."""

import asyncio
import socket
from contextlib import ExitStack

import uvloop

from deskraft.api.app import SERVICES, build_app
from deskraft.api.core.transport.aiohttp_server import ApiRunner
from deskraft.api.server.process import _site
from scripts.tools.ports import free_port
from tests.api.conftest import CONFIG, SECRET
from tests.api.fake_replica import FakeReplica

HOST = "127.0.0.1"
BURST = 50


async def iterations_to_accept_a_burst():
    replica = FakeReplica()
    app = build_app(replica, SECRET, CONFIG, "n1")
    runner = ApiRunner(app, replica, handle_signals=False)
    await runner.setup()
    port = free_port()
    await _site(app[SERVICES], runner, HOST, port).start()
    iterations = 0
    with ExitStack() as stack:
        for _ in range(BURST):
            stack.enter_context(socket.create_connection((HOST, port)))
        async with asyncio.timeout(20):
            while len(runner.server.connections) < BURST:
                await asyncio.sleep(0)
                iterations += 1
    await runner.cleanup()
    return iterations


def test_node_without_tls_accepts_many_connections_in_one_iteration():
    assert uvloop.run(iterations_to_accept_a_burst()) < BURST / 2
