"""Peer links on the event loop that nodes use, when the process is paused in a handshake or a link is closed under a sender."""

from __future__ import annotations

import asyncio
import threading
import time
from contextlib import contextmanager

import pytest
import uvloop

from deskraft.node.transport import mesh
from deskraft.node.transport.connection import DialledLink
from scripts.tools.members.mesh import Net, until

DIAL_SECONDS = 0.1


@contextmanager
def peer_on_a_thread(addresses):
    """n2 on a loop of its own, so that it answers while ours stands still."""
    ends, started, done = [], threading.Event(), threading.Event()

    async def serve():
        net = Net()
        net.addresses = addresses
        ends.append(await net.end("n2"))
        started.set()
        await asyncio.to_thread(done.wait)
        await net.close()

    thread = threading.Thread(target=lambda: asyncio.run(serve()))
    thread.start()
    try:
        assert started.wait(10)
        yield ends[0]
    finally:
        done.set()
        thread.join()


def on_uvloop(scenario):
    """Run it with n1's network and the peer n2; fails on any exception in a callback."""
    errors = []

    async def run(peer):
        asyncio.get_running_loop().set_exception_handler(lambda _, context: errors.append(context))
        try:
            await scenario(net, peer)
        finally:
            await net.close()

    net = Net()
    with (
        peer_on_a_thread(net.addresses) as peer,
        asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner,
    ):
        runner.run(run(peer))
    assert errors == []


async def until_delivered(sender, peer):
    def delivered():
        sender.send("n2", b"hello")
        return peer.payloads("n1")

    await until(delivered)


@pytest.mark.parametrize("turns", range(3))
def test_a_pause_beyond_the_dial_timeout_leaves_no_closed_link_in_use(monkeypatch, turns):
    """The answer to the hello and the timeout then arrive together."""
    monkeypatch.setattr(mesh, "HANDSHAKE_SECONDS", DIAL_SECONDS)
    connection_made, paused = DialledLink.connection_made, []

    def pause_after(turns):
        if turns:
            asyncio.get_running_loop().call_soon(pause_after, turns - 1)
        else:
            time.sleep(1.5 * DIAL_SECONDS)

    def pause_once(link, transport):
        connection_made(link, transport)
        if not paused and link._peer_id == "n2":
            paused.append(link)
            pause_after(turns)

    async def scenario(net, peer):
        monkeypatch.setattr(DialledLink, "connection_made", pause_once)
        one = await net.end("n1")
        await until(lambda: paused)
        await until_delivered(one, peer)
        assert one.ups == one.downs + 1

    on_uvloop(scenario)


def test_sending_on_a_link_that_has_just_been_aborted_is_harmless():
    async def scenario(net, peer):
        one = await net.end("n1")
        await until(lambda: "n2" in one.up)
        one.mesh.send("n2", b"queued before")
        one.mesh.redial("n2")
        one.send("n2", b"sent after")
        await until_delivered(one, peer)
        assert set(peer.payloads("n1")) == {b"hello"}

    on_uvloop(scenario)
