"""Provider-initiated log-out: OpenID Connect Back-Channel Logout 1.0 and Front-Channel Logout 1.0.

A front-channel request comes from a frame on the provider's page and carries no Deskraft cookie, so `sid` is its only
credential. Neither channel lets an unauthenticated caller write to the Raft log.
"""

import asyncio
from urllib.parse import parse_qs

import jwt
from aiohttp import web

from deskraft.api.accounts.sso.claims import identifier
from deskraft.api.accounts.sso.login import ISS, provider_in_path
from deskraft.api.accounts.sso.redirects import log_failure
from deskraft.api.accounts.sso.relying_party import (
    PROVIDER_SECONDS,
    Json,
    ProviderDownError,
    RelyingParty,
    SsoError,
)
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.tickets import s256
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.endpoint import text_parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response
from deskraft.statemachine.accounts.sso.model import ProviderLogOut

LOGOUT_EVENT = "http://schemas.openid.net/event/backchannel-logout"


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/auth/oidc/{provider}/backchannel-logout",
    "Receive a provider's back-channel log-out",
    {200: None},
    access="public",
    keyed=False,
    problems=(
        "provider-not-found",
        "provider-unavailable",
        "bad-request",
        "body-too-large",
        "request-timeout",
    ),
    outside_seconds=PROVIDER_SECONDS,
)
async def back_channel(context: RequestContext, _: None) -> web.Response:
    """Ends the sessions with the logout token's `sid`. Without a `sid`, ends all sessions that the token's `sub` opened through
    this provider.
    """
    form = parse_qs((await context.read_bytes()).decode("ascii", "replace"))
    provider, services = await provider_in_path(context), context.services
    token = form.get("logout_token", [""])[0]
    try:
        with context.waiting_outside():
            async with asyncio.timeout(services.features[RelyingParty].seconds):
                claims = await services.features[RelyingParty].verify(provider, token, is_id_token=False)
        _check_type(token, strict=services.config.web.authentication.strict_sso)
        command = _command(provider.id, claims)
    except (ProviderDownError, TimeoutError) as error:
        log_failure(context, error)
        raise ApiError("provider-unavailable") from error
    except SsoError as error:
        log_failure(context, error)
        raise ApiError("bad-request", "`logout_token` is missing or not valid.") from error
    return await _log_out(context, None if command.token_id in services.replica.state.sso.used else command)


@ROUTES.get(
    "/api/v1/auth/oidc/{provider}/frontchannel-logout",
    "Receive a provider's front-channel log-out",
    {200: None},
    access="public",
    query=(ISS, text_parameter("sid", "The provider's session.")),
    external=True,
    problems=("provider-not-found", "outcome-unknown", "deadline-passed"),
)
async def front_channel(context: RequestContext, _: None) -> web.Response:
    provider, sid = await provider_in_path(context), context.query.get("sid", "")
    has_session = (
        context.query.get("iss", provider.issuer) == provider.issuer
        and (provider.id, sid) in context.services.replica.state.sso.by_sid
    )
    return await _log_out(
        context, ProviderLogOut(provider.id, subject="", sid=sid, token_id="") if has_session else None
    )


def _check_type(token: str, *, strict: bool) -> None:
    """Check the type of a verified token. The standard only recommends `logout+jwt`, so an untyped token passes unless `strict`."""
    kind = str(jwt.get_unverified_header(token).get("typ", "jwt")).lower().removeprefix("application/")
    if kind != "logout+jwt" and (strict or kind != "jwt"):
        raise SsoError("invalid token claim: typ")


def _command(provider_id: str, claims: Json) -> ProviderLogOut:
    subject, sid, token_id = (identifier(claims, name) for name in ("sub", "sid", "jti"))
    events = claims.get("events")
    if (
        not isinstance(events, dict)
        or LOGOUT_EVENT not in events
        or "nonce" in claims
        or not token_id
        or not (subject or sid)
    ):
        raise SsoError("the token is not a logout token")
    return ProviderLogOut(provider_id, subject, sid, s256(f"{provider_id} {token_id}"))


async def _log_out(context: RequestContext, command: ProviderLogOut | None) -> web.Response:
    if command is not None:
        await context.execute(command, scope="sso", key=None, body=EmptyBody(), session_id="")
    return empty_response(context.index, status=200)
