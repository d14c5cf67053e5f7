"""Endpoints for room booking attendees: search for users to invite, change the list, and decline an invitation."""

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import path_id, submit
from deskraft.api.auth.person_lookup import known_to
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import managed_booking
from deskraft.api.booking.bookings.attendees import (
    AttendeeEditBody,
    AttendeesBody,
    as_one_list,
    edit_of,
    invitations_of,
)
from deskraft.api.booking.bookings.routes import ATTENDEE_PROBLEMS, booking_response
from deskraft.api.booking.bookings.schemas import Subject
from deskraft.api.booking.people_search import matching_people
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.routing.user_filters import SEARCH
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.people import directory_of
from deskraft.api.core.views.serializers import staff_of
from deskraft.statemachine.booking.attendee_edits.model import EditAttendees, NewSubject
from deskraft.statemachine.booking.rooms.model import DeclineMeeting, SetAttendees
from deskraft.wire.bookings import BookingView, PeopleView

_OVER = ("booking-not-found", "booking-cancelled", "booking-completed")


class DeclineBody(Body, frozen=True, omit_defaults=True):
    """Options for declining an invitation. The body is optional."""

    series: Annotated[bool, Meta(description="Decline all remaining dates of the booking's series.")] = False


class MeetingEditBody(AttendeeEditBody, frozen=True, omit_defaults=True):
    """Additions to the attendees, removals, and a new title. Everybody else stays on the list."""

    subject: Annotated[
        Subject | None,
        Meta(description="The new title. It needs rules version 13. Omitted: it is unchanged."),
    ] = None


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
    """New attendees are invited, and removed attendees get a cancellation. The remaining attendees keep their responses."""
    booking_id = path_id(context, "booking_id", "booking-not-found")
    state = await context.read_state()
    booking = managed_booking(state, context.unchecked_user(state), booking_id)
    organiser_id = "" if booking is None else booking.user_id
    invitations = await invitations_of(
        context, body.attendees, body.language, organiser_id, () if booking is None else (booking.id,)
    )
    return booking_response(context, await submit(context, SetAttendees(booking_id, invitations), body))


@ROUTES.patch(
    "/api/v1/bookings/{booking_id}/attendees",
    "Add or remove attendees of a room booking",
    {200: BookingView},
    body=MeetingEditBody,
    problems=(*_OVER, *ATTENDEE_PROBLEMS, "forbidden", "user-not-found", "no-room"),
    example={"add_attendees": [{"name": "Vera Orlova", "email": "vera@example.org"}]},
)
async def edit_attendees(context: RequestContext, body: MeetingEditBody) -> web.Response:
    """The changes apply to the list as it is then, so they undo no other change.

    If the list is refused, the title stays too. Withheld emails to guests are tried again.
    """
    booking_id = path_id(context, "booking_id", "booking-not-found")
    state = await context.read_state()
    booking = managed_booking(state, context.unchecked_user(state), booking_id)
    organiser_id, booking_ids = ("", ()) if booking is None else (booking.user_id, (booking.id,))
    edit = await edit_of(context, body, organiser_id, booking_ids)
    subject = None if body.subject is None else NewSubject(body.subject)
    whole = None if subject else as_one_list(state, [booking] if booking else [], edit)
    command = EditAttendees(booking_id, edit, subject) if whole is None else SetAttendees(booking_id, whole)
    return booking_response(context, await submit(context, command, body))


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
    """Removes the meeting from the caller's bookings and calendar, and frees the caller's place in the room."""
    booking_id = path_id(context, "booking_id", "booking-not-found")
    return booking_response(context, await submit(context, DeclineMeeting(booking_id, body.series), body))


@ROUTES.get("/api/v1/invitees", "Find users to invite", {200: PeopleView}, query=(SEARCH,))
async def find_invitees(context: RequestContext, _: None) -> web.Response:
    """Returns at most ten users. With `directory: everyone`, the search covers every user who has not opted out.

    It always covers the caller's contacts: users who share their location with the caller, follow the caller,
    made the caller their deputy or invited the caller, and the other contacts whom such an organiser invited.
    A whole email address finds its owner among these users. Staff can find all users.

    While registration is open, which already reveals the logins, an exact login matches any user. The full
    name is then omitted, also after the caller has invited that user or named them as a deputy.
    """
    state, reader = await context.read_user()
    is_staff = reader.role == "admin" or bool(staff_of(state, reader.id))
    may_know = known_to(state, reader)
    matches = await matching_people(
        context, state, lambda user, by_login: user.id != reader.id and may_know(user, by_login)
    )
    return json_response(
        PeopleView(matches.items, "everyone" if is_staff else directory_of(state)), context.index
    )
