"""Endpoints that read the security log: users read their own records, and administrators read all records."""

from bisect import bisect_left, bisect_right

from aiohttp import web

from deskraft.api.accounts.security_log.views import own_numbers, security_view
from deskraft.api.auth.handlers import require_admin, submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.json_encoding import encode_lines
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.endpoint import CURSOR, DEFAULT_LIMIT, LIMIT, parse_number, text_parameter
from deskraft.api.core.routing.http_context import MAX_INDEX_DIGITS
from deskraft.api.core.routing.paging import (
    AFTER,
    EXPORTED_RECORDS,
    MAX_SCANNED,
    NDJSON,
    page_response,
)
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import content_response, json_response
from deskraft.statemachine.accounts.security_log.model import DisownRecord
from deskraft.statemachine.limits import SECURITY_LOG_DAYS
from deskraft.statemachine.state import State
from deskraft.wire.security_log import ChainHeadView, SecurityLogView, SecurityReceiptView

_WORD = "[!-~]{1,64}"
_WHAT = text_parameter("what", "Only records of this kind, such as `log-in-failed`.", _WORD)
_USER = text_parameter("user_id", "Only records of actions by or on this user.", _WORD)
_ADDRESS = text_parameter("address", "Only records from this IP address.", _WORD)
ROUTES = Routes()


@ROUTES.get(
    "/api/v1/me/security-log", "List my security log", {200: SecurityLogView}, query=(_WHAT, LIMIT, CURSOR)
)
async def own(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    return _page(context, state, own_numbers(state, user.id), user.id)


@ROUTES.post(
    "/api/v1/me/security-log/{number}/not-me",
    "Report a security log record as not mine",
    {204: None},
    body=EmptyBody,
    problems=("not-found", "forbidden", "step-up-needed"),
)
async def disown(context: RequestContext, body: EmptyBody) -> web.Response:
    """Ends the user's other sessions, access tokens, calendar feeds, push subscriptions and deputies."""
    state, user = await context.read_user()
    number = _number(context.request.match_info["number"])
    if number not in own_numbers(state, user.id):
        raise ApiError("not-found", "Your security log has no such record.")
    return await submit_no_content(context, DisownRecord(number), body)


@ROUTES.get(
    "/api/v1/admin/security-log",
    "List the security log of all users",
    {200: SecurityLogView},
    query=(_USER, _WHAT, _ADDRESS, LIMIT, CURSOR),
    problems=("forbidden",),
)
async def whole(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    log, party = state.security, context.query.get("user_id")
    return _page(context, state, list(log.by_party.get(party, ()) if party else log.records), "")


@ROUTES.get(
    "/api/v1/admin/security-log/export",
    "Export the security log",
    {200: str},
    query=(AFTER,),
    problems=("forbidden",),
    media_type=NDJSON,
    step_up="node",
)
async def export(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    records = state.security.records
    numbers = list(records)
    begin = bisect_right(numbers, context.query.get("after", 0))
    views = [security_view(records[number], state) for number in numbers[begin : begin + EXPORTED_RECORDS]]
    return content_response(encode_lines(views), NDJSON, context.index, cache="no-store")


@ROUTES.get(
    "/api/v1/admin/security-log/receipt",
    "Get a receipt for the security log",
    {200: SecurityReceiptView},
    problems=("forbidden",),
)
async def receipt(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    heads = [
        ChainHeadView(head.chain, head.number, instant_of_ms(head.at_ms), head.hash.hex())
        for head in state.security.heads.values()
    ]
    return json_response(SecurityReceiptView(instant_of_ms(state.now_ms), heads), context.index)


def _page(context: RequestContext, state: State, numbers: list[int], reader_id: str) -> web.Response:
    log, query = state.security, context.query
    before = _number(query["cursor"]) if "cursor" in query else log.count + 1
    if not before:
        raise parameter_error("cursor", "is not a cursor returned by this endpoint")
    position = bisect_left(numbers, before)
    last, items = max(0, position - MAX_SCANNED), []
    while position > last:
        position -= 1
        record = log.records[numbers[position]]
        address = record.origin.address if record.origin else ""
        if query.get("what", record.what) == record.what and query.get("address", address) == address:
            items.append(security_view(record, state, reader_id))
            if len(items) == query.get("limit", DEFAULT_LIMIT):
                break
    cursor = str(numbers[position]) if position else None
    return page_response(context, SecurityLogView(items, SECURITY_LOG_DAYS, cursor), cursor)


def _number(text: str) -> int:
    """Parse a record number. Return 0, which no record has, for invalid input."""
    return parse_number(text, MAX_INDEX_DIGITS) or 0
