"""Conditional reads: ETag, `If-None-Match` and 304 (RFC 9110, 8.8.3 and 13.1.2).

The ETag is the resource's revision where it has one (`api.core.views.serializers.etag`), else a hash of the body. It is
weak for a compressed response and strong otherwise. A 304 saves bandwidth only: authorization and the read
itself still run.
"""

from __future__ import annotations

from aiohttp import web

from deskraft.api.core.transport.responses import ContentResponse, empty_response

_OF_THE_BODY = frozenset({"Content-Type", "Content-Length", "Content-Disposition", "Content-Encoding"})


def tagged(request: web.Request, answer: web.Response, *, shared: bool, weak: bool = False) -> web.Response:
    """The response with its ETag, or 304 if the client's copy matches.

    `shared`: public, so a browser may store and revalidate it; other responses are not stored. `weak`: it
    will be compressed.
    """
    if answer.status != 200 or not isinstance(answer, ContentResponse) or not isinstance(answer.body, bytes):
        return answer
    headers = answer.headers
    tag = headers.get("ETag") or f'"{answer.content.tag}"'
    headers["ETag"] = f"W/{tag}" if weak else tag
    if shared and headers.get("Cache-Control") == "no-store":
        headers["Cache-Control"] = "private, no-cache"
        headers.add("Vary", "Authorization")
    if "If-None-Match" not in request.headers or not _has(
        ",".join(request.headers.getall("If-None-Match")), tag
    ):
        return answer
    same = empty_response(0, status=304)
    same.headers.update((name, value) for name, value in headers.items() if name not in _OF_THE_BODY)
    return same


def _has(header: str, tag: str) -> bool:
    """By weak comparison, as RFC 9110 asks for this header."""
    return header.strip() == "*" or tag in (each.strip().removeprefix("W/") for each in header.split(","))
