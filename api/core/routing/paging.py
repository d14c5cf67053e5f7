"""Cursors, links and limits of paginated responses."""

from urllib.parse import urlencode

from deskraft.api.core.problems import parameter_error
from deskraft.api.core.routing.endpoint import Parameter
from deskraft.api.core.routing.http_context import HttpContext

# Users or records scanned for one page. A filter with few matches returns a short page and a cursor.
MAX_SCANNED = 5_000
EXPORTED_RECORDS = 1_000  # Log records per export response, which take a few milliseconds to encode.
NDJSON = "application/x-ndjson"
_MAX_CURSOR_DIGITS = 12


def _parse_after(text: str) -> int:
    if not (text.isascii() and text.isdigit() and len(text) <= _MAX_CURSOR_DIGITS):
        raise parameter_error("after", "must be the number of a record, or 0")
    return int(text)


AFTER = Parameter(
    "after",
    "Only records with a `number` above this.",
    {"type": "integer", "minimum": 0, "maximum": 10**_MAX_CURSOR_DIGITS - 1, "default": 0},
    _parse_after,
)


def cursor_position(cursor: str | None) -> int:
    """Return the position in a numeric cursor, or 0 without a cursor. Raises `ApiError`."""
    if cursor is None:
        return 0
    if not (cursor.isascii() and cursor.isdigit() and len(cursor) <= _MAX_CURSOR_DIGITS):
        raise parameter_error("cursor", "is not a cursor returned by this endpoint")
    return int(cursor)


def next_link(context: HttpContext, cursor: str) -> str:
    """Return the value of the `Link` header that points to the next page."""
    request = context.request
    query = [(name, value) for name, value in request.query.items() if name != "cursor"]
    return f'<{request.rel_url.raw_path}?{urlencode([*query, ("cursor", cursor)])}>; rel="next"'
