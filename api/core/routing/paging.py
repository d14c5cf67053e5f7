"""Cursors, links and limits of paginated responses."""

from urllib.parse import urlencode

from aiohttp import web

from deskraft.api.core.problems import parameter_error
from deskraft.api.core.routing.endpoint import checked_parameter, parse_number
from deskraft.api.core.routing.http_context import HttpContext
from deskraft.api.core.transport.responses import json_response

# Users or records scanned for one page. A filter with few matches returns a short page and a cursor.
MAX_SCANNED = 5_000
EXPORTED_RECORDS = 1_000  # Log records per export response, which take a few milliseconds to encode.
NDJSON = "application/x-ndjson"
_MAX_CURSOR_DIGITS = 12


AFTER = checked_parameter(
    "after",
    "Only records with a `number` above this.",
    {"type": "integer", "minimum": 0, "maximum": 10**_MAX_CURSOR_DIGITS - 1, "default": 0},
    lambda text: parse_number(text, _MAX_CURSOR_DIGITS),
    "must be the number of a record, or 0",
)


def cursor_position(cursor: str | None) -> int:
    """Return the position in a numeric cursor, or 0 without a cursor. Raises `ApiError`."""
    position = 0 if cursor is None else parse_number(cursor, _MAX_CURSOR_DIGITS)
    if position is None:
        raise parameter_error("cursor", "is not a cursor returned by this endpoint")
    return position


def next_link(context: HttpContext, cursor: str) -> str:
    """Return the value of the `Link` header that points to the next page."""
    request = context.request
    query = [(name, value) for name, value in request.query.items() if name != "cursor"]
    return f'<{request.rel_url.raw_path}?{urlencode([*query, ("cursor", cursor)])}>; rel="next"'


def page_response(context: HttpContext, view: object, cursor: str | None) -> web.Response:
    """Return a page as JSON, with a link to the next page if there is a cursor."""
    extra = [("Link", next_link(context, cursor))] if cursor else []
    return json_response(view, context.index, extra=extra)
