"""Browser sign-in: the session is in an HttpOnly cookie, and short-lived access tokens are in memory.

Tokens are not kept in the page's storage, because an injected script could steal them and each tab would need
its own chain of refresh tokens. The cookie does not authenticate every call, because another site could then
forge any call, and nodes on other hosts would not receive the cookie.

**The cookie** is `session.mac`, keyed with the cluster's secret and bound to the replicated session. A
log-out, a block or a new password on any node invalidates the cookie on all nodes at once. Its value never
changes during the session, so tabs cannot race. It is HttpOnly and SameSite=Strict. It is also `__Host-` and
Secure if the browser's `Origin` header shows that the page was loaded over HTTPS.

**`POST /api/v1/auth/browser/token`** exchanges the cookie for an ordinary access token, which the page sends
as a bearer token to any node. Apart from key binding (`hand_over.py`), no other endpoint accepts the cookie
as authentication, so the other endpoints are not exposed to CSRF.

**CSRF.** Both endpoints here accept only the cluster's own pages. `Origin` must be a member's origin or the
requested host (a proxy's name). The header `Deskraft-Page` must be present: another site's form cannot send
it, and a script needs a CORS preflight to do so. Cookies ignore ports, so the nodes of one host share one
cookie; the sender is checked by its full origin.

Without a session the response is 204 instead of an error, so that a page can check for a session without
causing errors.
"""

from urllib.parse import urlsplit

from aiohttp import web

from deskraft.api.accounts.sessions.routes import LOGIN_PROBLEMS, open_session
from deskraft.api.accounts.sessions.schemas import SignInBody
from deskraft.api.auth.login_throttle import DEVICE_MS
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.tokens import ACCESS_SECONDS, idle_ms
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.endpoint import PAGE_HEADER
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.api.core.views.serializers import me_view, own_policy_views
from deskraft.statemachine.accounts.sessions.model import RotateSession, Session
from deskraft.statemachine.limits import SESSION_MS
from deskraft.wire.accounts import PageTokenView

# The page sets this cookie when "Keep me logged in" is off. A cookie is used because every log-in method
# receives it, including the redirect from an identity provider.
SHARED_COMPUTER = "deskraft-shared"
PROLONG_SHARE = 14  # Extend a session after 1/14 of its idle timeout: a day, or minutes for admins.


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/auth/browser",
    "Sign in from a page",
    {200: PageTokenView},
    access="page",
    body=SignInBody,
    problems=("foreign-page", *LOGIN_PROBLEMS),
    example={"login": "grace", "password": "a long pass phrase"},
)
async def sign_in(context: RequestContext, body: SignInBody) -> web.Response:
    """Opens a session and stores it in an HttpOnly cookie.

    Only the endpoints below this path read the cookie. They require a node's `Origin` and the header
    `Deskraft-Page: 1`.
    """
    secure = _page_is_secure(context)
    cookies = context.services.browser_cookies
    device = context.request.cookies.get(cookie_name(context, cookies.device_name, secure))
    return signed_in(context, await open_session(context, body, device))


def signed_in(context: RequestContext, session: Session) -> web.Response:
    """Return the response for a new session: the session and device cookies, and the first access token."""
    secure = _page_is_secure(context)
    device_cookie_name = cookie_name(context, context.services.browser_cookies.device_name, secure)
    device_token = context.services.device_tokens.issue(session.user_id, session.id)
    return _session_response(
        context,
        session,
        set_session_cookie(context, session, secure),
        set_cookie(context, device_cookie_name, device_token, DEVICE_MS, secure),
    )


@ROUTES.post(
    "/api/v1/auth/browser/token",
    "Get an access token for a page",
    {200: PageTokenView, 204: None},
    access="page",
    body=EmptyBody,
    problems=("foreign-page", "unauthenticated"),
    keyed=False,
)
async def token(context: RequestContext, _: EmptyBody) -> web.Response:
    """Exchanges the session cookie for an access token.

    Returns 204 if there is no session.
    """
    secure = _page_is_secure(context)
    cookies = context.services.browser_cookies
    name = cookie_name(context, cookies.session_name, secure)
    cookie = context.request.cookies.get(name)
    if cookie is None:
        return empty_response(context.services.replica.applied_index)
    session_id = cookies.read(cookie)
    state = await context.read_state()
    now_ms = context.services.replica.now_ms()
    session = state.session(session_id, now_ms) if session_id else None
    if session is None:
        context.services.require_cluster_time()
        index = context.index or context.services.replica.applied_index
        expired_cookie = set_cookie(context, name, value="", lifetime_ms=0, secure=secure)
        return empty_response(index, extra=[expired_cookie])
    return await access_token_response(context, session, set_session_cookie(context, session, secure))


def set_session_cookie(context: RequestContext, session: Session, secure: bool) -> tuple[str, str]:
    """Return the `Set-Cookie` header for a session.

    On a shared computer, the cookie is dropped when the browser closes.
    """
    cookies = context.services.browser_cookies
    lifetime_ms = None if SHARED_COMPUTER in context.request.cookies else SESSION_MS
    return set_cookie(
        context,
        cookie_name(context, cookies.session_name, secure),
        cookies.issue(session.id),
        lifetime_ms,
        secure,
    )


def session_cookie(context: RequestContext) -> str | None:
    """Return the request's session cookie, or None. Raises `ApiError("foreign-page")`."""
    name = cookie_name(context, context.services.browser_cookies.session_name, _page_is_secure(context))
    return context.request.cookies.get(name)


def refuse_foreign_page(context: RequestContext) -> None:
    """Raise `ApiError("foreign-page")` unless the request comes from a page of the cluster."""
    _page_is_secure(context)


async def access_token_response(
    context: RequestContext, session: Session, *cookies: tuple[str, str]
) -> web.Response:
    """Return an access token for an active session.

    If the session is due for extension, extend it and set `cookies`.
    """
    replica = context.services.replica
    lifetime_ms = idle_ms(replica.state, session.user_id)
    if replica.now_ms() - session.rotated_at_ms < lifetime_ms // PROLONG_SHARE:
        return _session_response(context, session)
    outcome = await context.execute(
        RotateSession(session.id, session.generation, lifetime_ms),
        scope=f"session:{session.id}",
        # Concurrent tabs share this key, so they extend the session once, and no token counts as reused.
        key=f"prolong {session.generation}",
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
        access_token=access,
        token_type="Bearer",  # noqa: S106 - the name of a scheme (RFC 6750), not a secret
        expires_in=ACCESS_SECONDS,
        user=me_view(state, state.accounts.users[session.user_id]),
        own_policies=own_policy_views(state, session.user_id),
    )
    return json_response(view, context.index, extra=cookies)


def _page_is_secure(context: RequestContext) -> bool:
    """Return whether the requesting page was served over HTTPS.

    Raises `ApiError("foreign-page")` for a page outside the cluster.
    """
    request = context.request
    origin = request.headers.get("Origin", "")
    try:
        parts = urlsplit(origin)
    except ValueError:  # The origin has unbalanced IPv6 brackets.
        raise ApiError("foreign-page") from None
    _, _, requested_host = context.client.origin.partition("://")
    own_hosts = (request.host, requested_host)
    is_same_host = parts.scheme in ("http", "https") and parts.netloc.lower() in own_hosts
    is_allowed = is_same_host or context.services.origins.allows(origin)
    if not is_allowed or request.headers.get(PAGE_HEADER) != "1":
        raise ApiError("foreign-page")
    return parts.scheme == "https"


def cookie_name(context: RequestContext, name: str, secure: bool) -> str:
    """Return the cookie name, with the prefix `__Host-` if `secure`.

    Browsers accept such a cookie only from this host over HTTPS, so a sibling domain cannot set it (RFC
    6265bis, 4.1.3). That prefix requires `Path=/`, which would send the session to every application on a
    shared host. So under a base path the prefix is `__Secure-`, and the name includes the path, lest a cookie
    of an enclosing path be taken for this one.
    """
    if base_path := context.services.config.web.base_path:
        name = f"{base_path[1:].replace('/', '.')}.{name}"
        return f"__Secure-{name}" if secure else name
    return f"__Host-{name}" if secure else name


def set_cookie(
    context: RequestContext,
    name: str,
    value: str,
    lifetime_ms: int | None,
    secure: bool,
    same_site: str = "Strict",
) -> tuple[str, str]:
    """Return the `Set-Cookie` header for an HttpOnly cookie.

    Without a lifetime, the cookie is dropped when the browser closes.
    """
    age = "" if lifetime_ms is None else f"Max-Age={lifetime_ms // 1000}; "
    attributes = f"{age}Path={context.services.config.web.base_path}/; HttpOnly; SameSite={same_site}"
    return "Set-Cookie", f"{name}={value}; {attributes}{'; Secure' if secure else ''}"
