"""Lists the bookings that a person still holds, in the order of their starts."""

from collections.abc import Callable
from itertools import groupby

from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import listed_owner, may_see
from deskraft.api.booking.bookings.routes import MAX_SCANNED_BOOKINGS, OF_PERSON
from deskraft.api.core.problems import parameter_error
from deskraft.api.core.routing.endpoint import CURSOR, DEFAULT_LIMIT, LIMIT, SPACE
from deskraft.api.core.routing.paging import cursor_position, next_link
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.content import Content
from deskraft.api.core.transport.responses import raw_json_response
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.limits import MAX_BOOKING_CELLS, MAX_CELL
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.state import State
from deskraft.wire.bookings import BookingsView

type Position = tuple[int, str]  # A start cell and a booking id. A cursor names the position before its page.

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/agenda",
    "List my coming bookings, earliest first",
    {200: BookingsView},
    query=(SPACE, OF_PERSON, LIMIT, CURSOR),
    problems=("forbidden",),
    compressed=True,
)
async def agenda(context: RequestContext, _: None) -> web.Response:
    """Lists the confirmed and requested bookings that have not ended. It omits fixed desks, and the meetings
    that the person is invited to.
    """
    state, user = await context.read_user()
    query, now_ms = context.query, context.services.replica.now_ms()
    owner_id = listed_owner(state, user, query.get("user_id"))

    def is_listed(booking: Booking) -> bool:
        return (
            booking.end_cell * CELL_MS > now_ms
            and query.get("space_id") in (None, booking.space_id)
            and may_see(state, user, booking)
        )

    # A booking that started before this position has ended.
    earliest = now_ms // CELL_MS - MAX_BOOKING_CELLS, ""
    after = max(earliest, _parse_cursor(query["cursor"])) if "cursor" in query else earliest
    bookings, last = _page(state, owner_id, after, is_listed, query.get("limit", DEFAULT_LIMIT))
    cursor = None if last is None else f"{last[0]}.{last[1]}"
    text = context.services.booking_texts.page(bookings, cursor, state, now_ms, user.id)
    extra = [("Link", next_link(context, cursor))] if cursor else []
    return raw_json_response(Content(text), context.index, extra=extra)


def _page(
    state: State, owner_id: str, after: Position, is_listed: Callable[[Booking], bool], limit: int
) -> tuple[list[Booking], Position | None]:
    """Return the listed bookings after a position, and the next page's position if there may be more."""
    page: list[Booking] = []
    scanned = 0
    live = state.bookings.starting_in(owner_id, after[0], MAX_CELL)
    for day, group in groupby(live, key=lambda booking: booking.start_cell // CELLS_PER_DAY):
        if scanned >= MAX_SCANNED_BOOKINGS:
            return page, (day * CELLS_PER_DAY, "")  # The cursor must not name a booking that is not listed.
        of_day = sorted(group, key=_position)
        scanned += len(of_day)
        page += (booking for booking in of_day if _position(booking) > after and is_listed(booking))
        if len(page) > limit:
            return page[:limit], _position(page[limit - 1])
    return page, None


def _position(booking: Booking) -> Position:
    return booking.start_cell, booking.id


def _parse_cursor(cursor: str) -> Position:
    cell, separator, booking_id = cursor.partition(".")
    if not separator or (start_cell := cursor_position(cell)) >= MAX_CELL:
        raise parameter_error("cursor", "is not a cursor returned by this endpoint")
    return start_cell, booking_id
