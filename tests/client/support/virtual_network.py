"""An event loop with a virtual clock, and stand-in nodes that respond between its passes. The machine's speed changes no time."""

import selectors
import socket
from contextlib import suppress
from dataclasses import dataclass

IDLE_PASS_SECONDS = 0.0001
DELIVERY_SECONDS = 0.001  # The real time that loopback gets to deliver a packet.


@dataclass
class StandIn:
    """A node that answers every request after `round_trip_seconds`, and a call after `work_seconds` more."""

    listener: socket.socket
    url: str
    round_trip_seconds: float = 0.0
    handshake_seconds: float = 0.0  # Added to the first request of a connection.
    work_seconds: float = 0.0
    is_hung: bool = False
    probes: int = 0
    calls: int = 0
    status: int = 200
    body: bytes = b"{}"

    def response(self) -> bytes:
        return b"HTTP/1.1 %d \r\nContent-Length: %d\r\n\r\n%b" % (self.status, len(self.body), self.body)


class VirtualNetwork(selectors.DefaultSelector):
    """The selector of the loop. Other work takes `busy_seconds` of every pass, and `now` must replace `time.monotonic`."""

    def __init__(self, count: int) -> None:
        super().__init__()
        self.now = 1_000.0
        self.busy_seconds = 0.0
        self.nodes: list[StandIn] = []
        self._sockets = selectors.DefaultSelector()
        self._used: set[socket.socket] = set()
        self._respond_at: dict[socket.socket, float] = {}
        for _ in range(count):
            listener = socket.create_server(("127.0.0.1", 0))
            node = StandIn(listener, f"http://127.0.0.1:{listener.getsockname()[1]}")
            self.nodes.append(node)
            self._sockets.register(listener, selectors.EVENT_READ, node)

    def kill(self, node: StandIn) -> None:
        """Close the node's connections, and refuse new ones."""
        for key in list(self._sockets.get_map().values()):
            if key.data is node:
                self._close(key.fileobj)

    def close(self) -> None:
        for node in self.nodes:
            self.kill(node)
        self._sockets.close()
        super().close()

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        while ready := self._sockets.select(DELIVERY_SECONDS):
            for key, _ in ready:
                self._receive(key.fileobj, key.data)
        self.now += self.busy_seconds or IDLE_PASS_SECONDS
        for connection, due_at in list(self._respond_at.items()):
            if due_at <= self.now:
                del self._respond_at[connection]
                connection.send(self._sockets.get_key(connection).data.response())
        events = super().select(0)
        if not events and not self.busy_seconds:
            self.now = min([self.now + (timeout or 0), *self._respond_at.values()])
        return events

    def _receive(self, connection: socket.socket, node: StandIn) -> None:
        if connection is node.listener:
            self._sockets.register(connection.accept()[0], selectors.EVENT_READ, node)
            return
        request = b""
        with suppress(ConnectionResetError):
            request = connection.recv(65_536)
        if not request:
            self._close(connection)
            return
        seconds = node.round_trip_seconds
        if connection not in self._used:
            self._used.add(connection)
            seconds += node.handshake_seconds
        if request.startswith(b"GET /livez"):
            node.probes += 1
        else:
            node.calls += 1
            seconds += node.work_seconds
        if not node.is_hung:
            self._respond_at[connection] = self.now + seconds

    def _close(self, connection: socket.socket) -> None:
        self._respond_at.pop(connection, None)
        self._sockets.unregister(connection)
        connection.close()
