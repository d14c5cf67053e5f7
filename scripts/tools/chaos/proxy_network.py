"""A network of TCP proxies between real processes, in which each link (a "wire") can be blocked, slowed or reset.

The packet-level alternative is in `scripts.tools.chaos.namespace_network`. Faults use only the `Network` and `Wire` interfaces.

There is one wire for each direction of each pair of members, and one in front of each member's API. Each member gets its own
cluster.yml, in which the other members' `raft` addresses point to wires. Faults follow TCP semantics: **held** bytes arrive
late, or never if the connection breaks meanwhile. Bytes are never reordered within a connection, so duplicated or reordered
messages arise only from reconnects.
"""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass
from typing import Any, Protocol

import yaml

from scripts.tools.cluster.cluster import ProcessCluster
from scripts.tools.ports import free_ports
from scripts.tools.servers.names import Names, name_of

CHUNK_BYTES = 1 << 14
CHUNKS_IN_FLIGHT = 64  # A proxy reads this far ahead, so that the delays of successive chunks overlap.
LATE_SECONDS = 0.05  # A throttled proxy makes up for at most this much of its own scheduling delay.
API = "api"  # The sender name of a wire that carries client traffic to a member's API.

_Chunks = asyncio.Queue[tuple[float, bytes | OSError]]  # What a proxy has read, and when to deliver it.


@dataclass
class Impairment:
    """The current impairments of a wire: delay, bandwidth limit and packet loss."""

    delay_seconds: float = 0.0  # Supported only by the proxy network.
    bytes_per_second: float = 0.0  # 0 means unlimited.
    loss: float = 0.0  # Fraction of packets dropped, below 1. Supported only by the namespace network.


class Wire(Protocol):
    """A network link from `sender` to `receiver` that faults can block, impair or reset."""

    sender: str
    receiver: str
    address: str  # The address that the sender uses to reach the receiver.
    impairment: Impairment

    def hold(self) -> None:
        """Block all traffic while keeping connections open. Holds are counted, so faults may overlap."""

    def let_go(self) -> None:
        """Release one hold. After the last one, the blocked data is delivered."""

    def break_connections(self) -> None:
        """Reset every connection on the wire, losing the data in flight."""


class Pace:
    """Paces a throttled wire against an absolute schedule, so that oversleeping on a busy machine does not accumulate."""

    def __init__(self) -> None:
        self._free_at = 0.0

    def pause_seconds(self, size_bytes: int, bytes_per_second: float, now: float) -> float:
        """Return how long to wait before delivering `size_bytes` at the given rate."""
        self._free_at = max(self._free_at, now - LATE_SECONDS) + size_bytes / bytes_per_second
        return max(0.0, self._free_at - now)


class ProxiedWire:
    """A `Wire` implemented as a TCP proxy. Faults affect both directions of its connections equally."""

    def __init__(self, sender: str, receiver: str, port: int, target: str) -> None:
        self.sender = sender
        self.receiver = receiver
        self.address = f"127.0.0.1:{port}"
        self.impairment = Impairment()
        # If set, the bytes of both directions are appended to this buffer.
        self.capture: bytearray | None = None
        self._port = port
        self._host, _, number = target.rpartition(":")
        self._target_port = int(number)
        self._whole = asyncio.Event()
        self._whole.set()
        self._holds = 0
        self._tasks: set[asyncio.Task[None]] = set()
        self._writers: set[asyncio.StreamWriter] = set()
        self._forgotten: set[asyncio.StreamWriter] = set()
        self._server: asyncio.Server | None = None

    async def open(self) -> None:
        """Start listening for connections."""
        self._server = await asyncio.start_server(self._accept, "127.0.0.1", self._port)

    async def close(self) -> None:
        """Stop listening and reset all connections."""
        if self._server is not None:
            self._server.close()
        self.break_connections()
        for task in list(self._tasks):
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def hold(self) -> None:
        """Stop forwarding bytes until the matching `let_go`."""
        self._holds += 1
        self._whole.clear()

    def let_go(self) -> None:
        """Release one hold. After the last one, forwarding resumes."""
        self._holds -= 1
        if not self._holds:
            self._whole.set()

    def break_connections(self) -> None:
        """Reset both ends of every proxied connection."""
        for writer in list(self._writers):
            writer.transport.abort()

    def forget_connections(self) -> None:
        """Drop all later bytes of the open connections, and their closing, as a firewall does. New connections work."""
        self._forgotten = set(self._writers)

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._writers.add(writer)
        await self._whole.wait()
        try:
            far_reader, far_writer = await asyncio.open_connection(self._host, self._target_port)
        except OSError:
            writer.transport.abort()
            self._writers.discard(writer)
            return
        self._writers.add(far_writer)
        for source, sink in ((reader, far_writer), (far_reader, writer)):
            task = asyncio.create_task(self._carry(source, sink))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

    async def _read_ahead(self, source: asyncio.StreamReader, chunks: _Chunks) -> None:
        clock = asyncio.get_running_loop().time
        data: bytes | OSError = b""
        try:
            while data := await source.read(CHUNK_BYTES):
                await chunks.put((clock() + self.impairment.delay_seconds, data))
        except OSError as error:
            data = error
        await chunks.put((clock() + self.impairment.delay_seconds, data))

    async def _carry(self, source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        clock, pace = asyncio.get_running_loop().time, Pace()
        chunks: _Chunks = asyncio.Queue(CHUNKS_IN_FLIGHT)
        reading = asyncio.create_task(self._read_ahead(source, chunks))
        try:
            while data := await _next_due(chunks):
                if sink in self._forgotten:
                    continue
                impairment = self.impairment
                if impairment.bytes_per_second:
                    await asyncio.sleep(pace.pause_seconds(len(data), impairment.bytes_per_second, clock()))
                await self._whole.wait()
                if self.capture is not None:
                    self.capture += data
                sink.write(data)
                await sink.drain()
        except OSError:
            if sink not in self._forgotten:
                sink.transport.abort()  # Propagate the reset to the other side.
        finally:
            reading.cancel()
            if sink not in self._forgotten:
                sink.close()
                self._writers.discard(sink)


async def _next_due(chunks: _Chunks) -> bytes:
    """Return the next chunk once its delay has passed, or b"" at the end. Raise OSError if the connection was reset."""
    due, data = await chunks.get()
    if (seconds := due - asyncio.get_running_loop().time()) > 0:
        await asyncio.sleep(seconds)
    if isinstance(data, OSError):
        raise data
    return data


class Network:
    """All wires of a cluster. Created by `on_wires` or by `scripts.tools.chaos.namespace_network`."""

    def __init__(self, wires: Iterable[Wire]) -> None:
        self.wires = list(wires)

    def between(self, one: str, other: str) -> list[Wire]:
        """Return the wires between two members, in both directions."""
        return [wire for wire in self.wires if {wire.sender, wire.receiver} == {one, other}]

    def among(self, wanted: Callable[[str, str], bool]) -> list[Wire]:
        """Return the member-to-member wires for which `wanted(sender, receiver)` is true."""
        return [wire for wire in self.wires if wire.sender != API and wanted(wire.sender, wire.receiver)]

    def before_api(self, member: str) -> list[Wire]:
        """Return the wires that carry client traffic to the member's API."""
        return [wire for wire in self.wires if wire.sender == API and wire.receiver == member]

    def api_url(self, member: str) -> str:
        """Return the URL through which clients reach the member's API over its wire."""
        (wire,) = self.before_api(member)
        return f"http://{wire.address}"

    @contextmanager
    def held(self, wires: list[Wire]) -> Iterator[None]:
        """Block all traffic on `wires` during the `with` block."""
        for wire in wires:
            wire.hold()
        try:
            yield
        finally:
            for wire in wires:
                wire.let_go()

    @contextmanager
    def under(self, impairment: Impairment, wires: list[Wire]) -> Iterator[None]:
        """Apply the impairments in `impairment` to `wires` during the `with` block, then clear them."""
        for wire in wires:
            wire.impairment = impairment
        try:
            yield
        finally:
            for wire in wires:
                wire.impairment = Impairment()


def rewire(document: dict[str, Any], wires: list[ProxiedWire], member: str) -> dict[str, Any]:
    """Return the member's copy of cluster.yml, with its peers' Raft addresses replaced by its outgoing wires."""
    addresses = {name: dict(address) for name, address in document["nodes"].items()}
    for wire in wires:
        if wire.sender == member:
            addresses[wire.receiver]["raft"] = wire.address
    return document | {"nodes": addresses}


@asynccontextmanager
async def on_wires(cluster: ProcessCluster, names: Names | None = None) -> AsyncIterator[Network]:
    """Restart a running cluster's members so that peer and client traffic passes through proxies, and yield the network.

    With `names`, the members reach each other's proxies by host names.
    """
    document: dict[str, Any] = yaml.safe_load((cluster.folder / "cluster.yml").read_text(encoding="utf-8"))
    nodes = list(cluster)
    pairs = [(one.id, other.id, other.raft) for one in nodes for other in nodes if one is not other]
    pairs += [(API, node.id, node.api) for node in nodes]
    wires = [
        ProxiedWire(sender, receiver, port, target)
        for (sender, receiver, target), port in zip(pairs, free_ports(len(pairs)), strict=True)
    ]
    if names is not None:
        for wire in wires:
            if wire.sender != API:
                names.add(name_of(wire.receiver))
                wire.address = wire.address.replace("127.0.0.1", name_of(wire.receiver))
    async with contextlib.AsyncExitStack() as stack:
        for wire in wires:
            await wire.open()
            stack.push_async_callback(wire.close)
        for node in nodes:
            assert await node.terminate() == 0
        for node in nodes:
            path = cluster.folder / f"{node.id}.yml"
            seen = rewire(document, wires, node.id)
            path.write_text(yaml.safe_dump(seen, allow_unicode=True), encoding="utf-8")
            node.options = ("--config", str(path), "--data-dir", str(node.data_dir))
            node.start()
        await cluster.wait_until_ready()
        yield Network(wires)
