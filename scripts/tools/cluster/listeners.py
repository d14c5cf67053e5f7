"""A minimal event stream client, cheap enough to hold thousands of streams in one process for benchmarks and chaos runs."""

import asyncio
import re
import resource
import time
from collections.abc import Callable
from ssl import SSLContext
from typing import cast

OPEN_AT_ONCE = 100
_PLACE = re.compile(rb"^id: ([0-9]+)\.([0-9]+)\ndata: ", re.MULTILINE)


class Listener(asyncio.Protocol):
    """One event stream connection. It records each event's (log index, position) and the arrival time of the latest event."""

    def __init__(self, request: bytes) -> None:
        self._request = request
        self._rest = b""
        self.opened: asyncio.Future[bytes] = asyncio.get_running_loop().create_future()
        self.places: list[tuple[int, int]] = []
        self.last_at = 0.0

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Send the HTTP request that opens the stream."""
        # uvloop's transports do not subclass asyncio.Transport.
        self.transport = cast(asyncio.Transport, transport)
        self.transport.write(self._request)

    def data_received(self, data: bytes) -> None:
        """Record the complete events in the data, and buffer an incomplete event until the rest arrives."""
        if not self.opened.done():
            self.opened.set_result(data.split(b"\r\n", 1)[0])
        whole, _, self._rest = (self._rest + data).rpartition(b"\n\n")
        self.note(whole)

    def note(self, messages: bytes) -> None:
        """Record the ids and the arrival time of complete event messages."""
        found = [(int(index), int(position)) for index, position in _PLACE.findall(messages)]
        if found:
            self.places += found
            self.last_at = time.perf_counter()

    def connection_lost(self, _error: Exception | None) -> None:
        """Resolve `opened` if it is still pending, so that a caller waiting for the response does not hang."""
        if not self.opened.done():
            self.opened.set_result(b"lost")


async def open_streams(
    address: str,
    count: int,
    token_of: Callable[[int], str],
    query_of: Callable[[int], str] = lambda _: "",
    make: Callable[[bytes], Listener] = Listener,
    tls: SSLContext | None = None,
) -> list[Listener | bytes]:
    """Open `count` event streams to `address` (host:port), at most `OPEN_AT_ONCE` at a time.

    Return a listener for each stream that opened, and the status line or connection error for each that did not. `token_of` and
    `query_of` map a stream's number to its access token ("" for none) and its query string ("" or starting with `?`).
    """
    host, _, port = address.partition(":")
    loop = asyncio.get_running_loop()
    gate = asyncio.Semaphore(OPEN_AT_ONCE)

    async def one(number: int) -> Listener | bytes:
        token = token_of(number)
        head = f"GET /api/v1/events{query_of(number)} HTTP/1.1\r\nHost: {address}\r\nAccept: text/event-stream\r\n"
        request = head + (f"Authorization: Bearer {token}\r\n" if token else "") + "\r\n"
        async with gate:
            try:
                _, listener = await loop.create_connection(
                    lambda: make(request.encode()), host, int(port), ssl=tls
                )
            except OSError as error:
                return str(error).encode()
            line = await listener.opened
        if line.startswith(b"HTTP/1.1 200"):
            return listener
        listener.transport.abort()
        return line

    return list(await asyncio.gather(*(one(number) for number in range(count))))


def allow_descriptors(wanted: int) -> bool:
    """Raise this process's open file limit to at least `wanted`. Return False if the hard limit is lower."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft >= wanted:
        return True
    if hard < wanted:
        return False
    resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
    return True
