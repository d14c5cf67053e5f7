"""User preferences: favourite seats, deputies, visibility and followed colleagues."""

from typing import Annotated, Literal

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import submit_no_content, submit_resolved
from deskraft.api.auth.login_names import login_key_of
from deskraft.api.auth.person_lookup import UNKNOWN_NAME, MayKnow, known_to, person_named
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.json_encoding import pre_encoded
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body, Name
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.api.core.views.hidden_zones import is_hidden
from deskraft.api.core.views.people import person_view, shown_to
from deskraft.api.core.views.serializers import is_retired
from deskraft.node.contacts import Contacts
from deskraft.statemachine.accounts.choices.model import Follow, SetDeputies, SetFavourites, ShowTo
from deskraft.statemachine.accounts.choices.rules import is_shown
from deskraft.statemachine.accounts.registration.rules import check_registration
from deskraft.statemachine.limits import MAX_ADDRESS_CHARS, MAX_COLLEAGUES, MAX_DEPUTIES, MAX_FAVOURITES
from deskraft.statemachine.state import State
from deskraft.wire.bookings import (
    ColleaguesView,
    DeputiesView,
    FavouritesView,
    FavouriteView,
    PersonView,
    VisibilityView,
)

PersonName = Annotated[str, Meta(min_length=1, max_length=MAX_ADDRESS_CHARS)]


class SeatBody(Body, frozen=True):
    """A seat, identified by its space id and seat id."""

    space_id: Name
    seat_id: Name


class FavouritesBody(Body, frozen=True):
    """The caller's favourite seats, in order of preference. Replaces the stored list."""

    seats: Annotated[tuple[SeatBody, ...], Meta(max_length=MAX_FAVOURITES)]


class DeputiesBody(Body, frozen=True):
    """The logins, email addresses or full names of the users who may book, move and cancel for the caller. Replaces the stored list."""

    logins: Annotated[tuple[PersonName, ...], Meta(max_length=MAX_DEPUTIES, examples=[["bob"]])]


class ColleaguesBody(Body, frozen=True):
    """The colleagues whose bookings the caller is notified of. Each colleague's seat must be visible to the caller."""

    logins: Annotated[tuple[PersonName, ...], Meta(max_length=MAX_COLLEAGUES, examples=[["bob"]])]


class VisibilityBody(Body, frozen=True):
    """The users who can see where the caller sits, besides staff: nobody, members of the caller's groups, or every user."""

    shown_to: Literal["nobody", "groups", "everybody"]


ROUTES = Routes()


@ROUTES.get("/api/v1/me/favourites", "List my favourite seats", {200: FavouritesView})
async def get_favourites(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    return json_response(FavouritesView(favourites_of(state, user.id)), context.index)


def favourites_of(state: State, user_id: str) -> list[FavouriteView]:
    """Return the user's favourite seats, omitting seats that are hidden or no longer bookable."""
    preferences = state.accounts.choices.get(user_id)
    views = []
    for space_id, seat_id in () if preferences is None else preferences.favourites:
        if is_hidden(state, user_id, space_id, seat_id):
            continue
        space = state.spaces.by_id.get(space_id)
        seats = () if space is None or is_retired(state, space_id) else space.seats
        views += [FavouriteView(space_id, seat_id, seat.label) for seat in seats if seat.id == seat_id]
    return views


@ROUTES.put(
    "/api/v1/me/favourites",
    "Set my favourite seats",
    {204: None},
    body=FavouritesBody,
    problems=("unknown-space", "unknown-seat", "no-room"),
    example={"seats": [{"space_id": "hq", "seat_id": "A1"}]},
)
async def set_favourites(context: RequestContext, body: FavouritesBody) -> web.Response:
    seats = tuple((seat.space_id, seat.seat_id) for seat in body.seats)
    if len(set(seats)) < len(seats):
        raise body_error("/seats", "contains the same seat twice")
    state, user = await context.read_user()
    if any(is_hidden(state, user.id, *seat) for seat in seats):
        raise ApiError("unknown-seat")
    return await submit_no_content(context, SetFavourites(seats), body)


@ROUTES.get("/api/v1/me/deputies", "List my deputies, and the people I can book for", {200: DeputiesView})
async def get_deputies(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    # Unbounded, because any number of users may name the caller as their deputy.
    named_by = state.accounts.represents
    represents = [
        pre_encoded(_person(state, owner_id))
        async for owner_id in paced(list(named_by.get(user.id, ())))
        if owner_id in named_by.get(user.id, ())
    ]
    return json_response(DeputiesView(deputies_of(state, user.id), represents), context.index)


def deputies_of(state: State, user_id: str) -> list[PersonView]:
    """Return the deputies who may book for the user."""
    preferences = state.accounts.choices.get(user_id)
    deputies = () if preferences is None else preferences.deputies
    contacts = Contacts(state, user_id)
    return [
        person_view(state.accounts.users[deputy_id], is_known=contacts.knows(deputy_id))
        for deputy_id in deputies
        if deputy_id not in state.accounts.erasing
    ]


def _person(state: State, user_id: str) -> PersonView:
    return person_view(state.accounts.users[user_id])


@ROUTES.put(
    "/api/v1/me/deputies",
    "Set who can book for me",
    {204: None},
    body=DeputiesBody,
    problems=("user-not-found", "ambiguous-person", "no-room"),
    example={"logins": ["bob"]},
)
async def set_deputies(context: RequestContext, body: DeputiesBody) -> web.Response:
    """Replaces the caller's deputies. Each is named by a whole login, email address or full name.

    Except by login while registration is open, the caller can add only users who are already visible to them: users in the directory, and
    the contacts that `GET /api/v1/invitees` finds. Any other login gets the same response as an unknown
    login.
    """
    try:
        return await _name_people(context, body, SetDeputies)
    except ApiError as refusal:
        if refusal.code != "user-not-found":
            raise
        if check_registration(context.services.replica.state, b"") is None:
            raise ApiError(refusal.code, UNKNOWN_NAME) from None
        detail = (
            "No user with that login is visible to you. Check the login, or ask them to share where they sit."
        )
        raise ApiError(refusal.code, detail) from None


@ROUTES.get("/api/v1/me/colleagues", "List the colleagues I follow, and my followers", {200: ColleaguesView})
async def get_colleagues(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    followers = [_person(state, follower_id) for follower_id in state.accounts.followers.get(user.id, ())]
    return json_response(ColleaguesView(colleagues_of(state, user.id), followers), context.index)


def colleagues_of(state: State, user_id: str) -> list[PersonView]:
    """Return the colleagues whom the user follows."""
    preferences = state.accounts.choices.get(user_id)
    return [
        _person(state, colleague_id)
        for colleague_id in (() if preferences is None else preferences.colleagues)
    ]


@ROUTES.put(
    "/api/v1/me/colleagues",
    "Choose the colleagues I follow",
    {204: None},
    body=ColleaguesBody,
    problems=("user-not-found", "ambiguous-person", "too-many-notifications", "no-room"),
    example={"logins": ["bob"]},
)
async def set_colleagues(context: RequestContext, body: ColleaguesBody) -> web.Response:
    """Replaces the colleagues whom the caller follows. A hidden user gets the same response as an unknown login.

    Each colleague must share their location with the caller. A colleague's bookings within five minutes produce one event.
    """
    try:
        return await _name_people(context, body, Follow)
    except ApiError as refusal:
        if refusal.code != "user-not-found":
            raise
        raise ApiError(refusal.code, "No user with that login shares where they sit with you.") from None


async def _name_people(
    context: RequestContext, body: DeputiesBody | ColleaguesBody, command: type[SetDeputies | Follow]
) -> web.Response:
    own_id = context.identity().user_id

    def build_command(state: State) -> SetDeputies | Follow | None:
        ids = []
        choices = state.accounts.choices.get(own_id)
        listed = () if choices is None else choices.colleagues if command is Follow else choices.deputies
        may_name = _may_name(state, own_id, command)
        for number, text in enumerate(body.logins):
            # The login of a person who is already on the list keeps its meaning, whoever else has it as an address.
            user = state.user_by_login_key(login_key_of(text))
            if user is None or user.id not in listed:
                user = person_named(state, text, may_name)
            if user is None:
                return None
            if user.id == own_id or user.id in ids:
                reason = "must not be your own login" if user.id == own_id else "is listed twice"
                raise body_error(f"/logins/{number}", reason)
            ids.append(user.id)
        return command(tuple(ids))

    outcome = await submit_resolved(context, body, build_command, "user-not-found")
    return empty_response(outcome.index)


def _may_name(state: State, own_id: str, command: type[SetDeputies | Follow]) -> MayKnow:
    """Return the test of whether the response may reveal to the caller that a user exists."""
    caller = state.accounts.users.get(own_id)
    if command is SetDeputies and caller is not None:
        return known_to(state, caller)
    choices = state.accounts.choices.get(own_id)
    named_ids = (own_id, *(choices.colleagues if choices else ()))
    return lambda user, _by_login: user.id in named_ids or is_shown(state, user.id, own_id)


@ROUTES.get("/api/v1/me/visibility", "Get who sees where I sit", {200: VisibilityView})
async def get_visibility(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    return json_response(VisibilityView(shown_to(state, user.id)), context.index)


@ROUTES.put(
    "/api/v1/me/visibility",
    "Set who sees where I sit",
    {204: None},
    body=VisibilityBody,
    problems=("no-room",),
    example={"shown_to": "groups"},
)
async def set_visibility(context: RequestContext, body: VisibilityBody) -> web.Response:
    command = ShowTo("" if body.shown_to == "nobody" else body.shown_to)
    return await submit_no_content(context, command, body)
