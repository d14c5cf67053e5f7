"""Endpoints for service accounts and their access tokens. They need an administrator's session, so a token cannot create a token."""

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.accounts import tokens
from deskraft.api.auth.handlers import require_admin, submit, submit_no_content
from deskraft.api.auth.login_names import MAX_RAW_CHARACTERS, canonical_login
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import body_error
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.serializers import staff_of, user_view
from deskraft.statemachine.accounts.service_accounts.model import AddServiceAccount, RemoveServiceAccount
from deskraft.statemachine.accounts.users.model import Role, User
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.wire.accounts import NewAccessTokenView, ServiceAccountsView, ServiceAccountView, UserView


class ServiceAccountBody(Body, frozen=True):
    """An account for an API client. Tokens with `admin:` scopes need the role `admin`."""

    login: Annotated[str, Meta(max_length=MAX_RAW_CHARACTERS)]
    description: Annotated[str, Meta(max_length=200)] = ""
    role: Role = "user"
    as_deputy: Annotated[
        bool,
        Meta(
            description="As staff of a space, the account is every member's deputy there, and has none of "
            "staff's exemptions. This cannot be changed later."
        ),
    ] = False


ROUTES = Routes()


@ROUTES.get(
    "/api/v1/admin/service-accounts",
    "List service accounts",
    {200: ServiceAccountsView},
    problems=("forbidden",),
)
async def list_all(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    items = []
    for service in state.accounts.services.values():
        user = state.accounts.users[service.user_id]
        blocked, token_views = is_blocked(state, user.id), tokens.tokens_of(state, user.id)
        items.append(
            ServiceAccountView(
                id=user.id,
                login=user.login,
                role=user.role,
                description=service.description,
                blocked=blocked,
                tokens=token_views,
                as_deputy=service.as_deputy,
                staff_of=staff_of(state, user.id),
            )
        )
    return json_response(ServiceAccountsView(items), context.index)


@ROUTES.post(
    "/api/v1/admin/service-accounts",
    "Add a service account",
    {201: UserView},
    body=ServiceAccountBody,
    problems=("forbidden", "invalid-login", "login-taken", "too-many-users", "no-room"),
    step_up="log",
    example={"login": "lobby", "description": "The display in the hall"},
)
async def add(context: RequestContext, body: ServiceAccountBody) -> web.Response:
    """For a bot, set `as_deputy` and make the account staff of a space. Members' own rules then bind it."""
    if body.as_deputy and body.role == "admin":
        raise body_error("/as_deputy", "cannot be combined with the role `admin`")
    user_id = uuid7(context.services.replica.now_ms())
    command = AddServiceAccount(
        user_id, *canonical_login(body.login), body.role, body.description, body.as_deputy
    )
    outcome = await submit(context, command, body)
    assert isinstance(outcome.result, User)
    return json_response(user_view(outcome.result), outcome.index, status=201)


@ROUTES.delete(
    "/api/v1/admin/service-accounts/{user_id}",
    "Remove a service account",
    {204: None},
    problems=("forbidden", "user-not-found"),
    step_up="log",
)
async def remove(context: RequestContext, _: None) -> web.Response:
    """Revokes the account's tokens and cancels its own bookings. Bookings that the account made for other users are kept."""
    command = RemoveServiceAccount(tokens.service_in_path(context))
    return await submit_no_content(context, command, EmptyBody())


ROUTES.post(
    "/api/v1/admin/service-accounts/{user_id}/tokens",
    "Create a token for a service account",
    {201: NewAccessTokenView},
    body=tokens.TokenBody,
    problems=(
        "too-many-tokens",
        "token-not-found",
        "unknown-space",
        "person-blocked",
        "no-room",
        "forbidden",
        "user-not-found",
    ),
    step_up="log",
    example={"name": "Lights", "scopes": ["bookings:read"], "expires_in_days": 90},
)(tokens.make)
ROUTES.delete(
    "/api/v1/admin/service-accounts/{user_id}/tokens/{token_id}",
    "Revoke a token of a service account",
    {204: None},
    problems=("token-not-found", "forbidden", "user-not-found"),
)(tokens.revoke)
