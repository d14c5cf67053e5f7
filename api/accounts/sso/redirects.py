"""Redirect targets and cookies for the steps of single sign-on."""

import logging
from urllib.parse import urlencode

from aiohttp import web
from msgspec.structs import replace

from deskraft.api.accounts.sessions.browser import cookie_name, set_cookie
from deskraft.api.accounts.sso.claims import GroupOverageError
from deskraft.api.accounts.sso.relying_party import ProviderDownError, SsoError
from deskraft.api.accounts.sso.verification import MAX_LOGGED_CHARACTERS, reason_of
from deskraft.api.auth import tickets
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.tickets import FLOW_MS, TICKET_MS, Flow, TrialResult, TrialTicket
from deskraft.api.core.problems import ApiError
from deskraft.api.core.transport.responses import empty_response

audit = logging.getLogger("deskraft.audit")


def public_url(context: RequestContext) -> str:
    """Return the URL below which identity providers redirect browsers back."""
    return context.services.config.web.public_url or context.client.origin


def log_failure(context: RequestContext, error: Exception) -> None:
    """Log the reason for a failed single sign-on, at most once a second, because anonymous clients can cause failures."""
    services = context.services
    second = services.replica.now_ms() // 1000
    if second != services.sso_logged_second:
        services.sso_logged_second = second
        reason = f"{context.request.match_info['provider'][:32]}: {reason_of(error)}"
        audit.warning(
            "event=sso-failed address=%s why=%r",
            context.client.address or "-",
            reason[:MAX_LOGGED_CHARACTERS],
        )


def failure(context: RequestContext, error: Exception, port: int, challenge: str, *, linking: bool) -> str:
    """Log the failure and return the URL to redirect the browser to. If the URL names the provider, the page can offer a retry."""
    log_failure(context, error)
    match error:
        case ApiError():
            code = "unavailable" if error.status == 503 else error.code
        case ProviderDownError() | TimeoutError():
            code = "provider-unavailable"
        case GroupOverageError():
            code = "sso-groups-unavailable"
        case SsoError():
            code = "sso-failed"
        case _:
            code = "unavailable"
    if port:
        return to_program(port, challenge, error=code)
    retry_params = {} if linking else {"provider": context.request.match_info["provider"][:32]}
    return "/#/sso?" + urlencode({"problem": code, **retry_params}, errors="replace")


def to_program(port: int, challenge: str, **result: str) -> str:
    """Return the loopback URL on which a native client waits for the result."""
    return f"http://127.0.0.1:{port}/?{urlencode({'state': challenge, **result})}"


def redirect(
    context: RequestContext, location: str, *cookies: tuple[str, str], referrer: str = "no-referrer"
) -> web.Response:
    """Return a 302 response to `location` that sets `cookies`."""
    headers = (("Location", location), ("Referrer-Policy", referrer), *cookies)
    return empty_response(context.services.replica.applied_index, status=302, extra=headers)


def is_secure(context: RequestContext) -> bool:
    """Return whether the cluster's public origin uses HTTPS."""
    return public_url(context).startswith("https:")


def flow_cookie(context: RequestContext) -> str:
    """Return the name of the cookie that stores the state of a single sign-on flow."""
    return cookie_name(context, f"deskraft-sso-{context.services.config.cluster}", is_secure(context))


def allow_retry(context: RequestContext) -> tuple[str, str]:
    """Return the `Set-Cookie` header that permits the page to retry single sign-on automatically."""
    return set_cookie(context, retry_cookie(context), "1", TICKET_MS, is_secure(context), "Lax")


def retry_cookie(context: RequestContext) -> str:
    """Return the name of the cookie that permits an automatic retry of single sign-on."""
    return f"{flow_cookie(context)}.retry"


def end_trial(context: RequestContext, trial: TrialTicket, flow: Flow | None, error: str) -> str:
    """Return the redirect URL that ends a test log-in. It carries the provider's response or the error, encrypted for `trial.py`."""
    ends_at_ms = context.services.replica.now_ms() + FLOW_MS
    result = TrialResult(ends_at_ms, trial.provider_id, trial.user_id, error=error)
    if not error:
        result = replace(result, flow=flow, answer=context.query)
    code = tickets.write(context.services, result)
    return to_program(trial.port, trial.state, code=code) if trial.port else f"/#/admin/sso?code={code}"


def provider_error(context: RequestContext) -> str:
    """Return the error and description that the provider sent to the callback, or an empty string if there is none."""
    if "error" not in context.query:
        return ""
    description = context.request.query.get("error_description", "")[:MAX_LOGGED_CHARACTERS]
    message = " ".join(f"{context.query['error']} {description}".split())
    return "the provider returned an error: " + "".join(filter(str.isprintable, message))
