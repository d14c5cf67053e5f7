"""Fixed desk endpoints. Staff assign and end fixed desks; the holder releases and reclaims individual days."""

from collections.abc import Iterable
from typing import Annotated, Literal

from aiohttp import web
from msgspec import Meta, field

from deskraft.api.auth.handlers import error_of, execute_resolved, path_id_or_empty, submit, submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import listed_owner, may_see
from deskraft.api.booking.bookings.routes import OF_PERSON
from deskraft.api.core.json_encoding import pre_encoded
from deskraft.api.core.local_time import FIRST_YEAR, LAST_YEAR, parse_date
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body, EmptyBody, Name
from deskraft.api.core.routing.endpoint import WHEN
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.assignments import assignment_view, weekday_bits
from deskraft.api.spaces.spaces.admin import consent_of
from deskraft.api.spaces.spaces.changes import affected_error
from deskraft.api.spaces.spaces.lookup import known_seat_id
from deskraft.api.spaces.spaces.schemas import ConsentBody
from deskraft.node.time_zones import offsets_in_use
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.assignments.admission import bookings_in_the_way
from deskraft.statemachine.booking.assignments.days import weekdays_between
from deskraft.statemachine.booking.assignments.model import (
    EVERY_WEEKDAY,
    NO_END,
    Assignment,
    AssignSeat,
    EndAssignment,
    NewAssignment,
    ReclaimDays,
    ReleaseDays,
)
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.limits import MAX_RELEASED_DAYS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.state import State
from deskraft.wire.assignments import AssignmentsView, AssignmentView
from deskraft.wire.spaces import Date

_ALL = "/api/v1/spaces/{space_id}/assignments"
_ONE = _ALL + "/{assignment_id}"
_DAYS_PROBLEMS = ("assignment-not-found", "past", "not-assigned", "too-many-releases")
_DAYS_EXAMPLE = {"first": "2026-12-14", "last": "2026-12-18"}

Weekday = Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]


class AssignBody(ConsentBody, frozen=True, omit_defaults=True, kw_only=True):
    """A request to assign a fixed desk. The assignment never covers time before the request, even if `from` is earlier."""

    seat_id: Name
    user_id: Name
    first: Date = field(name="from")
    until: Annotated[Date | None, Meta(description="The last date. Omit it for no end date.")] = None
    weekdays: Annotated[
        Annotated[list[Weekday], Meta(min_length=1, max_length=7)] | None,
        Meta(description="The weekdays on which the desk is assigned. Defaults to all."),
    ] = None


class ShortenBody(Body, frozen=True):
    """A request to move a fixed desk's last date earlier."""

    until: Date


class DateRangeBody(Body, frozen=True, omit_defaults=True):
    """An inclusive range of local dates."""

    first: Date
    last: Annotated[Date | None, Meta(description="The last date of the range. Defaults to `first`.")] = None


ROUTES = Routes()


@ROUTES.post(
    _ALL,
    "Assign a fixed desk",
    {201: AssignmentView},
    body=AssignBody,
    problems=(
        "not-found", "forbidden", "unknown-seat", "user-not-found", "person-blocked", "after-last-day", "past", "seat-assigned",
        "not-a-desk", "affected-changed", "too-many-affected", "too-many-assignments", "no-room", "rules-changed",
    ),
    example={"seat_id": "A3", "user_id": "0193a5c0-7b1e-7c3a-9f10-5d2e8b6a4c01", "from": "2026-12-01", "weekdays": ["mon", "tue"]},
)  # fmt: skip
async def assign(context: RequestContext, body: AssignBody) -> web.Response:
    """Staff only. If bookings conflict with the assignment, the error `affected-changed` lists them and includes a token.
    Repeat the request with that token to confirm.

    A leaver's fixed desk can be assigned from the day after the last day. That shortens it, and tells the
    leaver.
    """
    first = _day_of(body.first, "/from")
    last = NO_END if body.until is None else _day_of(body.until, "/until")
    weekdays = EVERY_WEEKDAY if body.weekdays is None else weekday_bits(body.weekdays)
    if last < first:
        raise body_error("/until", "must not be before `from`")
    if not weekdays & weekdays_between(first, last):
        raise body_error("/weekdays", "must include a day between `from` and `until`")
    replica = context.services.replica

    def build_command(state: State) -> AssignSeat | None:
        space = state.spaces.by_id.get(context.request.match_info["space_id"])
        if space is None:
            return None
        seat_id = known_seat_id(state, space, body.seat_id) or body.seat_id
        new = NewAssignment(uuid7(replica.now_ms()), space.id, seat_id, body.user_id, first, last, weekdays)
        return AssignSeat(new, space.revision, offsets_in_use(space.timezone), consent_of(body))

    outcome = await execute_resolved(context, body, build_command, "not-found")
    if outcome.code == "affected-changed" and (command := build_command(state := replica.state)) is not None:
        now = ApplyContext(0, state.now_ms)
        raise affected_error(state, bookings_in_the_way(state, now, command.new, command.offsets))
    if not outcome.ok:
        raise _api_error(context, outcome)
    view = _view(context, outcome)
    location = "Location", _ONE.format(space_id=view.space_id, assignment_id=view.id)
    return json_response(view, outcome.index, status=201, extra=(location,))


@ROUTES.get(
    _ALL, "List the fixed desks of a space", {200: AssignmentsView}, query=(WHEN,), problems=("not-found",), compressed=True
)  # fmt: skip
async def of_space(context: RequestContext, _: None) -> web.Response:
    """Staff see all fixed desks. Other users see their own and those of users for whom they are a deputy. Use `when=past` to
    list ended assignments.
    """
    state, user = await context.read_user()
    space_id = context.request.match_info["space_id"]
    if space_id not in state.spaces.by_id:
        raise ApiError("not-found", "There is no such space.")
    return await _listed(context, state, user, state.assignments.of_space(space_id))


@ROUTES.get(
    "/api/v1/assignments", "List my fixed desks", {200: AssignmentsView}, query=(WHEN, OF_PERSON), problems=("forbidden",)
)  # fmt: skip
async def mine(context: RequestContext, _: None) -> web.Response:
    """Lists fixed desks across all spaces. Use `when=past` to list ended assignments."""
    state, user = await context.read_user()
    owner_id = listed_owner(state, user, context.query.get("user_id"))
    return await _listed(context, state, user, state.assignments.of_user(owner_id))


@ROUTES.get(_ONE, "Get a fixed desk", {200: AssignmentView}, problems=("assignment-not-found",))
async def get(context: RequestContext, _: None) -> web.Response:
    """Available to the desk's holder, the holder's deputies and staff."""
    state, user = await context.read_user()
    space_id, assignment_id = _ids(context)
    assignment = state.assignments.by_id.get(assignment_id)
    if assignment is None or assignment.space_id != space_id or not may_see(state, user, assignment):
        raise ApiError("assignment-not-found")
    view = assignment_view(state, assignment, context.services.replica.now_ms(), reader_id=user.id)
    return json_response(view, context.index)


@ROUTES.delete(_ONE, "End a fixed desk now", {204: None}, problems=("forbidden", "assignment-not-found"))
async def end(context: RequestContext, _: None) -> web.Response:
    """Staff only. Past days of the assignment remain in the reports."""
    return await submit_no_content(context, EndAssignment(*_ids(context)), EmptyBody())


@ROUTES.patch(
    _ONE,
    "Give a fixed desk an earlier last date",
    {200: AssignmentView},
    body=ShortenBody,
    problems=("forbidden", "assignment-not-found", "past", "not-assigned"),
    example={"until": "2026-12-31"},
)
async def shorten(context: RequestContext, body: ShortenBody) -> web.Response:
    """Staff only. To extend a fixed desk, create a new assignment that starts on the day after its last date."""
    return await _changed(context, EndAssignment(*_ids(context), _day_of(body.until, "/until")), body)


@ROUTES.post(
    _ONE + "/release",
    "Give away days of a fixed desk",
    {200: AssignmentView},
    body=DateRangeBody,
    problems=_DAYS_PROBLEMS,
    example=_DAYS_EXAMPLE,
)
async def release(context: RequestContext, body: DateRangeBody) -> web.Response:
    """Available to the desk's holder, the holder's deputies and staff. Released days go to the waitlist first; then any user can book them."""
    return await _changed(context, ReleaseDays(*_ids(context), *_days_of(body)), body)


@ROUTES.post(
    _ONE + "/reclaim",
    "Take back days that were given away",
    {200: AssignmentView},
    body=DateRangeBody,
    problems=(*_DAYS_PROBLEMS, "day-booked", "seated-elsewhere", "seated-in-another-space", "no-room"),
    example=_DAYS_EXAMPLE,
)
async def reclaim(context: RequestContext, body: DateRangeBody) -> web.Response:
    """Reclaims all of the days or none. The request fails if the desk is booked on any of the days, or if the holder has booked
    another desk for that time and may hold only one desk at a time.
    """
    return await _changed(context, ReclaimDays(*_ids(context), *_days_of(body)), body)


async def _listed(
    context: RequestContext, state: State, user: User, found: Iterable[Assignment]
) -> web.Response:
    now_ms, past = context.services.replica.now_ms(), context.query.get("when") == "past"
    items = [
        pre_encoded(assignment_view(state, assignment, now_ms, reader_id=user.id))
        async for assignment in paced(list(found), 4)
        if state.assignments.is_over(assignment, now_ms) == past and may_see(state, user, assignment)
    ]
    return json_response(AssignmentsView(items), context.index)


async def _changed(
    context: RequestContext, command: EndAssignment | ReleaseDays | ReclaimDays, body: Body
) -> web.Response:
    outcome = await submit(context, command, body, translate=_api_error)
    return json_response(_view(context, outcome), outcome.index)


def _view(context: RequestContext, outcome: Outcome) -> AssignmentView:
    assert isinstance(outcome.result, Assignment)
    replica = context.services.replica
    return assignment_view(
        replica.state, outcome.result, replica.now_ms(), reader_id=context.identity().user_id
    )


def _api_error(context: RequestContext, outcome: Outcome) -> ApiError:
    if outcome.code == "past":
        return ApiError("past", "Those dates have passed, or the fixed desk has ended.")
    if outcome.code == "unknown-space":
        return ApiError("not-found", "There is no such space.")
    return error_of(context, outcome)


def _ids(context: RequestContext) -> tuple[str, str]:
    return path_id_or_empty(context, "space_id"), path_id_or_empty(context, "assignment_id")


def _day_of(text: str, pointer: str) -> int:
    day = parse_date(text)
    if day is None:
        reason = f"must be a date such as 2026-12-01, from {FIRST_YEAR} to {LAST_YEAR}"
        raise body_error(pointer, reason)
    return day.toordinal()


def _days_of(body: DateRangeBody) -> tuple[int, int]:
    first = _day_of(body.first, "/first")
    last = first if body.last is None else _day_of(body.last, "/last")
    if not 0 <= last - first < MAX_RELEASED_DAYS:
        reason = f"must be `first` or a later date, and span at most {MAX_RELEASED_DAYS} days"
        raise body_error("/last", reason)
    return first, last
