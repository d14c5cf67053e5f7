"""Connection limits, backpressure, and responses to malformed HTTP.

Connections and the journal share file descriptors, so unlimited connections could stop the node. One over the
limit gets a short 503 and is closed. One address may hold half of the connections (or what `limits` sets),
unless it is local or a trusted proxy.

A client that does not read costs memory. Its next request waits while the write buffer is full
(`Dispatcher.handle`). It is disconnected after UNREAD_SECONDS without progress. When all buffers together
exceed MAX_UNSENT_BYTES, the largest are dropped first. The kernel queues at most MAX_QUEUED_BYTES per
connection; by default it would take up to 4 MiB from memory that peer links also need.

On malformed HTTP, aiohttp replies with plain text and its version, and logs a traceback. Here the reply is a
problem document, logged at debug level. aiohttp has no hook for this, so its server's class is replaced by a
subclass that needs no constructor.
"""

from __future__ import annotations

import asyncio
import logging
import socket
from collections import Counter
from collections.abc import Awaitable, Callable
from typing import Any, cast

from aiohttp import web
from aiohttp.typedefs import Handler

from deskraft.api.core.client_address import is_loopback
from deskraft.api.core.problems import MEDIA_TYPE, Refusal
from deskraft.api.core.request_loop import RequestLoop
from deskraft.api.core.responses import INDEX_HEADER, problem_answer
from deskraft.node.replica import Replica
from deskraft.node.runtime.garbage_collector import drop_frames
from deskraft.node.runtime.timers import until_next
from deskraft.node.runtime.uncaught_exceptions import raise_from_task
from deskraft.node.transport.certificates import Certificate
from deskraft.node.transport.tls_server import TlsServer

MAX_CONNECTIONS = 12_000  # of which api/delivery/events/hub.py may take 10,000
UNREAD_SECONDS = 10.0  # beyond it: a connection that reads none of its responses is closed
MAX_UNSENT_BYTES = 64 << 20
MAX_QUEUED_BYTES = 128 << 10
TCP_NOTSENT_LOWAT = 25  # of linux/tcp.h; `socket` lacks it where Python was built for an old glibc
SWEEP_SECONDS = 1.0
TLS_SECONDS = 10.0  # for the first byte of a connection, and for its handshake
MAX_BEGINNING = 1_000  # connections that have not come so far
MAX_CACHED_PATHS = 1_024  # beyond it: the cache of routes is emptied
MAX_CACHED_PATH_CHARACTERS = 200

log = logging.getLogger("deskraft.api")


class _Protocol(RequestLoop):
    """One connection."""

    __slots__ = ("_address", "_replica", "_server", "_taken_at", "_unsent_bytes")

    def __init__(self, server: _Server, replica: Replica, **options: Any) -> None:
        super().__init__(server, **options)
        self._replica = replica
        self._server = server
        self._address = ""
        self._taken_at = 0.0  # when the client last took something of what waits for it
        self._unsent_bytes = 0

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Begin to serve, unless there are too many connections already."""
        server = self._server
        address = _peer_of(transport)
        if len(server._connections) < server.max_connections and server.admits(address):
            self._address = address
            server.by_address[address] += 1
            connection = transport.get_extra_info("socket")
            connection.setsockopt(socket.IPPROTO_TCP, TCP_NOTSENT_LOWAT, MAX_QUEUED_BYTES)
            super().connection_made(transport)
            return
        out = cast("asyncio.Transport", transport)  # uvloop's transports do not subclass it
        out.write(_too_many(self._replica.applied_index))
        out.close()

    def connection_lost(self, exc: BaseException | None) -> None:
        """The connection has ended."""
        if self._address:
            self._server.by_address[self._address] -= 1
            if not self._server.by_address[self._address]:
                del self._server.by_address[self._address]
            self._address = ""
        # With `exc`, a waiting writer's future would raise, and form a cycle with its traceback that holds the whole response and may never
        # be freed (`node.runtime.garbage_collector`). Without it the writer wakes, and its next write fails.
        super().connection_lost(None)
        # aiohttp's loop, once woken, still takes the first request.
        self._drop_requests(keep=0 if self._waiter is None else 1)

    def log_exception(self, *args: Any, **options: Any) -> None:
        """aiohttp reads the rest of a body after the response; a malformed one is no error of the node."""
        if isinstance(error := options.get("exc_info"), web.RequestPayloadError):
            log.debug("event=bad-request: %r", str(error))
            drop_frames(error)
        else:
            super().log_exception(*args, **options)

    def close(self) -> None:
        """Accept no further request. Close an unused connection at once: aiohttp would keep it, drop its request, and delay shutdown."""
        super().close()
        if self._current_request is None and not self._messages and self.transport is not None:
            self.transport.close()

    def resume_writing(self) -> None:
        """The write buffer has drained below its low-water mark."""
        self._taken_at = self._loop.time()
        super().resume_writing()

    def unsent_bytes(self, now: float) -> int:
        """Bytes buffered for the client. Closes the connection when the client has read none for UNREAD_SECONDS."""
        if self.transport is None:
            return 0
        unsent_bytes = self.transport.get_write_buffer_size()
        if unsent_bytes < self._unsent_bytes or not self._unsent_bytes:
            self._taken_at = now
        self._unsent_bytes = unsent_bytes
        if unsent_bytes and now - self._taken_at >= UNREAD_SECONDS:
            self.cut()
            return 0
        return unsent_bytes

    def cut(self) -> None:
        """End the connection without sending what waits."""
        if self.transport is not None:
            self.transport.abort()

    def handle_error(
        self,
        request: web.BaseRequest,
        status: int = 500,
        exc: BaseException | None = None,
        message: str | None = None,
    ) -> web.StreamResponse:
        """The response to an unparsable request, or to a failed handler (which the dispatcher prevents)."""
        code = "bad-request" if status < 500 else "internal"
        log.log(logging.DEBUG if status < 500 else logging.ERROR, "event=bad-request", exc_info=exc)
        drop_frames(exc)
        if request.writer.output_size > 0:
            raise ConnectionError("part of an answer has been sent already")
        response = problem_answer(Refusal(code, headers={"Connection": "close"}), self._replica.applied_index)
        response.force_close()
        return response


class _Server(web.Server):
    """Makes the connections."""

    replica: Replica
    max_connections: int
    max_per_address: int
    by_address: Counter[str]
    trusted: Callable[[str], bool]

    def admits(self, address: str) -> bool:
        """Whether that address may open one more connection."""
        return self.by_address[address] < self.max_per_address or self.trusted(address)

    def sweep(self, now: float) -> None:
        """Disconnect clients that do not read. Called every SWEEP_SECONDS."""
        waiting = [
            (unsent_bytes, number, handler)
            for number, handler in enumerate(self.connections)
            if isinstance(handler, _Protocol) and (unsent_bytes := handler.unsent_bytes(now))
        ]
        excess_bytes = sum(unsent_bytes for unsent_bytes, _, _ in waiting) - MAX_UNSENT_BYTES
        for unsent_bytes, _, handler in sorted(waiting, reverse=True):
            if excess_bytes <= 0:
                return
            handler.cut()
            excess_bytes -= unsent_bytes

    def __call__(self) -> web.RequestHandler:
        """A protocol for a new connection."""
        return _Protocol(self, self.replica, loop=self._loop, **self._kwargs)


class _RouteCache:
    """Asks the application's router once per path. Requests for a path share its `match_info`, so handlers must not change it."""

    def __init__(self, app: web.Application) -> None:
        assert not app.middlewares, "a cached route would skip them"
        assert all(route.method == "*" for route in app.router.routes()), "routes are cached by path alone"
        self._app = app
        self._routes: dict[str, tuple[web.UrlMappingMatchInfo, Handler]] = {}

    def handle(self, request: web.Request) -> Awaitable[web.StreamResponse]:
        """The response of the path's handler."""
        route = self._routes.get(request.rel_url.raw_path)
        if route is None or "Expect" in request.headers:
            return self._resolve(request)
        request._match_info, handler = route
        return handler(request)

    async def _resolve(self, request: web.Request) -> web.StreamResponse:
        response = await self._app._handle(request)
        if len(path := request.rel_url.raw_path) <= MAX_CACHED_PATH_CHARACTERS:
            if len(self._routes) >= MAX_CACHED_PATHS:
                self._routes.clear()
            self._routes[path] = request.match_info, request.match_info.handler
        return response


class ApiRunner(web.AppRunner):
    """Runs an application as `web.AppRunner` does, with our answers to broken HTTP."""

    def __init__(
        self,
        app: web.Application,
        replica: Replica,
        *,
        max_connections: int = MAX_CONNECTIONS,
        max_per_address: int = 0,
        trusted: Callable[[str], bool] = is_loopback,
        **options: Any,
    ) -> None:
        super().__init__(app, **options)
        self._replica = replica
        self._max_connections = max_connections
        self._max_per_address = max_per_address or max_connections // 2
        self._trusted = trusted  # whether an address may hold any number of connections
        self._sweeper: asyncio.Task[None] | None = None

    async def _make_server(self) -> web.Server:
        server = await super()._make_server()
        server.__class__ = _Server
        assert isinstance(server, _Server)
        server.request_handler = _RouteCache(self.app).handle  # type: ignore[assignment]  # an application makes `web.Request`s
        server.replica = self._replica
        server.max_connections = self._max_connections
        server.max_per_address = self._max_per_address
        server.by_address = Counter()
        server.trusted = self._trusted
        self._sweeper = asyncio.create_task(_sweep(server))
        self._sweeper.add_done_callback(raise_from_task)
        return server

    async def cleanup(self) -> None:
        """End all connections."""
        if self._sweeper is not None:
            self._sweeper.cancel()
        await super().cleanup()


class TlsSite(web.BaseSite):
    """HTTPS and HTTP on one port. `certificate` is asked for each connection; whether a request may come in clear is judged by its dispatcher."""

    def __init__(
        self,
        runner: ApiRunner,
        host: str,
        port: int,
        certificate: Callable[[], Certificate],
        *,
        backlog: int = 128,
    ) -> None:
        super().__init__(runner, backlog=backlog)
        self._address = host, port
        self._certificate = certificate
        self._listener: TlsServer | None = None

    @property
    def name(self) -> str:
        """Its address."""
        return "https://{}:{}".format(*self._address)

    async def start(self) -> None:
        """Listen. Raises OSError when the port is taken."""
        await super().start()
        make_protocol = self._runner.server
        assert make_protocol is not None
        self._listener = TlsServer(
            make_protocol,
            context=lambda: self._certificate().server,
            in_clear=lambda: True,
            on_refused=lambda why: log.debug("event=no-tls: %s", why),
            seconds=TLS_SECONDS,
            most=MAX_BEGINNING,
        )
        await self._listener.start(*self._address, self._backlog)

    async def stop(self) -> None:
        """Listen no more."""
        if self._listener is not None:
            self._listener.close()
        await super().stop()


async def _sweep(server: _Server) -> None:
    while True:
        await asyncio.sleep(until_next(SWEEP_SECONDS))
        server.sweep(asyncio.get_running_loop().time())


def _peer_of(transport: asyncio.BaseTransport) -> str:
    peer = transport.get_extra_info("peername")
    return str(peer[0]) if isinstance(peer, tuple) else "unknown"


def _too_many(index: int) -> bytes:
    refusal = Refusal(
        "unavailable",
        "This node has too many connections. Ask another node.",
        headers={"Connection": "close"},
    )
    body = refusal.encode()
    headers = {
        "Content-Type": MEDIA_TYPE,
        "Content-Length": str(len(body)),
        INDEX_HEADER: str(index),
        **refusal.headers,
    }
    lines = [
        "HTTP/1.1 503 Service Unavailable",
        *(f"{name}: {value}" for name, value in headers.items()),
        "",
        "",
    ]
    return "\r\n".join(lines).encode() + body
