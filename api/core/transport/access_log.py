"""The access log: one line per request, or only for refused and failed ones (`access_log` in cluster.yml).

A line has the route, never the path or query, which can hold calendar secrets and search terms. Tokens,
bodies and logins are omitted; users appear by id.

Lines are buffered in memory. A thread passes them to `logging` (logger `deskraft.access`) several times a
second, so formatting them delays no response. Lines beyond MAX_WAITING are counted and dropped.
"""

import asyncio
import logging
import os
from concurrent.futures import ThreadPoolExecutor
from time import time
from typing import NamedTuple, cast

from aiohttp import web
from aiohttp.abc import AbstractAccessLogger

from deskraft.api.core.transport.client_address import client_of
from deskraft.api.core.transport.responses import INDEX_HEADER, REQUEST_HEADER
from deskraft.node.config.web import WebConfig
from deskraft.node.runtime.logs import request_id_of

MAX_WAITING = 5_000
TURN_SECONDS = 0.2
MAX_METHOD_CHARACTERS = 16
REFUSED = (401, 403, 429)

log = logging.getLogger("deskraft.access")


class RequestInfo(NamedTuple):
    """The request id and route that the dispatcher records for the access log. `id` is also sent in the response."""

    id: str
    route: str


# Placeholder for malformed HTTP requests, which have no headers and never reach a dispatcher.
_BROKEN = RequestInfo("-", "-")
REQUEST_INFO = web.RequestKey("info", RequestInfo)
PERSON = web.RequestKey("person", str)  # The id of the authenticated user.
_ID = web.RequestKey("id", str)


def id_of(request: web.BaseRequest) -> str:
    """Return the request's id, derived from its idempotency key or random. It is created lazily, for a log line or a trace span."""
    if _ID not in request:
        request[_ID] = request_id_of(request.headers.get("Idempotency-Key") or os.urandom(16).hex())
    return request[_ID]


class AccessLog:
    """The access log of one node."""

    def __init__(self, config: WebConfig) -> None:
        self.config = config
        # Buffered lines: the request's end time in epoch seconds, and the text.
        self._lines: list[tuple[float, str]] = []
        self._left_out = 0
        self._turn: asyncio.TimerHandle | None = None
        self._writing: asyncio.Future[None] | None = None
        self._thread = ThreadPoolExecutor(1, "access log")

    @property
    def enabled(self) -> bool:
        """Return whether the access log is enabled."""
        return self.config.access_log != "off"

    def should_log(self, route: str, status: int) -> bool:
        """Return whether a response with this route and status is logged. A 503 from the readiness probe does not count as an error."""
        kind = self.config.access_log
        if kind == "errors":
            return status in REFUSED or (status >= 500 and route != "/readyz")
        return kind == "all"

    def note(self, request: web.BaseRequest, response: web.StreamResponse, seconds: float) -> None:
        """Buffer the line of a finished request, if the dispatcher marked it for logging."""
        if REQUEST_HEADER not in response.headers and self.config.access_log != "all":
            # Fast path for unlogged requests: looking up a missing request key would raise an exception internally.
            return
        info = request.get(REQUEST_INFO, _BROKEN)
        if info is _BROKEN and self.config.access_log != "all":
            return
        if len(self._lines) >= MAX_WAITING:
            self._left_out += 1
            return
        address = request.remote if info is _BROKEN else client_of(request, self.config).address
        line = (
            f"event=request id={info.id} method={request.method[:MAX_METHOD_CHARACTERS]} route={info.route} status={response.status} "
            f"ms={seconds * 1000:.0f} bytes={response.body_length} address={address or '-'} "
            f"person={request.get(PERSON, '-')} index={response.headers.get(INDEX_HEADER, 0)}"
        )
        self._lines.append((time(), line))
        if self._turn is None:
            self._turn = asyncio.get_running_loop().call_later(TURN_SECONDS, self._take_turn)

    def _take_turn(self) -> None:
        loop = asyncio.get_running_loop()
        # The previous batch is still being written, so try again later.
        if self._writing is not None and not self._writing.done():
            self._turn = loop.call_later(TURN_SECONDS, self._take_turn)
            return
        self._turn = None
        self._writing = loop.run_in_executor(self._thread, _write, *self._taken())

    def _taken(self) -> tuple[list[tuple[float, str]], int]:
        batch = self._lines, self._left_out
        self._lines, self._left_out = [], 0
        return batch

    def close(self) -> None:
        """Flush the remaining lines without waiting."""
        if self._turn is not None:
            self._turn.cancel()
            self._turn = None
            self._thread.submit(_write, *self._taken())
        self._thread.shutdown(wait=False)


def _write(lines: list[tuple[float, str]], left_out: int) -> None:
    for at, line in lines:
        record = log.makeRecord(log.name, logging.INFO, "", 0, line, (), None)
        record.created, record.msecs = at, at % 1 * 1000
        if log.isEnabledFor(logging.INFO):
            log.handle(record)
    if left_out:
        log.warning("event=requests-left-out count=%d", left_out)


class AccessLogger(AbstractAccessLogger):
    """The hook that aiohttp calls after each response. `logger` is the node's `AccessLog`."""

    def log(self, request: web.BaseRequest, response: web.StreamResponse, time: float) -> None:
        """Pass the finished request to the node's `AccessLog`. `time` is its duration in seconds."""
        cast("AccessLog", self.logger).note(request, response, time)

    @property
    def enabled(self) -> bool:
        """Return whether the access log is enabled."""
        return cast("AccessLog", self.logger).enabled
