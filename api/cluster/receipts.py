"""Receipt endpoints, with which a client can later verify a response on any member.

Every response carries `Deskraft-Index` and, while the node retains it, `Deskraft-Digest`: the state's chained hash at that
index (`node.raft.digest_history`). Together they form a receipt. `GET /api/v1/cluster/receipts/{index}` on any member returns
that member's digest at the index. A seat's occupancy for a day can also be read as of an index, to see the state on which a
response was based.

Both endpoints serve only what the node retains in memory; older indexes return 410.
"""

from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.local_time import first_instant, instant_of_cell, zone_of
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.endpoint import DATE, checked_parameter, parse_number
from deskraft.api.core.routing.http_context import MAX_INDEX_DIGITS
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.hidden_zones import is_hidden
from deskraft.statemachine.record import CELL_SECONDS
from deskraft.wire.cluster import ReceiptView
from deskraft.wire.spaces import SeatHistoryView, SlotView

MINUTES_PER_DAY = 24 * 60


ROUTES = Routes()


AS_OF = checked_parameter(
    "as_of",
    "Return the state as of this log index.",
    {"type": "integer", "minimum": 0},
    lambda text: parse_number(text, MAX_INDEX_DIGITS),
    "must be a log index",
)


@ROUTES.get(
    "/api/v1/cluster/receipts/{index}",
    "Get this node's digest at an index",
    {200: ReceiptView},
    access="node",
    problems=("not-found", "not-applied-yet", "forgotten"),
)
async def receipt(context: RequestContext, _: None) -> web.Response:
    """If the digest equals the `Deskraft-Digest` of a response with the same `Deskraft-Index`, this node has the same history
    up to that index. A node retains the last 65,536 indexes, but none from before the snapshot that it started from.
    """
    replica = context.services.replica
    index = parse_number(context.request.match_info["index"], MAX_INDEX_DIGITS)
    if index is None:
        raise ApiError("not-found", "The index must be an integer.")
    digest = replica.receipt(index)
    if digest is None:
        raise _out_of_reach(index, replica.oldest_receipt, replica.applied_index)
    view = ReceiptView(
        context.services.node_id, index, digest.hex(), replica.oldest_receipt, replica.applied_index
    )
    return json_response(view, index)


@ROUTES.get(
    "/api/v1/spaces/{space_id}/seats/{seat_id}/day",
    "Get a seat's taken times on a day, now or as of a log index",
    {200: SeatHistoryView},
    access="public",
    query=(DATE, AS_OF),
    problems=("not-found", "not-applied-yet", "forgotten"),
)
async def seat_day(context: RequestContext, _: None) -> web.Response:
    """Adjacent bookings are merged, and owners are not shown. A node retains only recent changes since it started or last
    installed a snapshot, so another node may reach further back. Reading a seat in a hidden zone requires the token of a user
    who may book there.
    """
    state = await context.read_state()
    index = context.query.get("as_of", context.index)
    recent = state.occupancy.recent
    if not recent.floor <= index <= context.index:
        raise _out_of_reach(index, recent.floor, context.index)
    space_id, seat_id = context.request.match_info["space_id"], context.request.match_info["seat_id"]
    space, days = state.spaces.by_id.get(space_id), state.occupancy.seat(space_id, seat_id)
    if space is None or days is None or is_hidden(state, context.reader_id(state), space_id, seat_id):
        raise ApiError("not-found", "There is no such seat.")
    zone, day = zone_of(space.timezone), context.query["date"]
    start_cell = first_instant(zone, day, 0) // CELL_SECONDS
    end_cell = -(-first_instant(zone, day, MINUTES_PER_DAY) // CELL_SECONDS)
    bits = recent.cells_as_of(index, days, start_cell, end_cell)
    if start_cell < state.archive.mark.used_until_cell:
        not_taken_since = recent.cells_as_of(index, days, start_cell, end_cell, also=-1)
        archived = await context.services.replica.archive.taken(
            state.archive.view(), space_id, [seat_id], start_cell, end_cell
        )
        bits |= archived[seat_id] & not_taken_since
    taken = [
        SlotView(instant_of_cell(start_cell + first, zone), instant_of_cell(start_cell + end, zone))
        for first, end in runs_of(bits)
    ]
    digest = context.services.replica.receipt(index)
    view = SeatHistoryView(
        space_id, seat_id, day.isoformat(), space.timezone, index, digest.hex() if digest else None, taken
    )
    return json_response(view, index)


def runs_of(bits: int) -> list[tuple[int, int]]:
    """Return the runs of set bits in a bitmap, as half-open ranges of bit positions in ascending order."""
    runs = []
    at = 0
    while bits:
        zeros = (bits & -bits).bit_length() - 1
        bits >>= zeros
        ones = (~bits & (bits + 1)).bit_length() - 1
        runs.append((at + zeros, at + zeros + ones))
        bits >>= ones
        at += zeros + ones
    return runs


def _out_of_reach(index: int, oldest: int, newest: int) -> ApiError:
    if index > newest:
        return ApiError(
            "not-applied-yet",
            f"This node has applied entries up to index {newest}.",
            extra_fields={"newest": newest},
        )
    return ApiError(
        "forgotten", f"The oldest index that this node retains is {oldest}.", extra_fields={"oldest": oldest}
    )
