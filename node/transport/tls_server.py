"""Serves TLS and plaintext on one port, so that a running cluster can switch to TLS.

The server peeks at the first bytes (MSG_PEEK), and then passes the connection to asyncio with or without TLS. A silent client
or an unfinished handshake holds a socket for at most twice `seconds`. At most `most` connections are pending; at that limit the
oldest is closed.

The server accepts connections in batches. uvloop's own server accepts one in each iteration of the event loop, which on a busy
node is at most a hundred a second.
"""

import asyncio
import logging
import socket
import ssl
from collections.abc import Callable
from functools import partial

from deskraft.name_resolution import listening_addresses

ACCEPTED_AT_ONCE = 64
WITHOUT_FILES_SECONDS = 1.0  # How long accepting pauses when the process has run out of file descriptors.

log = logging.getLogger("deskraft.tls")

_TLS = 0x16  # The first byte of a TLS handshake record.
# Upper bound for the third byte of a TLS record, its minor version. A plaintext peer hello has 0x96 there.
_LARGEST_VERSION = 0x0F


def _done(future: asyncio.Future[None]) -> None:
    if not future.done():  # The reader callback fires repeatedly until the socket is read.
        future.set_result(None)


class TlsServer:
    """A server that accepts TLS and plaintext connections on the same port.

    `context` returns the SSL context for each TLS connection; if it is None, every connection is plaintext. `in_clear` returns
    whether a plaintext connection is allowed. `on_refused` is called with the reason for a failed handshake.
    """

    def __init__(
        self,
        make_protocol: Callable[[], asyncio.BaseProtocol],
        *,
        context: Callable[[], ssl.SSLContext] | None,
        in_clear: Callable[[], bool],
        on_refused: Callable[[str], None],
        seconds: float,
        most: int,
    ) -> None:
        self._make_protocol = make_protocol
        self._context = context
        self._in_clear = in_clear
        self._on_refused = on_refused
        self._seconds = seconds
        self._most = most
        self._loop = asyncio.get_running_loop()
        self._listening: list[socket.socket] = []
        self._beginning: dict[asyncio.Task[None], None] = {}
        self._ours: set[socket.socket] = set()  # Accepted sockets that have not been passed to asyncio yet.

    async def start(self, host: str, port: int, backlog: int) -> None:
        """Start listening on the `listening_addresses` of `host`. Raises OSError if the port is in use."""
        address_infos = listening_addresses(
            await self._loop.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
        )
        try:
            for family, address in dict.fromkeys((info[0], info[4]) for info in address_infos):
                listening = socket.create_server(address, family=family, backlog=backlog)
                listening.setblocking(False)
                self._listening.append(listening)
        except OSError:
            self.close()
            raise
        for listening in self._listening:
            self._loop.add_reader(listening, self._accept, listening)

    def _accept(self, listening: socket.socket) -> None:
        for _ in range(ACCEPTED_AT_ONCE):
            try:
                connection, _ = listening.accept()
            except BlockingIOError, InterruptedError, ConnectionAbortedError:
                return
            except OSError:
                # Out of descriptors or memory. Pause accepting, or this callback would fire again immediately.
                self._loop.remove_reader(listening)
                self._loop.call_later(WITHOUT_FILES_SECONDS, self._accept_again, listening)
                return
            connection.setblocking(False)
            self._ours.add(connection)
            if len(self._beginning) >= self._most:
                oldest = next(iter(self._beginning))
                del self._beginning[oldest]
                oldest.cancel()
            task = self._loop.create_task(self._begin(connection))
            self._beginning[task] = None
            task.add_done_callback(partial(self._begun, connection))

    def _begun(self, connection: socket.socket, task: asyncio.Task[None]) -> None:
        """Close the socket if the finished task did not pass it to asyncio. The task may have been cancelled before it started."""
        self._beginning.pop(task, None)
        if connection in self._ours:
            self._ours.remove(connection)
            connection.close()

    def _accept_again(self, listening: socket.socket) -> None:
        if listening in self._listening:
            self._loop.add_reader(listening, self._accept, listening)

    async def _begin(self, connection: socket.socket) -> None:
        task = asyncio.current_task()
        assert task is not None
        try:
            context = None
            if self._context is not None and await self._begins_tls(connection):
                context = self._context()
            if context is None and not self._in_clear():
                self._on_refused("it does not support TLS")
                return
            self._ours.remove(connection)
            if context is not None:
                await self._loop.connect_accepted_socket(
                    self._make_protocol, connection, ssl=context, ssl_handshake_timeout=self._seconds
                )
            else:
                # Stop tracking the task, so that `close` cannot cancel it: uvloop would close the transport without notifying
                # the protocol.
                self._beginning.pop(task, None)
                await self._loop.connect_accepted_socket(self._make_protocol, connection)
        except ssl.SSLCertVerificationError as error:
            self._on_refused(error.verify_message)
        except ssl.SSLError as error:
            self._on_refused(str(error.reason))
        except OSError:  # The client disconnected or timed out (TimeoutError is an OSError).
            pass
        except Exception:  # A bug that a client triggers must close only its connection, not stop the node.
            log.exception("a connection could not be started")

    async def _begins_tls(self, connection: socket.socket) -> bool:
        """Peek at the first bytes and return whether they start a TLS handshake. Raises OSError on timeout or disconnect."""
        readable = self._loop.create_future()
        self._loop.add_reader(connection, _done, readable)
        try:
            async with asyncio.timeout(self._seconds):
                await readable
        finally:
            self._loop.remove_reader(connection)
        first = connection.recv(3, socket.MSG_PEEK)
        if not first:
            raise ConnectionAbortedError
        return first[0] == _TLS and (len(first) < 3 or first[2] <= _LARGEST_VERSION)

    def close(self) -> None:
        """Stop listening and abort pending handshakes. Established connections stay open."""
        for listening in self._listening:
            self._loop.remove_reader(listening)
            listening.close()
        self._listening.clear()
        for task in list(self._beginning):
            task.cancel()

    async def wait_closed(self) -> None:
        """Wait until all pending handshakes have ended."""
        await asyncio.gather(*self._beginning, return_exceptions=True)
