"""Logging in by an identity provider: the authorization code flow with PKCE.

`start` writes nothing to the log: state, nonce and verifier go into an encrypted cookie, which binds them to the browser and lets any node take the
`callback`. Each provider has its own callback and the cookie names it, so no code goes to another provider than it came from (RFC 9700, 4.4).

Browsers are sent to the provider, to a route of the page, or to a port of their own machine (RFC 8252), and nowhere else. They receive the code of a
failure; the reason is in the node's log.
"""

from __future__ import annotations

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
from deskraft.api.accounts.sessions.routes import tokens_answer
from deskraft.api.accounts.sso.claims import claims_of, identifier, needs_userinfo
from deskraft.api.accounts.sso.relying_party import (
    LEEWAY_SECONDS,
    Json,
    ProviderDownError,
    RelyingParty,
    SsoError,
)
from deskraft.api.accounts.sso.upkeep import seeded_state
from deskraft.api.auth import tickets
from deskraft.api.auth.pending_login import factor_needed
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.tickets import FLOW_MS, TICKET_MS, Flow, LinkTicket, ProgramTicket, s256
from deskraft.api.auth.tokens import ADMINISTRATOR_IDLE_MS, idle_ms
from deskraft.api.core.bodies import Body, EmptyBody
from deskraft.api.core.endpoint import text_parameter
from deskraft.api.core.problems import Refusal, parameter_refusal
from deskraft.api.core.responses import empty_answer
from deskraft.api.core.routes import Routes
from deskraft.api.core.uuid7 import uuid7
from deskraft.node.config.sealing import unseal
from deskraft.node.replica import OutcomeUnknownError, OverloadedError, UnavailableError
from deskraft.statemachine.accounts.display_names.model import DISPLAY_NAMES_VERSION
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.sso.model import Claims, LinkIdentity, ProviderLogIn
from deskraft.statemachine.accounts.sso_settings.model import Provider
from deskraft.wire.accounts import TokensView

PATH = "/api/v1/auth/oidc"
MAX_LOGGED_CHARACTERS = 300
REAUTHENTICATION_SECONDS = 60  # `max_age` beside `prompt=login`

_ROUTE = re.compile(r"#/[\w/?=&%.:+,-]{0,500}", re.ASCII)
_FAILURES = (SsoError, TimeoutError, UnavailableError, OutcomeUnknownError, OverloadedError)

audit = logging.getLogger("deskraft.audit")


class ProgramCodeBody(Body, frozen=True):
    """What the browser has brought to the program's port, and the secret whose hash was `challenge`."""

    code: Annotated[str, Meta(max_length=32_768)]
    verifier: Annotated[str, Meta(min_length=43, max_length=128)]


ISS = text_parameter("iss", "The issuer.")
_START = (
    text_parameter("next", "The route of the page afterwards, such as `#/mine`. Anything else is ignored."),
    text_parameter("port", "For a program: where it listens on 127.0.0.1.", "[1-9][0-9]{3,4}"),
    text_parameter("challenge", "For a program: SHA-256 of its verifier, in base64url.", "[A-Za-z0-9_-]{43}"),
    text_parameter("link", "The ticket for linking an account."),
    text_parameter("fresh", "Ask the provider to authenticate the person again."),
    text_parameter("retry", "Set by the page when it tries again by itself."),
    text_parameter("moved", "Set by a node that sends the browser to `public_url`."),
)
_CALLBACK = (
    text_parameter("code", "The authorization code."),
    text_parameter("state", "As it was sent."),
    text_parameter("error", "Why the provider gives no code."),
    ISS,
)
CALLS = Routes()


def public_origin(context: RequestContext) -> str:
    """Where providers send people back to."""
    return context.services.config.web.public_url or context.client.origin


async def provider_in_path(context: RequestContext) -> Provider:
    """The provider that is meant. Raises `Refusal`."""
    provider = (await seeded_state(context)).sso.providers.get(context.request.match_info["provider"])
    if provider is None:
        raise Refusal("provider-not-found")
    return provider


@CALLS.get(
    "/api/v1/auth/oidc/{provider}/start",
    "Send a browser to an identity provider",
    {302: None},
    access="public",
    query=_START,
    problems=("provider-not-found",),
    external=True,
)
async def start(context: RequestContext, _: None) -> web.Response:
    """Redirects to the provider, with the flow in a cookie; nothing is written to the log. A program passes its loopback `port` and
    a `challenge`, the base64url SHA-256 of a random verifier.
    """
    query, services, origin = context.query, context.services, public_origin(context)
    port, challenge = int(query.get("port", 0)), query.get("challenge", "")
    if bool(port) != bool(challenge) or port > 65535 or (port and "link" in query):
        raise parameter_refusal("port", "must be a port, with challenge and without link")
    route = query["next"] if _ROUTE.fullmatch(query.get("next", "")) else "#/book"
    for_page = not port and "link" not in query
    if for_page and not _is_wanted(context):
        asked = {"confirm": "1", "provider": context.request.match_info["provider"][:32], "next": route}
        return _redirect(context, "/#/sso?" + urlencode(asked, errors="replace"))
    try:
        provider = await provider_in_path(context)
        if _without_port(origin) != _without_port(context.client.origin) and "moved" not in query:
            # The cookie has to be of the host that the browser comes back to.
            moved = urlencode(query | {"moved": "1"})
            return _redirect(context, f"{origin}{PATH}/{provider.id}/start?{moved}", referrer="origin")
        session_id = _linking_session(context, provider) if "link" in query else ""
        async with asyncio.timeout(min(services.features[RelyingParty].seconds, context.remaining_seconds())):
            endpoint = (await services.features[RelyingParty].metadata(provider)).authorization_endpoint
    except _FAILURES as error:
        retry = [_allow_retry(context)] if for_page else []  # any site can make the other starts fail
        return _redirect(context, _failure(context, error, port, challenge, linking="link" in query), *retry)
    state, nonce, verifier = (secrets.token_urlsafe(32) for _each in range(3))
    anew = port or session_id or "fresh" in query  # none of these may happen unnoticed
    usual_age = provider.session_hours * 3600 if services.config.web.authentication.strict_sso else 0
    redirect_uri, ends_at_ms = f"{origin}{PATH}/{provider.id}/callback", services.replica.now_ms() + FLOW_MS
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
        REAUTHENTICATION_SECONDS if anew else usual_age,
    )
    request = {
        "response_type": "code",
        "client_id": provider.client_id,
        "redirect_uri": redirect_uri,
        "scope": " ".join(dict.fromkeys(("openid", *provider.scopes))),
        "state": state,
        "nonce": nonce,
        "code_challenge": s256(verifier),
        "code_challenge_method": "S256",
    }
    if anew:
        request["prompt"] = "login"
    if flow.max_age:
        request["max_age"] = str(flow.max_age)
    cookie = set_cookie(
        _flow_cookie(context), tickets.write(services, flow), FLOW_MS, _is_secure(context), "Lax"
    )
    return _redirect(context, f"{endpoint}{'&' if '?' in endpoint else '?'}{urlencode(request)}", cookie)


@CALLS.get(
    "/api/v1/auth/oidc/{provider}/callback",
    "Where the provider sends it back",
    {302: None},
    access="public",
    query=_CALLBACK,
    problems=("outcome-unknown",),
    external=True,
)
async def callback(context: RequestContext, _: None) -> web.Response:
    """Works on any node. Redirects to the page, or to the program's port with `state` and `code` or `error`."""
    services, secure = context.services, _is_secure(context)
    flow = tickets.read(services, context.request.cookies.get(_flow_cookie(context), ""), Flow)
    if flow is None or not hmac.compare_digest(flow.state, context.query.get("state", "")):
        # The cookie stays: an attacker's link must not end a flow that is under way.
        return _redirect(
            context,
            _failure(context, SsoError("this browser has no flow with that state"), 0, "", linking=False),
        )
    cookies = [set_cookie(_flow_cookie(context), "", 0, secure, "Lax")]
    try:
        provider = await provider_in_path(context)
        async with asyncio.timeout(min(services.features[RelyingParty].seconds, context.remaining_seconds())):
            claims = await _verified(context, provider, flow)
        if flow.port:
            ticket = ProgramTicket(services.replica.now_ms() + TICKET_MS, flow.state, flow.challenge, claims)
            location = _to_program(flow.port, flow.challenge, code=tickets.write(services, ticket))
        elif flow.session_id:
            await _link(context, flow, claims)
            location = "/#/account"
        else:
            session = await _log_in(context, flow.state, claims, EmptyBody(), None)
            cookies.append(set_session_cookie(context, session, secure))
            location = f"/{flow.route}"
    except (Refusal, *_FAILURES) as error:
        if isinstance(error, Refusal) and error.code == "factor-needed":
            location = "/#/factor?" + urlencode({**(error.members or {}), "next": flow.route})
        else:
            location = _failure(context, error, flow.port, flow.challenge, linking=bool(flow.session_id))
            if not flow.port and not flow.session_id:
                cookies.append(_allow_retry(context))
    return _redirect(context, location, *cookies)


@CALLS.post(
    "/api/v1/auth/oidc/token",
    "Finish a program's single sign-on",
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
    """The code works once, within a minute."""
    ticket = tickets.read(context.services, body.code, ProgramTicket)
    if ticket is None or not hmac.compare_digest(ticket.challenge, s256(body.verifier)):
        raise Refusal("sso-failed")
    return tokens_answer(
        context, await _log_in(context, ticket.flow_id, ticket.claims, body, context.idempotency_key())
    )


def _is_wanted(context: RequestContext) -> bool:
    """Whether the person began this log-in. A provider that knows them asks nothing, so another site could log them in unnoticed.

    That site could also open the page that tries again by itself: so a retry needs the cookie of a real failure.
    """
    request = context.request
    if "retry" in context.query and _retry_cookie(context) not in request.cookies:
        return False
    if request.headers.get("Sec-Fetch-Site") not in ("cross-site", "same-site"):
        return True
    return context.services.origins.allows(request.headers.get("Referer", "").removesuffix("/"))


def _allow_retry(context: RequestContext) -> tuple[str, str]:
    return set_cookie(_retry_cookie(context), "1", TICKET_MS, _is_secure(context), "Lax")


def _retry_cookie(context: RequestContext) -> str:
    return f"{_flow_cookie(context)}.retry"


def _linking_session(context: RequestContext, provider: Provider) -> str:
    """The browser must hold the ticket's session, or an attacker's link would tie its reader to the attacker's account."""
    cookies = context.services.browser_cookies
    ticket = tickets.read(context.services, context.query["link"], LinkTicket)
    held = cookies.read(
        context.request.cookies.get(cookie_name(cookies.session_name, _is_secure(context)), "")
    )
    if ticket is None or (ticket.provider_id, ticket.session_id) != (provider.id, held):
        raise SsoError("the ticket for linking is not this browser's")
    return ticket.session_id


async def _verified(context: RequestContext, provider: Provider, flow: Flow) -> Claims:
    query, services = context.query, context.services
    if (flow.provider_id, flow.issuer) != (provider.id, provider.issuer):
        raise SsoError("the flow was begun with another provider")
    if flow.state in services.replica.state.sso.used:
        raise SsoError("the flow was used before")
    if "error" in query or "code" not in query:
        raise SsoError(f"the provider has refused: {query.get('error')}")
    promised = (
        await services.features[RelyingParty].metadata(provider)
    ).authorization_response_iss_parameter_supported
    if query.get("iss", None if promised else provider.issuer) != provider.issuer:
        raise SsoError("the answer is not from that issuer")  # RFC 9207
    secret = b"" if provider.secret is None else unseal(services.secret, provider.secret, provider.issuer)
    if secret is None:
        raise SsoError("the secret file does not open the client secret: enter it again")
    grant = await services.features[RelyingParty].exchange(
        provider, secret.decode(errors="replace"), query["code"], flow.verifier, flow.redirect_uri
    )
    try:
        said = await services.features[RelyingParty].verify(provider, grant.id_token, is_id_token=True)
        subject = _subject(said, flow)
        _check_age(said, flow, strict=services.config.web.authentication.strict_sso)
    except SsoError:  # only from here on: anybody can cause the earlier errors without the provider
        context.note_failure("log-in-failed", "", "sso-failed", provider.id)
        raise
    lacks = needs_userinfo(
        provider, said, is_known=(provider.id, subject) in services.replica.state.sso.identities
    )
    return claims_of(
        provider,
        said,
        await services.features[RelyingParty].userinfo(provider, grant, subject) if lacks else {},
        with_name=services.replica.state.version >= DISPLAY_NAMES_VERSION,
    )


def _check_age(said: Json, flow: Flow, *, strict: bool) -> None:
    at, began = said.get("auth_time"), (flow.ends_at_ms - FLOW_MS) / 1000
    if not at and strict:
        raise SsoError("the token lacks auth_time, which strict_sso requires")
    if at and flow.max_age and at < began - flow.max_age - LEEWAY_SECONDS:
        raise SsoError("the provider has ignored max_age: auth_time is too old")


def _subject(said: Json, flow: Flow) -> str:
    subject = identifier(said, "sub")
    if said.get("nonce") != flow.nonce or not subject:
        raise SsoError("wrong in the token: nonce or sub")
    return subject


async def _log_in(
    context: RequestContext, flow_id: str, claims: Claims, body: Body, key: str | None
) -> Session:
    state, now_ms = context.services.replica.state, context.services.replica.now_ms()
    provider, known = (
        state.sso.providers.get(claims.provider_id),
        state.sso.identities.get((claims.provider_id, claims.subject)),
    )
    promoted = provider is not None and provider.admin_group in claims.groups
    lifetime_ms = ADMINISTRATOR_IDLE_MS if promoted else idle_ms(state, known.user_id if known else "")
    command = ProviderLogIn(flow_id, claims, uuid7(now_ms), uuid7(now_ms), lifetime_ms)
    login = state.accounts.users[known.user_id].login if known else ""  # the account may be erased meanwhile
    outcome = await context.execute(command, scope=f"sso:{flow_id}", key=key, body=body, session_id="")
    audit.info(
        "event=log-in outcome=%s user=%s address=%s provider=%s",
        outcome.code,
        login or (claims.login if outcome.ok else "-"),
        context.client.address or "-",
        claims.provider_id,
    )
    if outcome.code == "factor-needed":
        known = context.services.replica.state.sso.identities.get((claims.provider_id, claims.subject))
        raise factor_needed(context.services, known.user_id if known else "", command)
    if not isinstance(outcome.result, Session):
        context.note_failure(
            "log-in-failed", known.user_id if known else "", outcome.code, claims.provider_id
        )
        raise Refusal(outcome.code)
    return outcome.result


async def _link(context: RequestContext, flow: Flow, claims: Claims) -> None:
    session = context.services.replica.state.accounts.login(flow.session_id)
    if session is None:
        raise Refusal("unauthenticated")
    outcome = await context.execute(
        LinkIdentity(flow.state, claims),
        scope=session.user_id,
        key=None,
        body=EmptyBody(),
        session_id=session.id,
    )
    if not outcome.ok:
        raise Refusal(outcome.code)


def log_failure(context: RequestContext, error: Exception) -> None:
    """One line with the reason. Anybody can cause them, so a node writes one a second at most."""
    services = context.services
    second = services.replica.now_ms() // 1000
    if second != services.sso_logged_second:
        services.sso_logged_second = second
        why = f"{context.request.match_info['provider'][:32]}: {str(error) or type(error).__name__}"
        audit.warning(
            "event=sso-failed address=%s why=%r", context.client.address or "-", why[:MAX_LOGGED_CHARACTERS]
        )


def _failure(context: RequestContext, error: Exception, port: int, challenge: str, *, linking: bool) -> str:
    """Where a browser is redirected. The page tries again when it is given the provider."""
    log_failure(context, error)
    match error:
        case Refusal():
            code = "unavailable" if error.status == 503 else error.code
        case ProviderDownError() | TimeoutError():
            code = "provider-unavailable"
        case SsoError():
            code = "sso-failed"
        case _:
            code = "unavailable"
    if port:
        return _to_program(port, challenge, error=code)
    again = {} if linking else {"provider": context.request.match_info["provider"][:32]}
    return "/#/sso?" + urlencode({"problem": code, **again}, errors="replace")


def _to_program(port: int, challenge: str, **result: str) -> str:
    return f"http://127.0.0.1:{port}/?{urlencode({'state': challenge, **result})}"


def _redirect(
    context: RequestContext, location: str, *cookies: tuple[str, str], referrer: str = "no-referrer"
) -> web.Response:
    headers = (("Location", location), ("Referrer-Policy", referrer), *cookies)
    return empty_answer(context.services.replica.applied_index, status=302, extra=headers)


def _without_port(origin: str) -> str:
    return re.sub(r":[0-9]+$", "", origin)


def _is_secure(context: RequestContext) -> bool:
    return public_origin(context).startswith("https:")


def _flow_cookie(context: RequestContext) -> str:
    return cookie_name(f"deskraft-sso-{context.services.config.cluster}", _is_secure(context))
