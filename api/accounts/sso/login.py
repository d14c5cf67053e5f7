"""Log-in through an identity provider: the authorization code flow with PKCE.

`start` writes nothing to the Raft log. State, nonce and verifier go into an encrypted cookie, which binds them to the browser
and lets any node handle the `callback`. Each provider has its own callback URL and the cookie names the provider, so a code is
only ever sent to the provider that issued it (RFC 9700, 4.4).

Browsers are redirected only to the provider, to a route of the web page, or to a loopback port (RFC 8252). On failure the
browser receives an error code, and the reason is written to the node's log.
"""

import asyncio
import hmac
import logging
import re
import secrets
from typing import Annotated
from urllib.parse import urlencode

from aiohttp import web
from msgspec import Meta

from deskraft.api.accounts.sessions.browser import cookie_name, set_cookie, set_session_cookie
from deskraft.api.accounts.sessions.routes import tokens_response
from deskraft.api.accounts.sso.redirects import (
    allow_retry,
    end_trial,
    failure,
    flow_cookie,
    is_secure,
    provider_error,
    public_url,
    redirect,
    retry_cookie,
    to_program,
)
from deskraft.api.accounts.sso.relying_party import (
    PROVIDER_SECONDS,
    RelyingParty,
    SsoError,
)
from deskraft.api.accounts.sso.upkeep import seeded_state
from deskraft.api.accounts.sso.verification import (
    BadTokenError,
    claims_from,
    reason_of,
    redeem,
)
from deskraft.api.auth import tickets
from deskraft.api.auth.pending_login import factor_needed
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.tickets import (
    FLOW_MS,
    TICKET_MS,
    Flow,
    LinkTicket,
    ProgramTicket,
    TrialFlow,
    TrialTicket,
    s256,
)
from deskraft.api.auth.tokens import ADMINISTRATOR_IDLE_MS, idle_ms
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.endpoint import text_parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.uuid7 import uuid7
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, UnavailableError
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.sso.model import Claims, LinkIdentity, ProviderLogIn
from deskraft.statemachine.accounts.sso_settings.model import Provider
from deskraft.wire.accounts import TokensView

PATH = "/api/v1/auth/oidc"
# The `max_age` that is sent with `prompt=login` to force a fresh authentication.
REAUTHENTICATION_SECONDS = 60

_ROUTE = re.compile(r"#/[\w/?=&%.:+,-]{0,500}", re.ASCII)
_FAILURES = (SsoError, TimeoutError, UnavailableError, OutcomeUnknownError, OverloadedError)

audit = logging.getLogger("deskraft.audit")


class ProgramCodeBody(Body, frozen=True):
    """The code that the browser delivered to the native client's port, and the verifier whose hash was sent as `challenge`."""

    code: Annotated[str, Meta(max_length=32_768)]
    verifier: Annotated[str, Meta(min_length=43, max_length=128)]


ISS = text_parameter("iss", "The issuer.")
_START = (
    text_parameter(
        "next", "The page's route to open after the log-in, such as `#/mine`. Any other value is ignored."
    ),
    text_parameter("port", "For a native client: the port it listens on at 127.0.0.1.", "[1-9][0-9]{3,4}"),
    text_parameter(
        "challenge", "For a native client: the SHA-256 of its verifier, in base64url.", "[A-Za-z0-9_-]{43}"
    ),
    text_parameter("link", "The ticket for linking an account."),
    text_parameter("test", "The ticket of a test log-in."),
    text_parameter("fresh", "Ask the provider to authenticate the person again."),
    text_parameter("retry", "Set by the page when it tries again by itself."),
    text_parameter("moved", "Set by a node that sends the browser to `public_url`."),
)
_CALLBACK = (
    text_parameter("code", "The authorization code."),
    text_parameter("state", "The state from the authorization request."),
    text_parameter("error", "The provider's error, if it returns no code."),
    ISS,
)
ROUTES = Routes()


async def provider_in_path(context: RequestContext) -> Provider:
    """Return the identity provider that the URL path names. Raises `ApiError`."""
    provider = (await seeded_state(context)).sso.providers.get(context.request.match_info["provider"])
    if provider is None:
        raise ApiError("provider-not-found")
    return provider


@ROUTES.get(
    "/api/v1/auth/oidc/{provider}/start",
    "Send a browser to an identity provider",
    {302: None},
    access="public",
    query=_START,
    problems=("provider-not-found", "sso-test-ended"),
    external=True,
    outside_seconds=PROVIDER_SECONDS,
)
async def start(context: RequestContext, _: None) -> web.Response:
    """Redirects to the provider and stores the flow's state in a cookie; the cluster stores nothing. A native client passes its
    loopback `port` and a `challenge`, the base64url SHA-256 of a random verifier.
    """
    query, services, site = context.query, context.services, public_url(context)
    port, challenge = int(query.get("port", 0)), query.get("challenge", "")
    if bool(port) != bool(challenge) or port > 65535 or (port and "link" in query):
        raise parameter_error(
            "port", "must be a port number; it requires `challenge` and cannot be combined with `link`"
        )
    route = query["next"] if _ROUTE.fullmatch(query.get("next", "")) else "#/book"
    trial = _trial_ticket(context)
    for_page = not port and "link" not in query and trial is None
    if for_page and not _is_wanted(context):
        params = {"confirm": "1", "provider": context.request.match_info["provider"][:32], "next": route}
        return redirect(context, "/#/sso?" + urlencode(params, errors="replace"))
    try:
        provider = await provider_in_path(context)
        if _without_port(site) != _without_port(context.site_url) and "moved" not in query:
            # Move to the public origin first: the flow cookie must be set on the host that the provider redirects back to.
            moved = urlencode(query | {"moved": "1"})
            return redirect(context, f"{site}{PATH}/{provider.id}/start?{moved}", referrer="origin")
        session_id = _linking_session(context, provider) if "link" in query else ""
        party = services.features[RelyingParty]
        with context.waiting_outside():
            async with asyncio.timeout(party.seconds):
                endpoint = (await party.metadata(provider)).authorization_endpoint
    except _FAILURES as error:
        if trial is not None:
            return redirect(context, end_trial(context, trial, None, reason_of(error)))
        # Allow an automatic retry only for page log-ins, because any site can make the other kinds of flow fail.
        retry = [allow_retry(context)] if for_page else []
        return redirect(context, failure(context, error, port, challenge, linking="link" in query), *retry)
    state, nonce, verifier = (secrets.token_urlsafe(32) for _index in range(3))
    # Native log-ins, account linking and `fresh` log-ins must not complete without user interaction.
    reauthenticate = port or session_id or "fresh" in query
    usual_age = provider.session_hours * 3600 if services.config.web.authentication.strict_sso else 0
    redirect_uri, ends_at_ms = f"{site}{PATH}/{provider.id}/callback", services.replica.now_ms() + FLOW_MS
    flow = Flow(
        ends_at_ms,
        provider.id,
        provider.issuer,
        state,
        nonce,
        verifier,
        redirect_uri,
        route,
        port,
        challenge,
        session_id,
        REAUTHENTICATION_SECONDS if reauthenticate else usual_age,
    )
    ticket = flow if trial is None else TrialFlow(ends_at_ms, flow, trial)
    cookie = set_cookie(
        context, flow_cookie(context), tickets.write(services, ticket), FLOW_MS, is_secure(context), "Lax"
    )
    # A test log-in also forces the provider's login prompt, so that the administrator can try a colleague's account.
    location = _authorization_url(endpoint, provider, flow, request_again=bool(reauthenticate or trial))
    return redirect(context, location, cookie)


def _trial_ticket(context: RequestContext) -> TrialTicket | None:
    if "test" not in context.query:
        return None
    ticket = tickets.read(context.services, context.query["test"], TrialTicket)
    if ticket is None or ticket.provider_id != context.request.match_info["provider"]:
        raise ApiError("sso-test-ended")
    return ticket


def _authorization_url(endpoint: str, provider: Provider, flow: Flow, *, request_again: bool) -> str:
    request = {
        "response_type": "code",
        "client_id": provider.client_id,
        "redirect_uri": flow.redirect_uri,
        "scope": " ".join(dict.fromkeys(("openid", *provider.scopes))),
        "state": flow.state,
        "nonce": flow.nonce,
        "code_challenge": s256(flow.verifier),
        "code_challenge_method": "S256",
    }
    if request_again:
        request["prompt"] = "login"
    if flow.max_age:
        request["max_age"] = str(flow.max_age)
    return f"{endpoint}{'&' if '?' in endpoint else '?'}{urlencode(request)}"


@ROUTES.get(
    "/api/v1/auth/oidc/{provider}/callback",
    "Receive the browser back from an identity provider",
    {302: None},
    access="public",
    query=_CALLBACK,
    problems=("outcome-unknown",),
    external=True,
    outside_seconds=PROVIDER_SECONDS,
)
async def callback(context: RequestContext, _: None) -> web.Response:
    """Any node can handle the callback. Redirects to the page, or to the native client's port with `state` and either `code` or `error`."""
    services, secure = context.services, is_secure(context)
    cookie = context.request.cookies.get(flow_cookie(context), "")
    test = tickets.read(services, cookie, TrialFlow)
    flow = test.flow if test else tickets.read(services, cookie, Flow)
    if flow is None or not hmac.compare_digest(flow.state, context.query.get("state", "")):
        # Keep the flow cookie, so that an attacker's link cannot abort a flow in progress.
        return redirect(
            context,
            failure(
                context, SsoError("this browser has no sign-on flow with that state"), 0, "", linking=False
            ),
        )
    cookies = [set_cookie(context, flow_cookie(context), "", 0, secure, "Lax")]
    if test is not None and context.request.match_info["provider"] != flow.provider_id:
        return redirect(
            context,
            end_trial(context, test.trial, None, "the response came from a different provider"),
            *cookies,
        )
    if test is not None:
        return redirect(context, end_trial(context, test.trial, flow, provider_error(context)), *cookies)
    try:
        claims = await _verified(context, await provider_in_path(context), flow)
        if flow.port:
            ticket = ProgramTicket(services.replica.now_ms() + TICKET_MS, flow.state, flow.challenge, claims)
            location = to_program(flow.port, flow.challenge, code=tickets.write(services, ticket))
        elif flow.session_id:
            await _link(context, flow, claims)
            location = "/#/account?part=security"
        else:
            session = await _log_in(context, flow.state, claims, EmptyBody(), None)
            cookies.append(set_session_cookie(context, session, secure))
            location = f"/{flow.route}"
    except (ApiError, *_FAILURES) as error:
        if isinstance(error, ApiError) and error.code == "factor-needed":
            location = "/#/factor?" + urlencode({**(error.extra_fields or {}), "next": flow.route})
        else:
            location = failure(context, error, flow.port, flow.challenge, linking=bool(flow.session_id))
            if not flow.port and not flow.session_id:
                cookies.append(allow_retry(context))
    return redirect(context, location, *cookies)


@ROUTES.post(
    "/api/v1/auth/oidc/token",
    "Finish single sign-on for a native client",
    {200: TokensView},
    access="public",
    body=ProgramCodeBody,
    problems=(
        "sso-failed",
        "sso-not-allowed",
        "sso-approval-needed",
        "user-blocked",
        "too-many-users",
        "factor-needed",
    ),
    example={"code": "NgOBUy2AbRAPos", "verifier": "NgOBUy2AbRAPosHxUuNyXo7cWpA1qgTfEd2Kb9RsLmZ"},
)
async def token(context: RequestContext, body: ProgramCodeBody) -> web.Response:
    """Exchanges the code for session tokens. The code works once, within a minute."""
    ticket = tickets.read(context.services, body.code, ProgramTicket)
    if ticket is None or not hmac.compare_digest(ticket.challenge, s256(body.verifier)):
        raise ApiError("sso-failed")
    return tokens_response(
        context, await _log_in(context, ticket.flow_id, ticket.claims, body, context.idempotency_key())
    )


def _is_wanted(context: RequestContext) -> bool:
    """Return whether the user, and not another site, started this log-in.

    A provider with an active session shows no prompt, so another site could log the user in unnoticed. That site could also
    open the page that retries automatically, so a retry requires the cookie that a real failure sets.
    """
    request = context.request
    if "retry" in context.query and retry_cookie(context) not in request.cookies:
        return False
    if request.headers.get("Sec-Fetch-Site") not in ("cross-site", "same-site"):
        return True
    return context.services.origins.allows(request.headers.get("Referer", "").removesuffix("/"))


def _linking_session(context: RequestContext, provider: Provider) -> str:
    """Return the id of the session in the link ticket. Raises SsoError unless the browser has that session's cookie.

    Without this check, an attacker's URL could link the victim's identity to the attacker's account.
    """
    cookies = context.services.browser_cookies
    ticket = tickets.read(context.services, context.query["link"], LinkTicket)
    cookie_session_id = cookies.read(
        context.request.cookies.get(cookie_name(context, cookies.session_name, is_secure(context)), "")
    )
    if ticket is None or (ticket.provider_id, ticket.session_id) != (provider.id, cookie_session_id):
        raise SsoError("the linking ticket belongs to a different browser")
    return ticket.session_id


async def _verified(context: RequestContext, provider: Provider, flow: Flow) -> Claims:
    try:
        return claims_from(context.services, provider, await redeem(context, provider, flow, context.query))
    except BadTokenError:
        context.note_failure("log-in-failed", "", "sso-failed", provider.id)
        raise


async def _log_in(
    context: RequestContext, flow_id: str, claims: Claims, body: Body, key: str | None
) -> Session:
    state, now_ms = context.services.replica.state, context.services.replica.now_ms()
    provider, identity = (
        state.sso.providers.get(claims.provider_id),
        state.sso.identities.get((claims.provider_id, claims.subject)),
    )
    promoted = provider is not None and provider.admin_group in claims.groups
    lifetime_ms = ADMINISTRATOR_IDLE_MS if promoted else idle_ms(state, identity.user_id if identity else "")
    command = ProviderLogIn(flow_id, claims, uuid7(now_ms), uuid7(now_ms), lifetime_ms)
    # Read the login now, because the account may be erased while the command runs.
    login = state.accounts.users[identity.user_id].login if identity else ""
    outcome = await context.execute(command, scope=f"sso:{flow_id}", key=key, body=body, session_id="")
    audit.info(
        "event=log-in outcome=%s user=%s address=%s provider=%s",
        outcome.code,
        login or (claims.login if outcome.ok else "-"),
        context.client.address or "-",
        claims.provider_id,
    )
    if outcome.code == "factor-needed":
        identity = context.services.replica.state.sso.identities.get((claims.provider_id, claims.subject))
        raise factor_needed(context.services, identity.user_id if identity else "", command)
    if not isinstance(outcome.result, Session):
        context.note_failure(
            "log-in-failed", identity.user_id if identity else "", outcome.code, claims.provider_id
        )
        raise ApiError(outcome.code)
    return outcome.result


async def _link(context: RequestContext, flow: Flow, claims: Claims) -> None:
    session = context.services.replica.state.accounts.login(flow.session_id)
    if session is None:
        raise ApiError("unauthenticated")
    outcome = await context.execute(
        LinkIdentity(flow.state, claims),
        scope=session.user_id,
        key=None,
        body=EmptyBody(),
        session_id=session.id,
    )
    if not outcome.ok:
        raise ApiError(outcome.code)


def _without_port(url: str) -> str:
    return re.sub(r":[0-9]+(?=/|$)", "", url)
