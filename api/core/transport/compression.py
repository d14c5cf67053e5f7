"""Gzip compression of responses, for endpoints that opt in (`Endpoint.compressed`).

A response that holds a secret or reflects foreign input is never compressed: its length would leak the secret
(BREACH).
"""

from __future__ import annotations

from aiohttp import web

from deskraft.api.core.transport.responses import ContentResponse

MIN_BYTES = 1_400  # fits into one packet as it is


def takes_gzip(request: web.Request) -> bool:
    """Whether `Accept-Encoding` names gzip and does not refuse it (RFC 9110, 12.5.3)."""
    if "Accept-Encoding" not in request.headers:
        return False
    for coding in ",".join(request.headers.getall("Accept-Encoding", ())).split(","):
        name, _, weight = coding.partition(";")
        if name.strip().lower() in ("gzip", "x-gzip"):
            return weight.replace(" ", "") not in ("q=0", "q=0.0", "q=0.00", "q=0.000")
    return False


def is_shortened(request: web.Request, answer: web.Response) -> bool:
    """Whether the response will be compressed. If so its ETag is weak, and `shorten` must be called before sending it."""
    answer.headers.add("Vary", "Accept-Encoding")
    return (
        isinstance(answer, ContentResponse) and len(answer.content.body) >= MIN_BYTES and takes_gzip(request)
    )


def shorten(answer: web.Response) -> None:
    """Compress the response."""
    if isinstance(answer, ContentResponse):
        answer.body = answer.content.short
        answer.headers["Content-Encoding"] = "gzip"
