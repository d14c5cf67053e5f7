"""Endpoints for checking in, for staff's reports that a person is absent or has left, and for a space's check-in rule."""

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import path_id, submit, submit_resolved
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.bookings.routes import booking_response
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.serializers import etag
from deskraft.statemachine.booking.checkin.model import CheckIn, CheckInRule, SetCheckIn
from deskraft.statemachine.booking.front_desk.model import FreeSeat, MarkNoShow
from deskraft.statemachine.limits import MAX_GRACE_MINUTES
from deskraft.wire.bookings import BookingView, CheckInView


class GraceBody(Body, frozen=True):
    """The check-in grace period."""

    grace_minutes: Annotated[
        int,
        Meta(
            ge=0,
            le=MAX_GRACE_MINUTES,
            description="How many minutes after the start a check-in is still possible; 0 turns check-in off.",
        ),
    ]


_NOT_RUNNING = (
    "booking-not-found",
    "booking-cancelled",
    "booking-requested",
    "booking-completed",
    "booking-not-begun",
)

ROUTES = Routes()


@ROUTES.post(
    "/api/v1/bookings/{booking_id}/checkin",
    "Check in",
    {200: BookingView},
    body=EmptyBody,
    problems=(
        "booking-not-found",
        "booking-cancelled",
        "booking-requested",
        "booking-completed",
        "too-early-to-check-in",
    ),
)
async def check_in(context: RequestContext, body: EmptyBody) -> web.Response:
    booking_id = path_id(context, "booking_id", "booking-not-found")
    return booking_response(context, await submit(context, CheckIn(booking_id), body))


@ROUTES.post(
    "/api/v1/bookings/{booking_id}/no-show",
    "Mark a booking as a no-show, for staff",
    {200: BookingView},
    body=EmptyBody,
    problems=("forbidden", *_NOT_RUNNING, "already-checked-in", "too-early-for-no-show"),
)
async def mark_no_show(context: RequestContext, body: EmptyBody) -> web.Response:
    """Does what the check-in timer does: the booking is released and keeps its charge. A booking that a closure or an unusable
    seat has disrupted is cancelled and refunded instead. Possible after the grace period, or after 15 minutes if there is none.
    """
    booking_id = path_id(context, "booking_id", "booking-not-found")
    return booking_response(context, await submit(context, MarkNoShow(booking_id), body))


@ROUTES.post(
    "/api/v1/bookings/{booking_id}/free",
    "Free the seat of a person who has left, for staff",
    {200: BookingView},
    body=EmptyBody,
    problems=("forbidden", *_NOT_RUNNING),
)
async def free_seat(context: RequestContext, body: EmptyBody) -> web.Response:
    """Cancels a running booking at once, and charges the slots that have begun."""
    booking_id = path_id(context, "booking_id", "booking-not-found")
    return booking_response(context, await submit(context, FreeSeat(booking_id), body))


@ROUTES.post(
    "/api/v1/admin/spaces/{space_id}/checkin",
    "Change the check-in rule of a space",
    {200: CheckInView},
    body=GraceBody,
    problems=("forbidden", "not-found", "no-room"),
    example={"grace_minutes": 15},
)
async def set_rule(context: RequestContext, body: GraceBody) -> web.Response:
    space_id = context.request.match_info["space_id"]
    outcome = await submit_resolved(
        context,
        body,
        lambda state: SetCheckIn(space_id, body.grace_minutes) if space_id in state.spaces.by_id else None,
        "not-found",
    )
    rule = outcome.result
    assert isinstance(rule, CheckInRule)
    view = CheckInView(rule.space_id, rule.grace_minutes, rule.revision)
    return json_response(view, outcome.index, extra=(etag(rule.revision),))


@ROUTES.get(
    "/api/v1/spaces/{space_id}/checkin",
    "Get the check-in rule of a space",
    {200: CheckInView},
    access="public",
    problems=("not-found",),
)
async def get_rule(context: RequestContext, _: None) -> web.Response:
    state = await context.read_state()
    space_id = context.request.match_info["space_id"]
    if space_id not in state.spaces.by_id:
        raise ApiError("not-found")
    rule = state.check_ins.rules.get(space_id)
    if rule is None:
        return json_response(CheckInView(space_id, 0, None), context.index)
    view = CheckInView(space_id, rule.grace_minutes, rule.revision)
    return json_response(view, context.index, extra=(etag(rule.revision),))
