"""QR codes that link to a seat or a space on the web page. They contain only a URL and no secret; access is controlled by the user's login.

A code is returned as an SVG path, which both the web page and the command-line client can render.
"""

from functools import lru_cache
from itertools import groupby
from urllib.parse import urlencode

import segno
from aiohttp import web

from deskraft.api.auth.handlers import listed_space_in_path
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import MAX_NAME_CHARACTERS
from deskraft.api.core.routing.endpoint import string_parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.hidden_zones import is_hidden
from deskraft.wire.door import QrCodeView

MAX_REMEMBERED_CODES = 1_024  # Size of the QR code cache. Evicted codes are generated again when needed.
# Use a fixed QR mask; scanners accept any of the eight. Choosing the best mask would block the event loop for 20 ms instead of 4 ms.
MASK = 3


ROUTES = Routes()


@lru_cache(maxsize=MAX_REMEMBERED_CODES)
def qr_code(link: str) -> QrCodeView:
    """Return the QR code for a URL. It uses error correction level Q, which tolerates damage to a quarter of the code."""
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
    """Return the public URL of a view of the web page, with the given parameters."""
    origin = context.services.config.web.public_url or context.client.origin
    return f"{origin}/#/{view}?{urlencode(parameters)}"


def code_of_place(context: RequestContext, space_id: str, seat_id: str | None) -> QrCodeView:
    """Return the QR code for a seat, or for the whole space if `seat_id` is empty."""
    if not seat_id:
        return qr_code(page_address(context, "book", space=space_id))
    return qr_code(page_address(context, "door", space=space_id, seat=seat_id))


SEAT = string_parameter("seat_id", "A seat of the space.", MAX_NAME_CHARACTERS, "is not the id of a seat")


@ROUTES.get(
    "/api/v1/spaces/{space_id}/qr",
    "Get the QR code of a space or seat",
    {200: QrCodeView},
    access="public",
    query=(SEAT,),
    problems=("not-found",),
)
async def get_code(context: RequestContext, _: None) -> web.Response:
    """To render the code, draw `path` in an SVG of `size` by `size` modules, with a white border of four modules. The link
    starts with `public_url`, or with the request's origin if that is not set.
    """
    state = await context.read_state()
    space = listed_space_in_path(context, state)
    seat_id = context.query.get("seat_id")
    if seat_id is not None and (
        is_hidden(state, context.reader_id(state), space.id, seat_id)
        or all(seat.id != seat_id for seat in space.seats)
    ):
        raise ApiError("not-found", "There is no such seat.")
    return json_response(code_of_place(context, space.id, seat_id), context.index)
