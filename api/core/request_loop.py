"""Serves the requests of one HTTP/1.1 connection in that connection's own task.

aiohttp makes a task for each request and sends a response through ten coroutines. Parsing, limits and shutdown stay aiohttp's. The first
request that is malformed, asks for an upgrade or ends the connection hands the connection to aiohttp's own loop.
Both loops send the same bytes (`tests/api/test_shortcuts.py`).
"""

from __future__ import annotations

import asyncio
from contextlib import suppress

from aiohttp import HttpVersion11, StreamReader, web
from aiohttp.http import RawRequestMessage, StreamWriter

from deskraft.api.core.responses import Response
from deskraft.node.archive.turns import CALLER
from deskraft.node.runtime.garbage_collector import drop_frames


class RequestLoop(web.RequestHandler):
    """See the module."""

    __slots__ = ()

    async def start(self) -> None:
        """Serve until the connection ends."""
        try:
            while not self._force_close:
                if self._messages:
                    await asyncio.sleep(0)  # pipelined requests must not keep other connections waiting
                else:
                    self._waiter = self._loop.create_future()
                    try:
                        await self._waiter
                    finally:
                        self._waiter = None
                if self._force_close:
                    break  # the connection was lost meanwhile
                CALLER.set("")  # the requests of a task share its context
                message, body = self._messages[0]
                if (
                    type(message) is not RawRequestMessage
                    or message.should_close
                    or message.upgrade
                    or message.version != HttpVersion11
                ):
                    await super().start()
                    return
                if not await self._serve(message, body):
                    break
                del message, body  # an idle connection holds no request
        except ConnectionError:
            pass  # the client has gone
        except asyncio.CancelledError:
            self.force_close()
            raise
        except Exception as error:  # noqa: BLE001 - logged; it ends this connection only
            self.log_exception("Unhandled exception", exc_info=error)
        finally:
            self._drop_requests()
        self._task_handler = None
        if self.transport is not None:
            self.transport.close()  # not `force_close`: a client that does not read the rest must still be cut off

    async def _serve(self, message: RawRequestMessage, body: StreamReader) -> bool:
        """Answer the first request in the queue; whether the connection stays open."""
        loop, parser, task = self._loop, self._parser, self._task_handler
        make_request, handler = self._request_factory, self._request_handler
        if parser is None or task is None or make_request is None or handler is None:
            raise ConnectionError("the connection is lost")
        self._messages.popleft()
        parser.message_consumed()
        came_whole = body.is_eof()
        if self._buffer_paused and len(self._messages) <= self._msg_queue_resume_size:
            self._resume_reading_if_drained()
        request = make_request(message, body, self, StreamWriter(self, loop), task)
        try:
            response, is_lost = await self._handle_request(request, loop.time(), handler)
            if not (is_lost or body.is_eof() or self._force_close):
                await self._discard(body)
        finally:  # both would be cycles through a traceback
            del request._task
            if (error := body.exception()) is not None:
                drop_frames(error)
        if is_lost or self._close or not (response.keep_alive and body.is_eof()):
            return False
        if not came_whole:
            # The parser counts a request when its body ends. One too many, and it pauses a long pipeline for good.
            parser.message_consumed()
            self.data_received(b"")
        self._next_keepalive_close_time = loop.time() + self._keepalive_timeout
        if self._keepalive_handle is None:
            self._keepalive_handle = loop.call_at(self._next_keepalive_close_time, self._process_keepalive)
        return True

    def _drop_requests(self, keep: int = 0) -> None:
        """Empty the queue of a connection that has ended: the bodies of its requests refer to this object, which would be a cycle."""
        while len(self._messages) > keep:
            message, body = self._messages.pop()
            drop_frames(getattr(message, "exc", None) or body.exception())

    async def _discard(self, body: StreamReader) -> None:
        """Read the rest of a refused body. Closing with unread data resets the connection, and the client may lose the response."""
        with suppress(TimeoutError):
            async with asyncio.timeout(self._lingering_time):
                while not body.is_eof():
                    await body.readany()

    async def finish_response(
        self, request: web.BaseRequest, resp: web.StreamResponse, start_time: float | None
    ) -> tuple[web.StreamResponse, bool]:
        """Send a response; also whether the connection was lost."""
        transport = self.transport
        if (
            self._upgraded
            or transport is None
            or transport.is_closing()
            or not isinstance(resp, Response)
            or (data := resp.in_one_piece(request)) is None
        ):
            return await super().finish_response(request, resp, start_time)
        transport.write(data)
        if self._paused:
            await request.writer.drain()
        self.log_access(request, resp, start_time)
        return resp, False
