"""Browser sign-in: the session is in an HttpOnly cookie, and the page keeps short-lived tokens in memory.

Why not tokens in the page's storage: an injected script could steal them, and each tab would need a chain of refresh tokens of its
own. Why not the cookie for everything: then every call could be forged by another site, and nodes on other hosts would not know the
person.

**The cookie** is `session.mac`, keyed with the cluster's secret, bound to the replicated session: a log-out, a block or a new password
on any node ends it on all of them at once. It never changes during the session, so tabs cannot race. It is HttpOnly and
SameSite=Strict, and `__Host-` and Secure where the page came by HTTPS, which the browser's own `Origin` shows. It has one use:

**`POST /api/v1/auth/browser/token`** exchanges it for an access token, as a log-in gives one. The page sends that as a bearer to any
member. Except for binding a key (`hand_over.py`), no other call accepts the cookie as authentication, so there is nothing in them to
forge.

**CSRF.** Both calls here accept only the cluster's own pages: `Origin` must be a member's, or the requested host (a proxy's name), and
the header `Deskraft-Page` must be there, which a form of another site cannot send and for which a script needs a CORS preflight.
Cookies ignore ports, so the nodes of one host share one cookie; the sender is checked by its full origin.

Without a session the response is 204, not an error, so that a page can probe for one quietly.
"""

from __future__ import annotations

from urllib.parse import urlsplit

from aiohttp import web

from deskraft.api.accounts.sessions.routes import open_session
from deskraft.api.accounts.sessions.schemas import SignInBody
from deskraft.api.auth.login_throttle import DEVICE_MS
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.tokens import ACCESS_SECONDS, idle_ms
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.endpoint import PAGE_HEADER
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.api.core.views.serializers import me_view
from deskraft.statemachine.accounts.sessions.model import RotateSession, Session
from deskraft.statemachine.limits import SESSION_MS
from deskraft.wire.accounts import PageTokenView

# The page sets this cookie when "Keep me logged in" is off. A cookie reaches every way of logging in, a provider's redirect too.
SHARED_COMPUTER = "deskraft-shared"
PROLONG_SHARE = (
    14  # the idle timeout is renewed after this fraction of it: a day, or some minutes for administrators
)


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/auth/browser",
    "Sign in from a page",
    {200: PageTokenView},
    access="page",
    body=SignInBody,
    problems=(
        "foreign-page",
        "wrong-credentials",
        "too-many-attempts",
        "user-blocked",
        "factor-needed",
        "passwords-off",
        "sso-not-allowed",
        "one-time-password-ended",
    ),
    example={"login": "ada", "password": "a long pass phrase"},
)
async def sign_in(context: RequestContext, body: SignInBody) -> web.Response:
    """Opens a session that the browser keeps.

    Sets an HttpOnly cookie, which only the endpoints below this path read. They need a member's `Origin` and `Deskraft-Page: 1`.
    """
    secure = _page_is_secure(context)
    cookies = context.services.browser_cookies
    device = context.request.cookies.get(cookie_name(cookies.device_name, secure))
    return signed_in(context, await open_session(context, body, device))


def signed_in(context: RequestContext, session: Session) -> web.Response:
    """The cookies and the first token of a new session."""
    secure, cookies = _page_is_secure(context), context.services.browser_cookies
    device_token = context.services.device_tokens.issue(session.user_id, session.id)
    return _session_response(
        context,
        session,
        set_session_cookie(context, session, secure),
        set_cookie(cookie_name(cookies.device_name, secure), device_token, DEVICE_MS, secure),
    )


@ROUTES.post(
    "/api/v1/auth/browser/token",
    "Get an access token for a page",
    {200: PageTokenView, 204: None},
    access="page",
    body=EmptyBody,
    body_optional=True,
    problems=("foreign-page", "unauthenticated"),
    keyed=False,
)
async def token(context: RequestContext, _: EmptyBody) -> web.Response:
    """Exchanges the session cookie for an access token.

    Returns 204 if there is no session.
    """
    secure = _page_is_secure(context)
    cookies = context.services.browser_cookies
    name = cookie_name(cookies.session_name, secure)
    given = context.request.cookies.get(name)
    if given is None:
        return empty_response(context.services.replica.applied_index)
    session_id = cookies.read(given)
    now_ms = context.services.replica.now_ms()
    state = await context.read_state()
    session = state.session(session_id, now_ms) if session_id else None
    if session is None:
        index = context.index or context.services.replica.applied_index
        return empty_response(index, extra=[set_cookie(name, "", 0, secure)])
    return await access_token_response(context, session, set_session_cookie(context, session, secure))


def set_session_cookie(context: RequestContext, session: Session, secure: bool) -> tuple[str, str]:
    """The header that stores a session: for its whole life or, on a shared computer, until the browser is closed."""
    cookies = context.services.browser_cookies
    lifetime_ms = None if SHARED_COMPUTER in context.request.cookies else SESSION_MS
    return set_cookie(
        cookie_name(cookies.session_name, secure), cookies.issue(session.id), lifetime_ms, secure
    )


def session_cookie(context: RequestContext) -> str | None:
    """The request's session cookie. Raises `ApiError("foreign-page")`."""
    name = cookie_name(context.services.browser_cookies.session_name, _page_is_secure(context))
    return context.request.cookies.get(name)


def refuse_foreign_page(context: RequestContext) -> None:
    """Raises `ApiError("foreign-page")` unless the request comes from a page of the cluster."""
    _page_is_secure(context)


async def access_token_response(
    context: RequestContext, session: Session, *cookies: tuple[str, str]
) -> web.Response:
    """An access token for an active session. When it is due, the session is extended, and `cookies` are set."""
    replica = context.services.replica
    lifetime_ms = idle_ms(replica.state, session.user_id)
    if replica.now_ms() - session.rotated_at_ms < lifetime_ms // PROLONG_SHARE:
        return _session_response(context, session)
    outcome = await context.execute(
        RotateSession(session.id, session.generation, lifetime_ms),
        scope=f"session:{session.id}",
        key=f"prolong {session.generation}",  # tabs that come together prolong it once: none of them is a thief
        body=EmptyBody(),
        session_id="",
    )
    if not outcome.ok:
        raise ApiError(outcome.code)
    assert isinstance(outcome.result, Session)
    return _session_response(context, outcome.result, *cookies)


def _session_response(context: RequestContext, session: Session, *cookies: tuple[str, str]) -> web.Response:
    services = context.services
    state = services.replica.state
    access = services.access_tokens.issue(session, services.replica.now_ms())
    view = PageTokenView(
        access, "Bearer", ACCESS_SECONDS, me_view(state, state.accounts.users[session.user_id])
    )
    return json_response(view, context.index, extra=cookies)


def _page_is_secure(context: RequestContext) -> bool:
    """Whether the requesting page was served over HTTPS. Raises `ApiError("foreign-page")` for any page but the cluster's."""
    request = context.request
    origin = request.headers.get("Origin", "")
    try:
        parts = urlsplit(origin)
    except ValueError:  # broken brackets of an IPv6 address
        raise ApiError("foreign-page") from None
    here = (request.host, context.client.origin.partition("://")[2])
    same = parts.scheme in ("http", "https") and parts.netloc.lower() in here
    ours = same or context.services.origins.allows(origin)
    if not ours or request.headers.get(PAGE_HEADER) != "1":
        raise ApiError("foreign-page")
    return parts.scheme == "https"


def cookie_name(name: str, secure: bool) -> str:
    """`__Host-`: browsers take it from this host by HTTPS alone, so no neighbour can plant one (RFC 6265bis, 4.1.3)."""
    return f"__Host-{name}" if secure else name


def set_cookie(
    name: str, value: str, lifetime_ms: int | None, secure: bool, same_site: str = "Strict"
) -> tuple[str, str]:
    """The header for a cookie that no script can read. Without a lifetime, the browser drops it when it is closed."""
    age = "" if lifetime_ms is None else f"Max-Age={lifetime_ms // 1000}; "
    kept = f"{age}Path=/; HttpOnly; SameSite={same_site}"
    return "Set-Cookie", f"{name}={value}; {kept}{'; Secure' if secure else ''}"
