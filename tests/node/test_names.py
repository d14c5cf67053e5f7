"""Tests that a host name whose look-up hangs delays only the work that needs it."""

import asyncio
import errno
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
import trustme
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from deskraft import AsyncClient, name_resolution
from deskraft.api.server.own_names import warn_of_advertised_names
from deskraft.client.errors import NoNodeAnswers
from deskraft.name_resolution import MAX_THREADS_PER_NAME, Query, Resolver
from deskraft.node.config.cluster_file import NodeAddress
from deskraft.node.runtime.event_loop import NodeLoop
from deskraft.node.transport.tls_server import TlsServer
from scripts.tools.members.mesh import BOUND_SECONDS, Net, until
from scripts.tools.ports import free_port
from tests.name_server import MISSING_IPV6


@pytest.mark.parametrize(("repeat_seconds", "threads"), [(60, 1), (0, MAX_THREADS_PER_NAME)])
async def test_thousand_callers_of_dead_name_use_few_threads(
    name_server, monkeypatch, repeat_seconds, threads
):
    monkeypatch.setattr(name_resolution, "REPEAT_SECONDS", repeat_seconds)
    resolver = Resolver()
    before = set(threading.enumerate())
    for _ in range(1000):
        resolver.start(Query("dead.test", 80))
    assert [thread.daemon for thread in set(threading.enumerate()) - before] == [True] * threads
    assert await resolver.resolve("alive.test")


async def test_returned_name_does_not_wait_for_hanging_look_up(name_server, monkeypatch):
    monkeypatch.setattr(name_resolution, "REPEAT_SECONDS", 0)
    resolver = Resolver()
    patient, impatient = (asyncio.create_task(resolver.resolve("n3.test")) for _ in range(2))
    await until(lambda: name_server.calls["n3.test"] == 2)
    impatient.cancel()
    name_server.ips["n3.test"] = ["127.0.0.3"]
    async with asyncio.timeout(BOUND_SECONDS):
        (result,) = await resolver.resolve("n3.test")
        assert result["host"] == "127.0.0.3"
        assert await patient == [result]


def test_node_loop_connects_and_verifies_name_while_other_names_hang(name_server):
    authority = trustme.CA()
    server_tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("localhost").configure_cert(server_tls)
    client_tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    authority.configure_trust(client_tls)
    name_server.ips["localhost"] = ["::1", "127.0.0.1"]  # Only the second address listens.

    async def connect():
        loop = asyncio.get_running_loop()
        hanging = [asyncio.create_task(loop.getaddrinfo(f"dead{number}.test", 25)) for number in range(40)]
        async with await loop.create_server(asyncio.Protocol, "127.0.0.1", 0, ssl=server_tls) as server:
            port = server.sockets[0].getsockname()[1]
            _, writer = await asyncio.open_connection("localhost", port, ssl=client_tls)
            writer.close()
            await writer.wait_closed()
        assert name_server.calls["localhost"] == 1
        assert not any(task.done() for task in hanging)

    with asyncio.Runner(loop_factory=NodeLoop) as runner:
        runner.run(asyncio.wait_for(connect(), BOUND_SECONDS))


async def listen_in_clear(host, port):
    return await asyncio.get_running_loop().create_server(asyncio.Protocol, host, port)


async def listen_for_tls(host, port):
    server = TlsServer(
        asyncio.Protocol, context=None, in_clear=lambda: True, on_refused=print, seconds=1, most=1
    )
    await server.start(host, port, backlog=1)
    return server


@pytest.mark.parametrize("listen", [listen_in_clear, listen_for_tls])
def test_listener_skips_missing_ipv6_address_if_name_has_another(name_server, listen):
    name_server.ips |= {"localhost": [MISSING_IPV6, "127.0.0.1"], "only-ipv6.test": [MISSING_IPV6]}
    port = free_port()

    async def start():
        with pytest.raises(OSError):
            await listen("only-ipv6.test", port)
        with closing(await listen("localhost", port)), pytest.raises(OSError) as raised:
            await listen("127.0.0.1", port)
        assert raised.value.errno == errno.EADDRINUSE

    with asyncio.Runner(loop_factory=NodeLoop) as runner:
        runner.run(start())


@pytest.mark.parametrize("host", ["alive.test", "silent.test"])
async def test_running_peer_is_dialled_whatever_names_do(name_server, host):
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
    net = Net()
    try:
        port = net.addresses["n2"][1]
        n1 = await net.end("n1")
        n1.mesh.set_peers({"n3": ("dead.test", port), "n2": (host, port)})
        n2 = await net.end("n2")
        n2.raft = f"{host}:{port}"
        await until(lambda: n1.up == {"n2"})
    finally:
        await net.close()


async def test_client_passes_dead_name_without_using_callers_pool(name_server):
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))

    async def respond(request):
        return web.json_response({"items": [], "next": None})

    async with (
        RawTestServer(respond) as server,
        AsyncClient(f"http://dead.test:{server.port}", deadline_seconds=0.05) as unlucky,
        AsyncClient([f"http://{host}.test:{server.port}" for host in ("dead", "alive")]) as client,
    ):
        with pytest.raises(NoNodeAnswers):
            await unlucky.spaces()
        assert await client.spaces() == []
    assert await asyncio.wait_for(asyncio.to_thread(lambda: True), BOUND_SECONDS)


async def test_node_warns_of_own_advertised_name(name_server, caplog):
    name_server.ips["typo.test"] = []
    await warn_of_advertised_names(NodeAddress("alive.test", 7001, "127.0.0.1", 8001))
    assert not caplog.text
    await warn_of_advertised_names(NodeAddress("alive.test", 7001, "typo.test", 8001))
    assert "this node's name typo.test does not resolve (no address)" in caplog.text
