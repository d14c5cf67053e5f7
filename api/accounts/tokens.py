"""Endpoints that create, list and revoke personal and service-account access tokens. They require a log-in session, not a token."""

from typing import Annotated

from aiohttp import web
from msgspec import Meta
from msgspec.structs import asdict

from deskraft.api.auth.access_tokens import text_of
from deskraft.api.auth.handlers import submit, submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.scopes import BY_SPACE, Scope
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.node.config.derived_secrets import hash_of
from deskraft.statemachine.accounts.service_accounts.makers import made_by
from deskraft.statemachine.accounts.tokens.model import AccessToken, MakeToken, RevokeToken
from deskraft.statemachine.limits import MAX_ID_CHARS, MAX_TOKEN_MS, MAX_TOKEN_SCOPES, MAX_TOKEN_SPACES
from deskraft.statemachine.state import State
from deskraft.wire.accounts import AccessTokensView, AccessTokenView, MadeSecretView, NewAccessTokenView

DAY_MS = 24 * 3600 * 1000


class TokenBody(Body, frozen=True, omit_defaults=True):
    """A new access token. Its permissions never exceed those of its user."""

    name: Annotated[
        str, Meta(max_length=100, pattern=r"\S", description="What the token is for.", examples=["Lights"])
    ]
    scopes: Annotated[tuple[Scope, ...], Meta(min_length=1, max_length=MAX_TOKEN_SCOPES)]
    expires_in_days: Annotated[int, Meta(ge=1, le=MAX_TOKEN_MS // DAY_MS)] = 90
    space_ids: Annotated[
        tuple[Annotated[str, Meta(max_length=MAX_ID_CHARS)], ...],
        Meta(
            max_length=MAX_TOKEN_SPACES,
            description="Restrict the token to these spaces; if empty, it works in all spaces.",
        ),
    ] = ()


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/me/tokens",
    "Create an access token",
    {201: NewAccessTokenView},
    body=TokenBody,
    problems=("too-many-tokens", "token-not-found", "unknown-space", "no-room", "forbidden"),
    step_up="log",
    example={"name": "Lights", "scopes": ["bookings:read"], "expires_in_days": 90},
)
async def make(context: RequestContext, body: TokenBody) -> web.Response:
    """The token is shown only in this response, and in a retry with the same `Idempotency-Key`."""
    if body.space_ids and (unbounded := sorted(set(body.scopes) - BY_SPACE)):
        raise body_error(
            "/space_ids", f"cannot restrict {', '.join(unbounded)}: create a separate token for those scopes"
        )
    secrets = context.services.token_secrets
    token_id = uuid7(context.services.replica.now_ms())
    scopes = tuple(sorted(set(body.scopes)))
    secret_hash = hash_of(secrets.new(token_id))
    lifetime_ms, space_ids = body.expires_in_days * DAY_MS, tuple(sorted(set(body.space_ids)))
    command = MakeToken(
        token_id, body.name, secret_hash, scopes, lifetime_ms, space_ids, service_in_path(context)
    )
    outcome = await submit(context, command, body)
    token = outcome.result
    assert isinstance(token, AccessToken)
    secret = secrets.of(token)
    # This is a retry, and the key that derived the token has since been removed from the secret file.
    if secret is None:
        raise ApiError("token-not-found")
    view = NewAccessTokenView(**asdict(token_view(token)), token=text_of(secret))
    return json_response(view, outcome.index, status=201)


@ROUTES.get("/api/v1/me/tokens", "List my access tokens", {200: AccessTokensView})
async def list_all(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    return json_response(AccessTokensView(tokens_of(state, user.id)), context.index)


@ROUTES.delete(
    "/api/v1/me/tokens/{token_id}",
    "Revoke an access token",
    {204: None},
    problems=("token-not-found", "forbidden"),
)
async def revoke(context: RequestContext, _: None) -> web.Response:
    token_id = context.request.match_info["token_id"][: MAX_ID_CHARS + 1]
    command = RevokeToken(token_id, service_in_path(context))
    return await submit_no_content(context, command, EmptyBody())


def service_in_path(context: RequestContext) -> str:
    """Return the id of the service account in the URL path, or an empty string for the caller's own tokens."""
    return context.request.match_info.get("user_id", "")[: MAX_ID_CHARS + 1]


def tokens_of(state: State, user_id: str) -> list[AccessTokenView]:
    """Return views of the user's access tokens, oldest first."""
    ids = state.accounts.tokens_by_user.get(user_id, ())
    return [token_view(state.accounts.tokens[token_id]) for token_id in ids]


def token_view(token: AccessToken) -> AccessTokenView:
    """Return the view of an access token, without its secret."""
    return AccessTokenView(
        token.id,
        token.name,
        list(token.scopes),
        instant_of_ms(token.created_at_ms),
        instant_of_ms(token.expires_at_ms),
        instant_of_ms(token.used_at_ms) if token.used_at_ms else None,
        list(token.space_ids),
    )


def secrets_made_by(state: State, user_id: str) -> tuple[MadeSecretView, ...]:
    """Return views of the service accounts' tokens that the user made."""
    return tuple(
        MadeSecretView(token.id, state.accounts.users[token.user_id].login, token.name, token.manages_people)
        for token in made_by(state, user_id)
    )
