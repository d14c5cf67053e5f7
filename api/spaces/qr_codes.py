"""QR codes that link to a seat or a space on the page. They contain a URL and no secret; permissions come from the log-in.

A code is returned as an SVG path, so that the page can draw it and the command line can print it.
"""

from __future__ import annotations

from functools import lru_cache
from itertools import groupby
from urllib.parse import urlencode

import segno
from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.bodies import MAX_NAME_CHARACTERS
from deskraft.api.core.routing.endpoint import Parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.hidden_zones import is_hidden
from deskraft.api.core.views.serializers import is_retired
from deskraft.wire.door import QrCodeView

MAX_REMEMBERED_CODES = 1_024  # beyond it: QR codes are regenerated
# Scanners accept any of the eight masks. Choosing the best would block the event loop for 20 ms instead of 4.
MASK = 3


ROUTES = Routes()


@lru_cache(maxsize=MAX_REMEMBERED_CODES)
def qr_code(link: str) -> QrCodeView:
    """The code of an address. A quarter of it may be scratched."""
    rows = segno.make_qr(link, error="q", boost_error=False, mask=MASK).matrix
    path = []
    for y, row in enumerate(rows):
        x = 0
        for dark, run in groupby(row):
            length = len(list(run))
            if dark:
                path.append(f"M{x} {y}h{length}v1h-{length}z")
            x += length
    return QrCodeView(link, len(rows), "".join(path))


def page_address(context: RequestContext, view: str, **parameters: str) -> str:
    """A view of the page, by the address that people use."""
    origin = context.services.config.web.public_url or context.client.origin
    return f"{origin}/#/{view}?{urlencode(parameters)}"


def code_of_place(context: RequestContext, space_id: str, seat_id: str | None) -> QrCodeView:
    """The code of a seat, or without one that of the space."""
    if not seat_id:
        return qr_code(page_address(context, "book", space=space_id))
    return qr_code(page_address(context, "door", space=space_id, seat=seat_id))


def _parse_seat(text: str) -> str:
    if not text or len(text) > MAX_NAME_CHARACTERS:
        raise parameter_error("seat_id", "is not the id of a seat")
    return text


SEAT = Parameter(
    "seat_id",
    "A seat of the space.",
    {"type": "string", "minLength": 1, "maxLength": MAX_NAME_CHARACTERS},
    _parse_seat,
)


@ROUTES.get(
    "/api/v1/spaces/{space_id}/qr",
    "The QR code of a space or seat",
    {200: QrCodeView},
    access="public",
    query=(SEAT,),
    problems=("not-found",),
)
async def get_code(context: RequestContext, _: None) -> web.Response:
    """Draw `path` in an SVG of `size` by `size`, with a white border of four squares. The link begins with `public_url`, or else the
    requested address.
    """
    state = await context.read_state()
    space = state.spaces.by_id.get(context.request.match_info["space_id"])
    seat_id = context.query.get("seat_id")
    if space is None or is_retired(state, space.id):
        raise ApiError("not-found", "There is no such space.")
    if seat_id is not None and (
        is_hidden(state, context.reader_id(state), space.id, seat_id)
        or all(seat.id != seat_id for seat in space.seats)
    ):
        raise ApiError("not-found", "There is no such seat.")
    return json_response(code_of_place(context, space.id, seat_id), context.index)
