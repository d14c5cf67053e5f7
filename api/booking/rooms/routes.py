"""The attendees of a room booking: finding members, changing the list, and declining."""

from __future__ import annotations

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import path_id, submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.booking.bookings.attendees import AttendeesBody, invitations_of
from deskraft.api.booking.bookings.routes import ATTENDEE_PROBLEMS, booking_response
from deskraft.api.booking.people_search import matching_people
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.routing.user_filters import SEARCH
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.people import directory_of, is_listed
from deskraft.api.core.views.serializers import staff_of
from deskraft.statemachine.accounts.choices.rules import is_shown
from deskraft.statemachine.accounts.registration.rules import check_registration
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.bookings.cancellation import booking_for
from deskraft.statemachine.booking.rooms.model import DeclineMeeting, SetAttendees
from deskraft.statemachine.state import State
from deskraft.wire.bookings import BookingView, PeopleView

MAX_RECENT_BOOKINGS = 200  # of the caller, whose attendees they know

_OVER = ("booking-not-found", "booking-cancelled", "booking-completed")


class DeclineBody(Body, frozen=True, omit_defaults=True):
    """What to decline; the body is optional."""

    series: Annotated[bool, Meta(description="Decline all remaining dates of the booking's series.")] = False


ROUTES = Routes()


@ROUTES.put(
    "/api/v1/bookings/{booking_id}/attendees",
    "Change who is invited to a room booking",
    {200: BookingView},
    body=AttendeesBody,
    problems=(*_OVER, *ATTENDEE_PROBLEMS, "user-not-found", "no-room"),
    example={"attendees": [{"name": "Vera Orlova", "email": "vera@example.org"}]},
)
async def set_attendees(context: RequestContext, body: AttendeesBody) -> web.Response:
    """New attendees are invited and removed ones get a cancellation. The others keep their answers."""
    booking_id = path_id(context, "booking_id", "booking-not-found")
    user_id = context.identity().user_id
    booking = booking_for(await context.read_state(), user_id, booking_id)
    organiser_id = "" if booking is None else booking.user_id
    invitations = invitations_of(context, body.attendees, body.language, organiser_id)
    return booking_response(context, await submit(context, SetAttendees(booking_id, invitations), body))


@ROUTES.post(
    "/api/v1/bookings/{booking_id}/attendees/decline",
    "Decline an invitation to a meeting",
    {200: BookingView},
    body=DeclineBody,
    body_optional=True,
    problems=_OVER,
    example={"series": True},
)
async def decline(context: RequestContext, body: DeclineBody) -> web.Response:
    """The meeting leaves the caller's bookings and calendar, and their place in the room is free."""
    booking_id = path_id(context, "booking_id", "booking-not-found")
    return booking_response(context, await submit(context, DeclineMeeting(booking_id, body.series), body))


@ROUTES.get("/api/v1/invitees", "Find users to invite", {200: PeopleView}, query=(SEARCH,))
async def find_invitees(context: RequestContext, _: None) -> web.Response:
    """At most ten. With `directory: everyone`, any user who has not opted out; in any case, those whom the caller already knows.

    These are people who share their location with the caller, deputies either way, followers, and people from the caller's meetings.
    An exact login finds any user only if registration is open, which reveals the same. Staff can find all users.
    """
    identity = context.identity()
    state = await context.read_state()
    reader = context.user_of(state, identity)
    is_staff = reader.role == "admin" or bool(staff_of(state, reader.id))
    known, is_open = _acquaintances(state, reader.id), check_registration(state, b"") is None

    def may_find(user: User, is_exact: bool) -> bool:
        return user.id != reader.id and (
            is_staff
            or is_listed(state, user.id)
            or (is_exact and is_open)
            or user.id in known
            or is_shown(state, user.id, reader.id)
        )

    matches = await matching_people(context, state, may_find)
    return json_response(
        PeopleView(matches.items, "everyone" if is_staff else directory_of(state)), context.index
    )


def _acquaintances(state: State, user_id: str) -> set[str]:
    accounts, meetings = state.accounts, state.meetings
    chosen = accounts.choices.get(user_id)
    known = {*accounts.represents.get(user_id, ()), *accounts.followers.get(user_id, ())}
    known.update(() if chosen is None else (*chosen.deputies, *chosen.colleagues))
    attended = sorted(meetings.by_member.get(user_id, ()))[-MAX_RECENT_BOOKINGS:]
    for booking_id in (*attended, *state.user_bookings(user_id)[-MAX_RECENT_BOOKINGS:]):
        if (meeting := meetings.by_booking.get(booking_id)) is not None:
            known.update(each.user_id for each in meeting.attendees)
            known.add(state.bookings.by_id[booking_id].user_id)
    return known
