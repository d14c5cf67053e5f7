"""Tests of peer connections over real sockets: members connect quickly, and unauthenticated clients get no data and use few resources.

The tests wait for conditions with a timeout. A `Proxy` between two members records, cuts and corrupts their traffic.
"""

import asyncio
import contextlib
import gc
import os
import pickle
import secrets
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import suppress
from pathlib import Path

import msgspec
import pytest

from deskraft.node.config.keyring import Keyring
from deskraft.node.raft import messages as m
from deskraft.node.raft.membership import Introduction
from deskraft.node.transport import connection
from deskraft.node.transport.connection import HANDSHAKE_SECONDS
from deskraft.node.transport.handshake import (
    MAX_ANSWER_BYTES,
    MAX_HELLO_BYTES,
    Listener,
    Party,
    UnauthenticatedPeerError,
)
from deskraft.node.transport.mesh import MAX_UNAUTHENTICATED
from scripts.tools.members.mesh import LINES, STRANGER, WELCOME, Net, hello_bytes, read_until_closed, until


@pytest.fixture
async def net() -> AsyncIterator[Net]:
    net = Net()
    yield net
    await net.close()


async def test_members_connect_and_frames_arrive_in_order(net: Net) -> None:
    """Both directions connect, and frames of every size arrive once, in order and intact."""
    one, two = await net.end("n1"), await net.end("n2")
    await until(lambda: "n2" in one.up and "n1" in two.up)
    sent = [secrets.token_bytes(size) for size in [0, 1, 100, 70_000, 1 << 20, 5, m.MAX_MESSAGE_BYTES]]
    for payload in sent:
        one.send("n2", payload)
        two.send("n1", payload[::-1])
    await until(lambda: len(two.payloads("n1")) == len(sent) == len(one.payloads("n2")))
    assert two.payloads("n1") == sent
    assert one.payloads("n2") == [payload[::-1] for payload in sent]
    assert (one.downs, two.downs) == (0, 0)


@pytest.mark.parametrize(
    ("lines", "cluster"),
    [(LINES[1:2], "desks"), (LINES[:1], "tables")],
    ids=["another secret", "another cluster"],
)
async def test_peer_with_wrong_secret_or_cluster_cannot_connect(
    net: Net, lines: list[str], cluster: str
) -> None:
    """Every dial is refused and counted, and no frame passes in either direction."""
    one = await net.end("n1")
    other = await net.end("n2", lines, cluster)
    await until(lambda: one.mesh.refused >= 3)
    assert not one.up
    assert not other.up
    assert not one.accepted
    assert not other.greeted
    await until(lambda: ("n2", "n1", "closed") in other.failures())
    assert not one.received
    assert not other.received


async def test_both_ends_report_a_refusal_until_they_are_linked(net: Net) -> None:
    one = await net.end("n1")
    await until(lambda: ("n1", "n2", "no-connection") in one.failures())
    one.refuses["n2"] = STRANGER
    two = await net.end("n2")
    await until(lambda: ("n2", "n1", "not-a-member") in one.failures() & two.failures())
    one.refuses.clear()
    await until(lambda: "n1" in two.up and one.accepted and two.accepted)
    await two.close()
    await until(lambda: not one.up)
    assert ("n2", "n1", "not-a-member") not in one.failures()


@pytest.mark.system
@pytest.mark.parametrize(
    ("closes_after_seconds", "words"),
    [
        (0.0, "closed our handshake"),
        (60.0, "leaves our handshake open"),
        # The listener's own timeout may come just before the dialler's, if the hello is lost.
        (HANDSHAKE_SECONDS * 0.9, "leaves our handshake open"),
    ],
)
@pytest.mark.usefixtures("fast_forward")
async def test_log_distinguishes_hung_handshake_from_closed_one(
    net: Net, caplog: pytest.LogCaptureFixture, closes_after_seconds: float, words: str
) -> None:
    """An operator should not suspect a wrong secret when the real cause is a hung process or packet loss."""
    kept: list[asyncio.StreamWriter] = []

    async def listener(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        kept.append(writer)
        asyncio.get_running_loop().call_later(closes_after_seconds, writer.close)

    server = await asyncio.start_server(listener, *net.addresses["n1"])
    two = await net.end("n2")
    await until(lambda: "our handshake" in caplog.text)
    assert caplog.text.count("our handshake") == caplog.text.count(words)
    assert (("n2", "n1", "closed") in two.failures()) == words.startswith("closed")
    await two.close()
    for writer in kept:
        writer.close()
    server.close()
    await server.wait_closed()


async def test_hello_addressed_to_another_member_gets_no_response(net: Net) -> None:
    """A proxy forwards an authentic hello for n1 to n3, which does not respond."""
    await net.end("n3")
    proxy = await net.proxy("n3")
    two = await net.end("n2", through={"n1": proxy})
    await until(lambda: len(proxy.recorded) >= 3)
    assert not any(proxy.answered)
    assert "n1" not in two.up


HELLO = hello_bytes()
WRONG_HELLOS: dict[str, bytes] = {
    "nothing": b"",
    "an HTTP request": b"GET / HTTP/1.1\r\nHost: x\r\n\r\n" + bytes(600),
    "zeros": bytes(2000),
    "a length over the limit": (MAX_HELLO_BYTES + 1).to_bytes(2, "little"),
    "no msgpack": (4).to_bytes(2, "little") + b"\xc1\xc1\xc1\xc1" + bytes(32),
    "a wrong signature": HELLO[:-1] + bytes([HELLO[-1] ^ 1]),
    "another secret": hello_bytes(secret=Keyring(LINES[1:2])),
    "another key id": hello_bytes(kid="0" * 12),
    "a text that is none": (4).to_bytes(2, "little") + b"\x96\x02\xa1\xff" + bytes(32),
    "another version": hello_bytes(version=2),
    "another cluster": hello_bytes(cluster="tables"),
    "another receiver": hello_bytes(receiver="n3"),
    "the member itself": hello_bytes(sender="n1"),
}


@pytest.mark.system
@pytest.mark.usefixtures("fast_forward")
async def test_invalid_hello_is_closed_without_response(net: Net) -> None:
    """Every kind of invalid hello is closed within the handshake timeout, and a real member can still connect afterwards."""
    one = await net.end("n1")
    began = asyncio.get_running_loop().time()

    async def knock(data: bytes) -> bytes:
        reader, writer = await net.stranger()
        writer.write(data)
        response = await read_until_closed(reader)
        writer.close()
        return response

    answers = await asyncio.gather(*(knock(data) for data in WRONG_HELLOS.values()))
    assert dict(zip(WRONG_HELLOS, answers, strict=True)) == dict.fromkeys(WRONG_HELLOS, b"")
    assert asyncio.get_running_loop().time() - began < HANDSHAKE_SECONDS + 3.0
    assert not one.received
    two = await net.end("n2")
    await until(lambda: "n2" in one.up and "n1" in two.up)


@pytest.mark.parametrize("beginning", [b"\x16\x03\x01", b"GET"], ids=["TLS", "HTTP"])
def test_tls_or_http_client_is_refused_at_once(beginning: bytes) -> None:
    """The first bytes of these protocols look like the length of a long hello. The listener must refuse them without waiting for the rest."""
    party = Party(
        "desks", "n1", Keyring(LINES[:1]), lambda: Introduction("n1", "", "", 0, ""), lambda _: WELCOME
    )
    with pytest.raises(UnauthenticatedPeerError):
        Listener(party, bytes(32)).received(beginning)


@pytest.mark.system
@pytest.mark.usefixtures("fast_forward")
async def test_slow_handshake_is_closed_at_timeout(net: Net) -> None:
    """The client sends nothing, half a hello, one byte at a time, or an authentic hello with no frame after it. Each connection times out."""
    await net.end("n1")
    began = asyncio.get_running_loop().time()

    async def dawdle(data: bytes, drip: bool) -> int:
        reader, writer = await net.stranger()
        closed = asyncio.get_running_loop().create_task(read_until_closed(reader))
        writer.write(data)
        while drip and not closed.done():
            with suppress(ConnectionError):
                writer.write(b"\0")
                await writer.drain()
            await asyncio.wait([closed], timeout=0.05)
        response = await closed
        writer.close()
        return len(response)

    true_hello = hello_bytes()
    responses = await asyncio.gather(
        dawdle(b"", False),
        dawdle(true_hello[:20], False),
        dawdle((300).to_bytes(2, "little") + b"\x96", True),
        dawdle(true_hello, False),
    )
    lasted = asyncio.get_running_loop().time() - began
    assert HANDSHAKE_SECONDS * 0.9 < lasted < HANDSHAKE_SECONDS + 3.0
    assert list(responses[:3]) == [0, 0, 0]
    assert 64 < responses[3] <= 2 + MAX_ANSWER_BYTES + 32, (
        "who proved to know the secret gets the verdict, and no more"
    )


async def test_replayed_connection_delivers_no_frames(net: Net) -> None:
    """The listener responds differently to each hello, so the frames of a recorded connection fail authentication when replayed."""
    one = await net.end("n1")
    proxy = await net.proxy("n1")
    two = await net.end("n2", through={"n1": proxy})
    await until(lambda: "n1" in two.up)
    two.send("n1", b"pay me")
    await until(lambda: one.payloads("n2") == [b"pay me"])
    recording = bytes(proxy.recorded[0])
    assert b"pay me" in recording
    await two.close()
    await until(lambda: one.silent == ["n2"])
    count, accepted = len(one.received), list(one.accepted)
    reader, writer = await net.stranger()
    writer.write(recording)
    await read_until_closed(reader)
    writer.close()
    assert len(one.received) == count
    assert one.accepted == accepted
    assert one.silent == ["n2"], "it never counted as that member"


async def test_frame_replayed_on_same_connection_is_refused(net):
    one, two = await net.end("n1"), await net.end("n2")
    await until(lambda: "n1" in two.up)
    link = two.mesh._dialled["n1"]
    frame = b"".join(link._end.frame(b"once"))
    link.transport.write(frame + frame)
    await until(lambda: two.downs == 1 or len(one.payloads("n2")) == 2)
    assert one.payloads("n2") == [b"once"]


async def test_replayed_hello_cannot_make_listener_buffer_large_frame(net: Net) -> None:
    """A peer is untrusted until its first frame authenticates, so the listener must not buffer megabytes for it."""
    one = await net.end("n1")
    reader, writer = await net.stranger()
    writer.write(hello_bytes())
    assert await reader.read(1024)
    writer.write((m.MAX_MESSAGE_BYTES).to_bytes(4, "little") + bytes(16))
    writer.write(bytes(6 << 20))
    most = 0
    closed = asyncio.get_running_loop().create_task(read_until_closed(reader))
    while not closed.done():
        most = max([most, *(len(link._end._buffer) for link in one.mesh._unauthenticated)])
        await asyncio.wait([closed], timeout=0.01)
    writer.close()
    assert most < 1 << 20
    assert not one.received


@pytest.mark.parametrize("where", ["length", "mac", "payload"])
async def test_corrupted_frame_closes_connection_and_is_not_delivered(net: Net, where: str) -> None:
    """A flipped bit in any part of a frame closes the connection, and the members then reconnect."""
    one = await net.end("n1")
    proxy = await net.proxy("n1")
    two = await net.end("n2", through={"n1": proxy})
    await until(lambda: one.received)
    begin = len(proxy.recorded[0])
    proxy.flip_at = begin + {"length": 3, "mac": 4, "payload": 20 + 3}[where]
    await until(lambda: two.downs == 1 and two.ups == 2)
    assert {payload for _, payload in one.received} == {b"beat"}
    two.send("n1", b"after")
    await until(lambda: one.payloads("n2") == [b"after"])


async def test_oversized_frame_is_refused_by_its_length_prefix(net: Net) -> None:
    """The length prefix alone closes the connection, before the payload is buffered."""
    one, two = await net.end("n1"), await net.end("n2")
    await until(lambda: "n1" in two.up and one.received)
    two.send("n1", bytes(m.MAX_MESSAGE_BYTES + 1))
    await until(lambda: two.downs == 1 and two.ups == 2)
    assert not one.payloads("n2")
    assert one.silent == ["n2"]


@pytest.mark.system
async def test_flood_of_idle_connections_does_not_lock_out_members(net: Net) -> None:
    """The listener keeps a bounded number of unauthenticated connections, and a real peer connects during the flood."""
    one = await net.end("n1")
    strangers = await asyncio.gather(*(net.stranger() for _ in range(200)))
    two = await net.end("n2")
    more = await asyncio.gather(*(net.stranger() for _ in range(100)))
    most = len(one.mesh._unauthenticated)
    await until(lambda: "n2" in one.up and "n1" in two.up and one.received)
    assert most <= MAX_UNAUTHENTICATED
    two.send("n1", b"here")
    await until(lambda: one.payloads("n2") == [b"here"])
    await until(lambda: not one.mesh._unauthenticated)
    assert one.downs == 0

    async def read_reported(reader: asyncio.StreamReader) -> bytes:
        # A connection that never left the kernel's accept queue is not closed by the listener, so read with a timeout.
        with suppress(ConnectionError, TimeoutError):
            async with asyncio.timeout(0.2):
                return await reader.read(1)
        return b""

    assert not any(await asyncio.gather(*(read_reported(reader) for reader, _ in [*strangers, *more])))


class Malice:
    def __init__(self, path: Path) -> None:
        self._path = path

    def __reduce__(self) -> tuple[Callable[[str], object], tuple[str]]:
        return os.mkdir, (str(self._path),)


async def test_pickle_payload_is_never_unpickled(net: Net, tmp_path: Path) -> None:
    """A pickle is not executed when sent as a hello, as an authenticated frame or as a message."""
    bomb = pickle.dumps(Malice(tmp_path / "boom"), protocol=2)
    one, two = await net.end("n1"), await net.end("n2")
    reader, writer = await net.stranger()
    writer.write(len(bomb).to_bytes(4, "big") + bomb + bytes(600))
    assert await read_until_closed(reader) == b""
    writer.close()
    await until(lambda: "n1" in two.up)
    two.send("n1", bomb)
    await until(lambda: one.payloads("n2"))
    with pytest.raises((msgspec.DecodeError, UnicodeDecodeError)):
        m.decode(one.payloads("n2")[0])
    assert not (tmp_path / "boom").exists()
    pickle.loads(bomb)  # Control: unpickling the payload does create the directory.
    assert (tmp_path / "boom").exists()


async def test_connection_with_overflowing_send_buffer_is_closed(
    net: Net, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If a peer stops reading, the sender closes the connection and reports it, instead of buffering forever or dropping single frames."""
    monkeypatch.setattr(connection, "MAX_UNSENT_BYTES", 4 << 20)
    one = await net.end("n1")
    proxy = await net.proxy("n1")
    two = await net.end("n2", through={"n1": proxy})
    await until(lambda: "n1" in two.up and one.received)
    proxy.frozen.set()
    count = 0
    while not two.downs:
        two.send("n1", bytes(1 << 20))
        count += 1
        assert count < 100, "it takes ever more"
        await asyncio.sleep(0)
    proxy.frozen.clear()
    await until(lambda: two.ups == 2)


async def test_peers_reconnect_after_connection_is_cut(net: Net) -> None:
    """Both sides detect each broken connection and reconnect quickly, three times in a row."""
    one = await net.end("n1")
    proxy = await net.proxy("n1")
    two = await net.end("n2", through={"n1": proxy})
    for number in range(1, 4):
        await until(lambda: "n1" in two.up and one.received)
        one.received.clear()
        proxy.cut()
        await until(lambda: two.downs == number and len(one.silent) == number)  # noqa: B023 - The lambda is called within this iteration.
    await until(lambda: "n1" in two.up)
    two.send("n1", b"back")
    await until(lambda: one.payloads("n2") == [b"back"])


async def test_late_or_restarted_peer_is_connected(net: Net) -> None:
    """Dialling continues while the peer is down, and a restarted peer's new connection replaces the old connection."""
    two = await net.end("n2")
    await until(lambda: two.introduced == 0 and two.mesh._dialling)
    one = await net.end("n1")
    await until(lambda: "n1" in two.up and "n2" in one.up)
    await one.close()
    await until(lambda: "n1" not in two.up)
    again = await net.end("n1")
    await until(lambda: "n1" in two.up and "n2" in again.up)


async def test_new_connection_from_peer_replaces_older_connection(net: Net) -> None:
    """If only the dialler noticed a break, the listener briefly has two connections from that peer and keeps only the newer."""
    one = await net.end("n1")
    proxy = await net.proxy("n1")
    two = await net.end("n2", through={"n1": proxy})
    await until(lambda: one.received)
    two.mesh.redial("n1")
    await until(lambda: two.ups == 2)
    two.send("n1", b"again")
    await until(lambda: one.payloads("n2") == [b"again"])
    assert len(one.mesh._accepted) == 1


@pytest.mark.parametrize(
    ("mine", "theirs"),
    [
        ([LINES[0], LINES[1]], [LINES[0]]),
        ([LINES[0], LINES[1]], [LINES[1], LINES[0]]),
        ([LINES[1], LINES[0]], [LINES[1]]),
        ([LINES[2], LINES[0], LINES[1]], [LINES[1], LINES[2]]),
    ],
)
async def test_secret_rotation_keeps_peers_connected(net: Net, mine: list[str], theirs: list[str]) -> None:
    """At each rotation step, members that sign with different secrets can connect, as long as each has the other's signing secret."""
    one, two = await net.end("n1", mine), await net.end("n2", theirs)
    await until(lambda: "n2" in one.up and "n1" in two.up)
    one.send("n2", b"to two")
    two.send("n1", b"to one")
    await until(lambda: two.payloads("n1") == [b"to two"] and one.payloads("n2") == [b"to one"])


async def test_retired_secret_is_refused(net: Net) -> None:
    """After a rotation is complete, a peer that still signs with the old secret is refused."""
    one, two = await net.end("n1", [LINES[1]]), await net.end("n2", [LINES[0], LINES[1]])
    await until(lambda: one.mesh.refused >= 2 and "n2" in one.up)
    assert "n1" not in two.up


async def test_listener_without_secret_receives_no_frames(net: Net) -> None:
    """The listener at a member's address must authenticate before the dialler sends anything beyond the hello."""
    heard: list[bytes] = []

    async def impostor(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        heard.append(await reader.read(4096))
        writer.write(b"\xff" * 64)
        with suppress(ConnectionError):
            heard.append(await reader.read(4096))
        writer.close()

    server = await asyncio.start_server(impostor, *net.addresses["n1"])
    two = await net.end("n2")
    await until(lambda: len(heard) >= 6)
    server.close()
    assert not two.up
    assert two.ups == 0
    hellos = heard[0::2]
    assert all(len(data) < 2 + MAX_HELLO_BYTES + 32 for data in hellos)
    assert not any(b"beat" in data for data in heard)


@pytest.mark.parametrize("turns", range(4))
async def test_connection_accepted_during_shutdown_is_closed(net: Net, turns: int) -> None:
    """The mesh is closed at each event loop step between accepting a connection and passing it to the protocol."""
    one = await net.end("n1")
    with socket.create_connection(one.mesh._listen) as late:
        late.setblocking(False)
        for _ in range(turns):
            await asyncio.sleep(0)
        await one.mesh.close()
        with contextlib.suppress(ConnectionResetError):
            assert await asyncio.wait_for(asyncio.get_running_loop().sock_recv(late, 1), 10) == b""
    gc.collect()  # A leaked transport emits a ResourceWarning when it is collected.
