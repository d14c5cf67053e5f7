"""Administration of groups and their members. Zone access belongs to the space: `api/spaces/spaces/admin.py`."""

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.accounts.warnings_response import warnings_response
from deskraft.api.auth.handlers import error_of, path_id, require_admin, submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body, EmptyBody, Name
from deskraft.api.core.routing.openapi_examples import EXAMPLE_ID
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.api.core.views.people import person_view, tidy_name
from deskraft.api.core.views.unusable_passes import Spending, usable_accounts
from deskraft.api.spaces.spaces.ended_flat_rates import FlatRatesBefore
from deskraft.api.spaces.spaces.schemas import GroupId, Title
from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup, RemoveGroup
from deskraft.statemachine.limits import MAX_GROUP_CHANGES
from deskraft.statemachine.outcomes import Outcome
from deskraft.wire.groups import GroupsView, GroupView, MembersView
from deskraft.wire.names import name_key
from deskraft.wire.spaces import PolicyWarningsView

Users = Annotated[tuple[Name, ...], Meta(max_length=MAX_GROUP_CHANGES, description="The ids of the users.")]


class GroupBody(Body, frozen=True):
    """A new group. Its id cannot be changed later."""

    id: GroupId
    name: Title


class GroupNameBody(Body, frozen=True):
    """The group's new name."""

    name: Title


class MembersBody(Body, frozen=True, omit_defaults=True):
    """The users to add to the group and to remove from it."""

    add: Users = ()
    remove: Users = ()


_NO_GROUP = "There is no such group."

ROUTES = Routes()


@ROUTES.get("/api/v1/admin/groups", "List all groups", {200: GroupsView}, problems=("forbidden",))
async def list_all(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    members = state.accounts.members
    views = [
        GroupView(group.id, group.name, len(members.get(group.id, ())))
        for group in state.accounts.groups.values()
    ]
    return json_response(GroupsView(views), context.index)


@ROUTES.get(
    "/api/v1/admin/groups/{group_id}",
    "Get a group and its members",
    {200: MembersView},
    problems=("forbidden", "not-found"),
)
async def get(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    group = state.accounts.groups.get(_group_id(context))
    if group is None:
        raise _not_there()
    users = [state.accounts.users[user_id] for user_id in state.accounts.members.get(group.id, ())]
    people = [person_view(user) for user in sorted(users, key=lambda user: user.login_key)]
    return json_response(MembersView(group.id, group.name, people), context.index)


@ROUTES.post(
    "/api/v1/admin/groups",
    "Create a group",
    {201: GroupView},
    body=GroupBody,
    problems=("group-exists", "too-many-groups", "no-room", "forbidden"),
    example={"id": "founders", "name": "Founders"},
)
async def create(context: RequestContext, body: GroupBody) -> web.Response:
    """A staff list finds a group by its id or its name, so neither may be another group's id or name."""
    name = await _checked_name(context, body.id, body.name, new=True)
    index = (await submit(context, PutGroup(body.id, name, new=True), body, translate=_api_error)).index
    location = ("Location", f"/api/v1/admin/groups/{body.id}")
    return json_response(GroupView(body.id, name, 0), index, status=201, extra=(location,))


@ROUTES.patch(
    "/api/v1/admin/groups/{group_id}",
    "Rename a group",
    {204: None},
    body=GroupNameBody,
    problems=("not-found", "group-exists", "no-room", "forbidden"),
    example={"name": "Founders of 2019"},
)
async def rename(context: RequestContext, body: GroupNameBody) -> web.Response:
    """The new name may not be another group's id or name."""
    group_id = _group_id(context)
    name = await _checked_name(context, group_id, body.name, new=False)
    outcome = await submit(context, PutGroup(group_id, name, new=False), body, translate=_api_error)
    return empty_response(outcome.index)


async def _checked_name(context: RequestContext, group_id: str, text: str, *, new: bool) -> str:
    """Return the name to store. Raises `ApiError` if it is blank, or if a list could mean another group.

    A group may keep its stored name, which another group may have too.
    """
    state, user = await require_admin(context)
    stored = state.accounts.groups.get(group_id)
    name = tidy_name(text)
    if stored is not None and name_key(name) == name_key(tidy_name(stored.name)):
        return name or stored.name
    if not name:
        raise body_error("/name", "is blank")

    key = context.idempotency_key()
    is_retry = key is not None and state.outcome_of(user.id, key) is not None
    is_refused_by_rule = new == (stored is not None)
    if is_retry or is_refused_by_rule:
        return name
    keys = {name_key(name), name_key(group_id)} if new else {name_key(name)}
    for other in state.accounts.groups.values():
        if other.id != group_id and keys & {name_key(other.id), name_key(tidy_name(other.name))}:
            detail = f"A list could confuse it with {other.name} ({other.id}). Choose another name or ID."
            raise ApiError("group-exists", detail)
    return name


@ROUTES.delete(
    "/api/v1/admin/groups/{group_id}",
    "Remove a group",
    {204: None},
    problems=("not-found", "group-in-use", "group-has-passes", "forbidden"),
)
async def remove(context: RequestContext, _: None) -> web.Response:
    outcome = await submit(context, RemoveGroup(_group_id(context)), EmptyBody(), translate=_api_error)
    return empty_response(outcome.index)


@ROUTES.post(
    "/api/v1/admin/groups/{group_id}/members",
    "Add or remove members of a group",
    {200: PolicyWarningsView, 204: None},
    body=MembersBody,
    problems=("not-found", "user-not-found", "too-many-groups", "group-full", "forbidden"),
    example={"add": [EXAMPLE_ID]},
)
async def change_members(context: RequestContext, body: MembersBody) -> web.Response:
    """The changes are applied atomically. Existing bookings are kept.

    The response has `warnings` if a user can no longer spend passes that they hold, or must pay for
    bookings of a flat rate.
    """
    user_ids = (*body.add, *body.remove)
    if len(set(user_ids)) < len(user_ids):
        raise body_error("/add", "contains the same user twice")
    if len(user_ids) > MAX_GROUP_CHANGES:
        raise body_error("/add", f"must contain at most {MAX_GROUP_CHANGES} users")
    command = ChangeGroup(_group_id(context), body.add, body.remove)
    replica = context.services.replica
    caller = replica.state.accounts.users.get(context.identity().user_id)
    # The state machine rejects the command from non-administrators.
    is_admin = caller is not None and caller.role == "admin"
    usable_before = usable_accounts(replica.state, user_ids) if is_admin else []
    flat_rates = FlatRatesBefore(replica.state, user_ids if is_admin else ())
    outcome = await submit(context, command, body, translate=_api_error)
    warnings = [*Spending(replica.state).warnings(usable_before), *await flat_rates.warnings(replica.state)]
    return warnings_response(warnings, outcome.index)


def _api_error(context: RequestContext, outcome: Outcome) -> ApiError:
    return _not_there() if outcome.code == "unknown-group" else error_of(context, outcome)


def _group_id(context: RequestContext) -> str:
    return path_id(context, "group_id", "not-found", _NO_GROUP, ascii_only=False)


def _not_there() -> ApiError:
    return ApiError("not-found", _NO_GROUP)
