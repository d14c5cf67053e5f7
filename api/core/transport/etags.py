"""Conditional reads: ETag, `If-None-Match` and 304 (RFC 9110, 8.8.3 and 13.1.2).

The ETag is the resource's revision where it has one (`api.core.views.serializers.etag`), else a hash of the body. It is
weak for a compressed response and strong otherwise. A 304 saves bandwidth only: authorization and the read
itself still run.
"""

import re

from aiohttp import web

from deskraft.api.core.transport.responses import ContentResponse, empty_response

# Apache and Caddy append the content coding to the ETag of a response that they compress.
CODING_SUFFIX = "-(?:gzip|br|zstd|deflate)"

_CODING_AT_END = re.compile(f'{CODING_SUFFIX}"$')
_OF_THE_BODY = frozenset({"Content-Type", "Content-Length", "Content-Disposition", "Content-Encoding"})


def with_etag(
    request: web.Request, response: web.Response, *, shared: bool, weak: bool = False
) -> web.Response:
    """Return the response with an ETag, or 304 if `If-None-Match` matches.

    `shared`: the response is public, so a browser may store and revalidate it; other responses are not stored.
    `weak`: the response will be compressed, so its ETag is weak.
    """
    if (
        response.status != 200
        or not isinstance(response, ContentResponse)
        or not isinstance(response.body, bytes)
    ):
        return response
    headers = response.headers
    tag = headers.get("ETag") or f'"{response.content.tag}"'
    headers["ETag"] = f"W/{tag}" if weak else tag
    if shared and headers.get("Cache-Control") == "no-store":
        headers["Cache-Control"] = "private, no-cache"
        headers.add("Vary", "Authorization")
    if "If-None-Match" not in request.headers or not _matches(
        ",".join(request.headers.getall("If-None-Match")), tag
    ):
        return response
    not_modified = empty_response(0, status=304)
    not_modified.headers.update((name, value) for name, value in headers.items() if name not in _OF_THE_BODY)
    return not_modified


def original_etag(tag: str) -> str:
    """Return an ETag without the marks of compression: `W/"18.0"` and `"18.0-gzip"` both give `"18.0"`."""
    return _CODING_AT_END.sub('"', tag.strip().removeprefix("W/"))


def _matches(header: str, tag: str) -> bool:
    """Return whether the `If-None-Match` header matches the ETag, by the weak comparison that RFC 9110 requires."""
    return header.strip() == "*" or tag in map(original_etag, header.split(","))
