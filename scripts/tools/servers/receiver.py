"""A webhook receiver with scripted responses. It records the requests."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from ssl import SSLContext

from aiohttp import web
from standardwebhooks.webhooks import Webhook

Behaviour = Callable[[web.Request], Awaitable[web.StreamResponse]]


@dataclass
class Received:
    """A recorded webhook request."""

    path: str
    headers: dict[str, str]
    body: bytes

    @property
    def id(self) -> str:
        return self.headers["webhook-id"]

    def verify(self, secret: str) -> dict[str, object]:
        """Verify the signature with the Standard Webhooks reference library, and return the parsed payload."""
        content = Webhook(secret).verify(self.body, self.headers)
        assert isinstance(content, dict)
        return content


@dataclass
class Receiver:
    """A webhook endpoint that records each request, then responds with the handler `behave` (default: 204)."""

    host: str = "127.0.0.1"
    port: int = 0
    scheme: str = "http"
    received: list[Received] = field(default_factory=list)
    behave: Behaviour | None = None
    changed: asyncio.Event = field(default_factory=asyncio.Event)

    @property
    def url(self) -> str:
        return f"{self.scheme}://{self.host}:{self.port}/hook"

    async def handle(self, request: web.Request) -> web.StreamResponse:
        headers = {name.lower(): value for name, value in request.headers.items()}
        self.received.append(Received(request.path, headers, await request.read()))
        self.changed.set()
        return web.Response(status=204) if self.behave is None else await self.behave(request)

    async def until(self, condition: Callable[[], bool], seconds: float = 20.0) -> None:
        """Wait until the condition holds, rechecking it after each received request."""
        async with asyncio.timeout(seconds):
            while not condition():
                self.changed.clear()
                await self.changed.wait()


def responding(status: int, **headers: str) -> Behaviour:
    """Return a handler that always responds with this status and these headers."""

    async def behave(_: web.Request) -> web.StreamResponse:
        return web.Response(
            status=status, headers={name.replace("_", "-"): text for name, text in headers.items()}
        )

    return behave


async def hang(_: web.Request) -> web.StreamResponse:
    """Handle a request by never responding, so that the sender times out."""
    await asyncio.sleep(3600)
    raise AssertionError("nobody waits for an hour")


@asynccontextmanager
async def receiving(tls: SSLContext | None = None, port: int = 0) -> AsyncIterator[Receiver]:
    """Run a webhook receiver on loopback for the duration of the block."""
    receiver = Receiver(scheme="http" if tls is None else "https")
    app = web.Application()
    app.router.add_route("*", "/{path:.*}", receiver.handle)
    runner = web.AppRunner(app, access_log=None, shutdown_timeout=0.1, handler_cancellation=True)
    await runner.setup()
    try:
        site = web.TCPSite(runner, receiver.host, port, ssl_context=tls)
        await site.start()
        receiver.port = runner.addresses[0][1]
        yield receiver
    finally:
        await runner.cleanup()
