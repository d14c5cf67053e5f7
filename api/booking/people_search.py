"""Finding members, for staff who book on their behalf."""

from __future__ import annotations

from collections.abc import Callable

from aiohttp import web

from deskraft.api.auth.login_names import canonical_login
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.routing.user_filters import SEARCH
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.people import person_view, searched_text
from deskraft.api.core.views.serializers import staff_of
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.accounts.users.rules import is_blocked, is_erased
from deskraft.statemachine.state import State
from deskraft.wire.bookings import PeopleView, PersonView

MAX_MATCHES = 10
_USERS_PER_TURN = 2_000

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/people/{login}",
    "Look up a user by login, for staff",
    {200: PersonView},
    problems=("forbidden", "user-not-found"),
)
async def person(context: RequestContext, _: None) -> web.Response:
    """Exact logins only."""
    found = _by_login(await _state_for_staff(context), context.request.match_info["login"])
    if found is None:
        raise ApiError("user-not-found")
    return json_response(person_view(found), context.index)


@ROUTES.get(
    "/api/v1/people",
    "Find users by name, for staff",
    {200: PeopleView},
    query=(SEARCH,),
    problems=("forbidden",),
)
async def search(context: RequestContext, _: None) -> web.Response:
    """At most ten: the exact login first, then those whose words begin like the search, then other matches.

    Blocked users and service accounts are left out. Without a search the list is empty.
    """
    found = await matching_people(context, await _state_for_staff(context), lambda *_: True)
    return json_response(found, context.index)


async def matching_people(
    context: RequestContext, state: State, may_find: Callable[[User, bool], bool]
) -> PeopleView:
    """The best matches of the query's search. `may_find` is asked about each, and whether it is the exact login."""
    words = context.query.get("search", "").split()
    exact = _by_login(state, context.request.query.get("search", "").strip())
    first = [exact] if exact is not None and _can_be_offered(state, exact) and may_find(exact, True) else []
    others: list[User] = []
    user_ids = state.accounts.user_ids
    async for start in paced(range(0, len(user_ids) if words else 0, _USERS_PER_TURN), per_turn=1):
        for user_id in user_ids.slice(start, _USERS_PER_TURN):
            user = state.accounts.users[user_id]
            text = searched_text(user)
            if (
                all(word in text for word in words)
                and user is not exact
                and _can_be_offered(state, user)
                and may_find(user, False)
            ):
                (first if all(f" {word}" in text for word in words) else others).append(user)
        if len(first) >= MAX_MATCHES:
            break
    return PeopleView([person_view(each) for each in (first + others)[:MAX_MATCHES]])


async def _state_for_staff(context: RequestContext) -> State:
    identity = context.identity()
    state = await context.read_state()
    user = context.user_of(state, identity)
    if not staff_of(state, user.id) and user.role != "admin":
        raise ApiError("forbidden", "Only staff and administrators may do this.")
    return state


def _by_login(state: State, text: str) -> User | None:
    try:
        return state.user_by_login_key(canonical_login(text)[1])
    except ApiError:  # not a valid login
        return None


def _can_be_offered(state: State, user: User) -> bool:
    return not (is_erased(user) or is_blocked(state, user.id) or user.id in state.accounts.services)
