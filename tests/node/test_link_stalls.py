"""Tests of peer connections on uvloop when the process pauses during a handshake, or a connection closes during a send."""

import asyncio
import threading
import time
from contextlib import contextmanager

import pytest
import uvloop

from deskraft.node.transport import dialling
from deskraft.node.transport.connection import DialledLink
from scripts.tools.members.mesh import Net, until

DIAL_SECONDS = 0.1


@contextmanager
def peer_on_a_thread(addresses):
    """Run peer n2 on its own thread and event loop, so that it responds while the test's loop is blocked."""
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
    """Run `scenario(net, peer)` on uvloop with n1's network and peer n2. Fail if any event loop callback raises."""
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
def test_pause_beyond_dial_timeout_leaves_no_closed_link_in_use(monkeypatch, turns):
    """After the pause, the handshake response and the dial timeout are handled in the same event loop iteration."""
    monkeypatch.setattr(dialling, "HANDSHAKE_SECONDS", DIAL_SECONDS)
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


def test_send_on_just_aborted_link_is_dropped_without_error():
    async def scenario(net, peer):
        one = await net.end("n1")
        await until(lambda: "n2" in one.up)
        one.mesh.send("n2", b"queued before")
        one.mesh.redial("n2")
        one.send("n2", b"sent after")
        await until_delivered(one, peer)
        assert set(peer.payloads("n1")) == {b"hello"}

    on_uvloop(scenario)
