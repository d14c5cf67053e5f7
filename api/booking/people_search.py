"""User search for staff who book on behalf of members."""

from aiohttp import web
from msgspec.structs import asdict

from deskraft.api.auth.person_lookup import UNKNOWN_NAME, MayKnow, everybody, people_named, person_named
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.endpoint import id_parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.routing.user_filters import SEARCH
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.hidden_zones import zones_hidden_from
from deskraft.api.core.views.people import person_view, searched_text
from deskraft.api.core.views.serializers import staff_of
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.accounts.users.rules import is_blocked, is_erased
from deskraft.statemachine.booking.policies import closed_zones
from deskraft.statemachine.state import State
from deskraft.wire.bookings import FoundPersonView, PeopleView

MAX_MATCHES = 10
_USERS_PER_TURN = 2_000

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/people/{login}",
    "Look up a user by login, address or name, for staff",
    {200: FoundPersonView},
    query=(id_parameter("space_id", "Also list the zones of this space that are closed to the user."),),
    problems=("forbidden", "user-not-found", "ambiguous-person"),
)
async def person(context: RequestContext, _: None) -> web.Response:
    """The whole login, email address or full name must match."""
    space_id = context.query.get("space_id", "")
    state = await _read_as_staff(context, space_id)
    user = person_named(state, context.request.match_info["login"])
    if user is None:
        raise ApiError("user-not-found", UNKNOWN_NAME)
    if not space_id:
        return json_response(person_view(user), context.index)
    hidden = zones_hidden_from(state, context.identity().user_id, space_id)
    zones = tuple(zone for zone in closed_zones(state, user.id, space_id) if zone not in hidden)
    return json_response(FoundPersonView(**asdict(person_view(user)), closed_zones=zones), context.index)


@ROUTES.get(
    "/api/v1/people",
    "Find users by name, for staff",
    {200: PeopleView},
    query=(SEARCH,),
    problems=("forbidden",),
)
async def search(context: RequestContext, _: None) -> web.Response:
    """Returns at most ten users: exact matches of a login, address or name, then matches at the start of words, then the others.

    Blocked users and service accounts are omitted. An empty search returns an empty list.
    """
    matches = await matching_people(context, await _read_as_staff(context), everybody)
    return json_response(matches, context.index)


async def _read_as_staff(context: RequestContext, space_id: str = "") -> State:
    """Return the current state. Raises `ApiError` unless the caller is staff, of `space_id` if it is given.

    A service account that acts as a deputy passes too, because it must find the members whom it represents.
    """
    state, user = await context.read_user()
    space_ids = staff_of(state, user.id)
    if user.role != "admin" and not space_ids:
        raise ApiError("forbidden", "Only staff and administrators may do this.")
    if user.role != "admin" and space_id and space_id not in space_ids:
        raise ApiError("forbidden", "Only the staff of the space may see this.")
    return state


async def matching_people(context: RequestContext, state: State, may_find: MayKnow) -> PeopleView:
    """Return the users that best match the `search` parameter. `may_find(user, is_exact_login)` decides whether a match is
    visible to the caller.
    """
    words = context.query.get("search", "").split()
    exact = people_named(state, context.request.query.get("search", ""), may_find)[:MAX_MATCHES]
    best = [user for user in exact if _can_be_offered(state, user)]
    others: list[User] = []
    user_ids = state.accounts.user_ids
    async for start in paced(range(0, len(user_ids) if words else 0, _USERS_PER_TURN), per_turn=1):
        for user_id in user_ids.slice(start, _USERS_PER_TURN):
            user = state.accounts.users[user_id]
            text = searched_text(user)
            if (
                all(word in text for word in words)
                and user not in exact
                and _can_be_offered(state, user)
                and may_find(user, False)
            ):
                (best if all(f" {word}" in text for word in words) else others).append(user)
        if len(best) >= MAX_MATCHES:
            break
    matches = (best + others)[:MAX_MATCHES]
    return PeopleView([person_view(user, is_known=may_find(user, False)) for user in matches])


def _can_be_offered(state: State, user: User) -> bool:
    return not (is_erased(user) or is_blocked(state, user.id) or user.id in state.accounts.services)
