"""Tests of the demo's relay, before a stand-in for a node, and of when the demo runs without the relay."""

import asyncio
import socket
import sys
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from deskraft import demo_relay
from deskraft.demo import SAMPLE, LaunchError, network
from deskraft.demo_relay import HOST, Layout, Relay, Route, is_free
from deskraft.node.config.cluster_file import load_config
from deskraft.node.raft.membership import Introduction
from deskraft.node.transport.handshake import Hello
from scripts.tools.ports import free_ports


def hello(sender):
    body = msgspec.msgpack.encode(Hello(1, "demo", "n1", "key", b"", Introduction(sender, "", "", 0, "")))
    return len(body).to_bytes(2, "little") + body


async def until(condition):
    async with asyncio.timeout(60):
        while not condition():  # noqa: ASYNC110 - The conditions are the kernel's, which sends no event.
            await asyncio.sleep(0.05)


class Stage:
    """A relay in front of the node n1, which records the bytes that reach it."""

    def __init__(self):
        self.port, private_port = free_ports(2)
        self.routes = {"n1": Route(self.port, (HOST, private_port))}
        self.relay = Relay()
        self.received = bytearray()
        self.open_links = 0
        self.writers = []

    async def serve(self, reader, writer):
        self.open_links += 1
        try:
            while data := await reader.read(1024):
                self.received += data
        except ConnectionError:
            pass
        self.open_links -= 1
        writer.close()

    def cut(self, **sides):
        return self.relay.follow(Layout(self.routes, sides))

    async def dial(self, opening):
        reader, writer = await asyncio.open_connection(HOST, self.port)
        self.writers.append(writer)
        writer.write(opening)
        return reader, writer


@pytest.fixture
async def stage(fast_forward):
    stage = Stage()
    stage.node = await asyncio.start_server(stage.serve, *stage.routes["n1"].private)
    stage.cut()
    await until(lambda: not is_free(HOST, stage.port))
    yield stage
    stage.relay.follow(Layout())
    for writer in stage.writers:
        writer.close()
    stage.node.close()
    await until(lambda: not stage.open_links)
    await asyncio.sleep(1)


def open_descriptors():
    return len(list(Path("/dev/fd").iterdir()))


async def closed(reader):
    try:
        return await reader.read() == b""
    except ConnectionError:
        return True


async def test_long_cut_passes_no_byte_and_collects_no_descriptors(stage):
    _, link = await stage.dial(hello("n2"))
    await until(lambda: stage.received == hello("n2"))
    stage.cut(n2=1)
    link.write(b"during the cut")
    descriptors = open_descriptors()
    for _ in range(30):
        reader, attempt = await stage.dial(hello("n2"))
        async with asyncio.timeout(2 * demo_relay.HANDSHAKE_SECONDS):
            assert await closed(reader)
        attempt.close()
    await until(lambda: open_descriptors() <= descriptors)

    await stage.dial(hello("n3"))
    await until(lambda: stage.received == hello("n2") + hello("n3"))
    stage.cut()
    await stage.dial(hello("n2") + b"afterwards")
    await until(lambda: stage.received == hello("n2") + hello("n3") + hello("n2") + b"afterwards")


async def test_dead_node_frees_its_port_during_a_cut_and_is_reported_if_it_takes_the_port(stage):
    assert stage.cut(n1=1) == []
    stage.node.close()
    await stage.dial(hello("n2"))
    await until(lambda: is_free(HOST, stage.port))
    with socket.create_server((HOST, stage.port)):
        assert stage.cut(n1=1) == ["n1"]


async def test_tls_link_is_carried_and_reported_and_other_bytes_are_dropped(stage):
    reader, _ = await stage.dial(b"\x03\x00abc")
    assert await closed(reader)
    assert stage.cut() == []
    await stage.dial(b"\x16\x03\x01")
    await until(lambda: stage.received == b"\x16\x03\x01")
    assert stage.cut() == ["n1"]


@pytest.mark.parametrize("private_host_works", [True, False])
def test_node_hides_at_its_own_port_or_else_at_a_spare_one(monkeypatch, private_host_works):
    """macOS has no 127.0.0.2. Here the address is taken instead."""
    monkeypatch.setattr(network, "PRIVATE_HOST", HOST)
    (port,) = free_ports(1)
    with socket.create_server((HOST, 0 if private_host_works else port)):
        host, private_port = network._private_address(port)
    assert (host, private_port == port) == (HOST, private_host_works)


@pytest.mark.parametrize(
    ("settings", "address", "reason"),
    [
        ({"peer_tls": object()}, {}, "peer_tls"),
        ({}, {"raft_host": "localhost"}, "n2 does not listen"),
        ({}, {"bind_raft": ("127.0.0.2", 7002)}, "n2 does not listen"),
        pytest.param({}, {}, "does not start", marks=pytest.mark.system),
    ],
)
def test_without_the_relay_nodes_start_as_usual_and_cuts_are_refused(monkeypatch, settings, address, reason):
    monkeypatch.setattr(network, "RELAY_COMMAND", (sys.executable, "-c", ""))
    config = load_config(SAMPLE)
    nodes = config.nodes | {"n2": replace(config.nodes["n2"], **address)}
    links = network.Network(replace(config, nodes=nodes, **settings))
    assert links.hide("n1", nodes["n1"]) == []
    links.mend()
    links.check()
    with pytest.raises(LaunchError, match=f"cannot cut links, because .*{reason}"):
        links.bypassed()
