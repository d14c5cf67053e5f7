"""The only module that uses private or undocumented parts of aiohttp.

- `RequestHandler.handle_error` builds the response to malformed HTTP. There is no public hook for this.
- `RequestHandler._messages` is a connection's queue of pipelined requests.

Both are checked when the server starts. If an aiohttp release has changed either, the node logs a warning and serves without that feature.
"""

import asyncio
import inspect
import logging
from collections import deque
from collections.abc import Callable
from functools import partial
from typing import Any

import aiohttp
from aiohttp import web

from deskraft.node.runtime.garbage_collector import drop_frames

ErrorResponder = Callable[[int, BaseException | None], web.StreamResponse]
"""A callback that builds an error response from aiohttp's status code and exception."""

_QUEUE_ATTRIBUTE = "_messages"

log = logging.getLogger("deskraft.api")


class _ProblemHandler(web.RequestHandler):
    """aiohttp's connection protocol, with problem documents as error responses."""

    respond: ErrorResponder

    def handle_error(
        self,
        request: web.BaseRequest,
        status: int = 500,
        exc: BaseException | None = None,
        message: str | None = None,
    ) -> web.StreamResponse:
        """Return the response to an unparsable request, or to a handler exception, which the dispatcher normally catches."""
        response = self.respond(status, exc)
        if getattr(request.writer, "output_size", 0):
            raise ConnectionError("part of a response has already been sent")
        return response


def handler_factory(
    server: web.Server, options: dict[str, Any], respond: ErrorResponder
) -> Callable[[], web.RequestHandler]:
    """Return a factory of aiohttp connection protocols for `server`, which was created with `options`.

    Log a warning for each aiohttp internal that has changed.
    """
    loop = asyncio.get_running_loop()
    create_default = partial(web.Server.__call__, server)

    def create() -> web.RequestHandler:
        handler = _ProblemHandler(server, loop=loop, **options)
        handler.respond = respond
        return handler

    if _queue(create_default()) is None:
        _warn(_QUEUE_ATTRIBUTE, "clients that pipeline requests can stall or leak memory")
    try:
        create()
        expected, actual = (
            list(inspect.signature(cls.handle_error).parameters)
            for cls in (_ProblemHandler, web.RequestHandler)
        )
        if actual == expected:
            return create
    except AttributeError, TypeError:
        pass
    _warn("handle_error", "malformed HTTP gets aiohttp's plain-text response")
    return create_default


def advance_pipeline(request: web.BaseRequest) -> bool:
    """Resume parsing the connection's pipelined requests, and return whether more requests may be queued behind this one.

    After a body that arrived later than its headers, aiohttp 3.14.5 pauses its parser one request early and never resumes it.
    """
    queue = _queue(request.protocol)
    if queue is None:
        return True
    if not queue and request.content.is_eof():
        request.protocol.data_received(b"")
    return bool(queue)


def discard_pipeline(handler: web.RequestHandler) -> None:
    """Discard a lost connection's queued requests. They reference the handler, and that cycle might never be collected."""
    queue = _queue(handler)
    while queue:
        match queue.pop():
            case (message, aiohttp.StreamReader() as body):
                drop_frames(getattr(message, "exc", None) or body.exception())


def _queue(handler: web.RequestHandler) -> deque[object] | None:
    queue = getattr(handler, _QUEUE_ATTRIBUTE, None)
    return queue if isinstance(queue, deque) else None


def _warn(name: str, consequence: str) -> None:
    log.warning(
        "event=aiohttp-changed version=%s name=%s: %s. Upgrade Deskraft, or install the aiohttp version that it pins.",
        aiohttp.__version__,
        name,
        consequence,
    )
