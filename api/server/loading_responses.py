"""A temporary HTTP listener that reports liveness, unreadiness and progress while the node loads its data.

This listener closes before the main listener binds the same port. A bind error is left for the main listener to report.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import cast

from aiohttp import web

from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.dispatcher import ALLOWED_HEADERS
from deskraft.api.core.transport.aiohttp_server import ApiRunner, TlsSite
from deskraft.api.core.transport.responses import empty_response, json_response, problem_response
from deskraft.node.replica import Replica
from deskraft.node.storage.loading import Progress
from deskraft.node.transport.certificates import Certificate
from deskraft.wire.cluster import READING_DATA, LiveView

# Connections accepted while the node loads its data. Each is closed after its response.
MAX_CONNECTIONS = 100
_PREFLIGHT = (
    ("Access-Control-Allow-Methods", "GET, POST, PUT, PATCH, DELETE"),
    ("Access-Control-Allow-Headers", ALLOWED_HEADERS),
)


class _NothingApplied:
    """A stub replica with the only attribute that `ApiRunner` reads."""

    applied_index = 0


@asynccontextmanager
async def serve_while_loading(
    host: str, port: int, progress: Progress, certificate: Certificate | None = None
) -> AsyncIterator[None]:
    """Serve loading responses for the duration of the `async with` block, also over TLS if there is a certificate."""

    async def respond(request: web.Request) -> web.Response:
        if request.method == "OPTIONS":
            response = empty_response(0, extra=_PREFLIGHT)
        elif request.path == "/livez" and request.method == "GET":
            response = json_response(LiveView("alive"), 0)
        else:
            reason = f"{READING_DATA}: {progress.percent} %"
            response = problem_response(ApiError("unavailable", reason), 0)
        if "Origin" in request.headers:
            # Allow any origin, so that other members' pages can read the error and fail over. The response has no private data.
            response.headers["Access-Control-Allow-Origin"] = request.headers["Origin"]
            response.headers["Access-Control-Allow-Credentials"] = "true"
        response.force_close()
        return response

    app = web.Application()
    app.router.add_route("*", "/{tail:.*}", respond)
    runner = ApiRunner(
        app,
        cast("Replica", _NothingApplied()),
        max_connections=MAX_CONNECTIONS,
        handle_signals=False,
        access_log=None,
        shutdown_timeout=0.1,
    )
    await runner.setup()
    try:
        with suppress(OSError):  # Ignore a bind error here: the main listener reports it later.
            if certificate is None:
                await web.TCPSite(runner, host, port).start()
            else:
                await TlsSite(runner, host, port, lambda: certificate).start()
        yield
    finally:
        await runner.cleanup()
