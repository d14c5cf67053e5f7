"""Builds HTTP responses. Constant headers are prepared once."""

from __future__ import annotations

from collections.abc import Iterable
from http import HTTPStatus
from typing import Any

from aiohttp import HttpVersion11, web
from aiohttp.helpers import rfc822_formatted_time
from aiohttp.http_writer import _serialize_headers
from multidict import CIMultiDict

from deskraft.api.core import problems
from deskraft.api.core.content import Content
from deskraft.api.core.json_encoding import encode

INDEX_HEADER = "Deskraft-Index"
DIGEST_HEADER = "Deskraft-Digest"
REQUEST_HEADER = "Deskraft-Request"
_SERVER = "deskraft"  # instead of the name and version of the library


def _prepared(media_type: str) -> CIMultiDict[str]:
    return CIMultiDict(
        {
            "Content-Type": media_type,
            "Cache-Control": "no-store",
            "X-Content-Type-Options": "nosniff",
            "Server": _SERVER,
        }
    )


def _prepared_data(media_type: str) -> CIMultiDict[str]:
    """Opened as a page it may load nothing, and nobody may frame it."""
    headers = _prepared(media_type)
    headers["Content-Security-Policy"] = "default-src 'none'; base-uri 'none'; frame-ancestors 'none'"
    return headers


_JSON_HEADERS = _prepared_data("application/json")
_PROBLEM_HEADERS = _prepared_data(problems.MEDIA_TYPE)
_PHRASES = {status.value: status.phrase for status in HTTPStatus}
_STATUS_LINES = {  # of the statuses that have a body
    status.value: f"HTTP/1.1 {status.value} {status.phrase}"
    for status in HTTPStatus
    if status >= 200 and status not in (204, 304)
}


class Response(web.Response):
    """A response whose body is bytes. `headers` become its own."""

    _zlib_executor_size = _zlib_executor = None  # type: ignore[assignment]  # aiohttp's compression is not used

    def __init__(self, body: bytes, status: int, headers: CIMultiDict[str]) -> None:
        # aiohttp's constructor checks arguments that are never given here.
        self._state = {}
        self._body = body
        self._status = status
        self._reason = _PHRASES[status]
        self._headers = headers

    def in_one_piece(self, request: web.BaseRequest) -> bytes | None:
        """Head and body, for `api.core.request_loop` to send on an HTTP/1.1 connection that stays open. None in any other case."""
        body, message = self._body, request._message
        if (
            type(body) is not bytes
            or self._status not in _STATUS_LINES
            or self._keep_alive is not None  # to be closed, or sent already
            or self._cookies
            or message.method in ("HEAD", "CONNECT")
            or message.version != HttpVersion11
            or message.should_close
        ):
            return None
        headers = self._headers
        headers["Content-Length"] = str(len(body))
        headers["Date"] = rfc822_formatted_time()
        data: bytes = _serialize_headers(_STATUS_LINES[self._status], headers) + body  # refuses line breaks
        self._keep_alive = self._eof_sent = True
        self._body_length = len(data)
        return data


class ContentResponse(Response):
    """A response whose body may come from the cache."""

    content: Content


def json_answer(
    view: Any, index: int, *, status: int = 200, extra: Iterable[tuple[str, str]] = ()
) -> web.Response:
    """A structure as JSON."""
    return raw_json_answer(encode(view), index, status=status, extra=extra)


def raw_json_answer(
    body: bytes | Content, index: int, *, status: int = 200, extra: Iterable[tuple[str, str]] = ()
) -> web.Response:
    """JSON that is bytes already."""
    content = body if isinstance(body, Content) else Content(body)
    headers = _JSON_HEADERS.copy()
    headers[INDEX_HEADER] = str(index)
    if extra:
        headers.extend(extra)
    response = ContentResponse(content.body, status, headers)
    response.content = content
    return response


def problem_answer(refusal: problems.Refusal, index: int) -> web.Response:
    """A refusal as problem+json."""
    headers = CIMultiDict(_PROBLEM_HEADERS)
    headers[INDEX_HEADER] = str(index)
    headers.extend(refusal.headers)
    return Response(refusal.encode(), refusal.status, headers)


def empty_answer(index: int, *, status: int = 204, extra: Iterable[tuple[str, str]] = ()) -> web.Response:
    """No content."""
    headers = CIMultiDict({INDEX_HEADER: str(index), "Server": _SERVER, "Cache-Control": "no-store"})
    headers.extend(extra)
    return web.Response(status=status, headers=headers)


def content_answer(
    body: bytes, media_type: str, index: int, *, extra: Iterable[tuple[str, str]] = ()
) -> web.Response:
    """A page, a script or plain text."""
    headers = _prepared(media_type)
    headers[INDEX_HEADER] = str(index)
    headers["Cache-Control"] = "no-cache"
    headers.extend(extra)
    response = ContentResponse(body, 200, headers)
    response.content = Content(body)
    return response
