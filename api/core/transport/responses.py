"""Constructors of HTTP responses. Constant headers are prepared once."""

from collections.abc import Iterable
from typing import Any

from aiohttp import web
from multidict import CIMultiDict

from deskraft.api.core import problems
from deskraft.api.core.json_encoding import encode
from deskraft.api.core.transport.content import Content

INDEX_HEADER = "Deskraft-Index"
TIME_HEADER = "Deskraft-Time"
DIGEST_HEADER = "Deskraft-Digest"
REQUEST_HEADER = "Deskraft-Request"
_SERVER = "deskraft"  # The `Server` header, which hides aiohttp's name and version.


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
    """Return the headers of a data response, with a content security policy that forbids loading resources and framing."""
    headers = _prepared(media_type)
    headers["Content-Security-Policy"] = "default-src 'none'; base-uri 'none'; frame-ancestors 'none'"
    return headers


_JSON_HEADERS = _prepared_data("application/json")
_PROBLEM_HEADERS = _prepared_data(problems.MEDIA_TYPE)


class ContentResponse(web.Response):
    """A response whose body may come from the cache."""

    content: Content


def json_response(
    view: Any, index: int, *, status: int = 200, extra: Iterable[tuple[str, str]] = ()
) -> web.Response:
    """Return a response with `view` encoded as JSON."""
    return raw_json_response(encode(view), index, status=status, extra=extra)


def raw_json_response(
    body: bytes | Content, index: int, *, status: int = 200, extra: Iterable[tuple[str, str]] = ()
) -> web.Response:
    """Return a response for an already encoded JSON body."""
    content = body if isinstance(body, Content) else Content(body)
    headers = _JSON_HEADERS.copy()
    headers[INDEX_HEADER] = str(index)
    if extra:
        headers.extend(extra)
    response = ContentResponse(body=content.body, status=status, headers=headers)
    response.content = content
    return response


def problem_response(refusal: problems.ApiError, index: int) -> web.Response:
    """Return the application/problem+json response for an `ApiError`."""
    headers = CIMultiDict(_PROBLEM_HEADERS)
    headers[INDEX_HEADER] = str(index)
    headers.extend(refusal.headers)
    return web.Response(body=refusal.encode(), status=refusal.status, headers=headers)


def empty_response(index: int, *, status: int = 204, extra: Iterable[tuple[str, str]] = ()) -> web.Response:
    """Return a response without a body."""
    headers = CIMultiDict({INDEX_HEADER: str(index), "Server": _SERVER, "Cache-Control": "no-store"})
    headers.extend(extra)
    return web.Response(status=status, headers=headers)


def content_response(
    body: bytes,
    media_type: str,
    index: int,
    *,
    cache: str = "no-cache",
    extra: Iterable[tuple[str, str]] = (),
) -> ContentResponse:
    """Return a response of any media type, such as a page or a script. `cache` is its `Cache-Control`."""
    headers = _prepared(media_type)
    headers[INDEX_HEADER] = str(index)
    headers["Cache-Control"] = cache
    headers.extend(extra)
    response = ContentResponse(body=body, headers=headers)
    response.content = Content(body)
    return response
