"""Gzip compression of responses, for endpoints that opt in (`Endpoint.compressed`). Event streams compress themselves.

A response that contains a secret or reflects untrusted input is never compressed, because its length would leak the secret (BREACH).
"""

from aiohttp import web

from deskraft.api.core.transport.responses import ContentResponse

MIN_BYTES = 1_400  # Smaller responses are not compressed, because they already fit into one packet.


def accepts_gzip(request: web.Request) -> bool:
    """Return whether `Accept-Encoding` lists gzip with a non-zero weight (RFC 9110, 12.5.3)."""
    if "Accept-Encoding" not in request.headers:
        return False
    for coding in ",".join(request.headers.getall("Accept-Encoding", ())).split(","):
        name, _, weight = coding.partition(";")
        if name.strip().lower() in ("gzip", "x-gzip"):
            return weight.replace(" ", "") not in ("q=0", "q=0.0", "q=0.00", "q=0.000")
    return False


def should_compress(request: web.Request, response: web.Response) -> bool:
    """Add the `Vary` header, and return whether the response should be compressed.

    If so, its ETag must be weak, and `compress` must be called before sending it.
    """
    response.headers.add("Vary", "Accept-Encoding")
    return (
        isinstance(response, ContentResponse)
        and len(response.content.body) >= MIN_BYTES
        and accepts_gzip(request)
    )


def compress(response: web.Response) -> None:
    """Compress the response."""
    if isinstance(response, ContentResponse):
        response.body = response.content.gzipped
        response.headers["Content-Encoding"] = "gzip"
