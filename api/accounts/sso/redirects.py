"""Where a browser goes after a step of single sign-on, and the cookies that it takes along."""

from __future__ import annotations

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


def public_origin(context: RequestContext) -> str:
    """Where providers send people back to."""
    return context.services.config.web.public_url or context.client.origin


def log_failure(context: RequestContext, error: Exception) -> None:
    """One line with the reason. Anybody can cause them, so a node writes one a second at most."""
    services = context.services
    second = services.replica.now_ms() // 1000
    if second != services.sso_logged_second:
        services.sso_logged_second = second
        why = f"{context.request.match_info['provider'][:32]}: {reason_of(error)}"
        audit.warning(
            "event=sso-failed address=%s why=%r", context.client.address or "-", why[:MAX_LOGGED_CHARACTERS]
        )


def failure(context: RequestContext, error: Exception, port: int, challenge: str, *, linking: bool) -> str:
    """Where a browser is redirected. The page tries again when it is given the provider."""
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
    again = {} if linking else {"provider": context.request.match_info["provider"][:32]}
    return "/#/sso?" + urlencode({"problem": code, **again}, errors="replace")


def to_program(port: int, challenge: str, **result: str) -> str:
    """The address of a program that waits on this machine."""
    return f"http://127.0.0.1:{port}/?{urlencode({'state': challenge, **result})}"


def redirect(
    context: RequestContext, location: str, *cookies: tuple[str, str], referrer: str = "no-referrer"
) -> web.Response:
    """A 302 that sets these cookies."""
    headers = (("Location", location), ("Referrer-Policy", referrer), *cookies)
    return empty_response(context.services.replica.applied_index, status=302, extra=headers)


def is_secure(context: RequestContext) -> bool:
    """Whether browsers come by HTTPS."""
    return public_origin(context).startswith("https:")


def flow_cookie(context: RequestContext) -> str:
    """The name of the cookie that holds a flow."""
    return cookie_name(f"deskraft-sso-{context.services.config.cluster}", is_secure(context))


def allow_retry(context: RequestContext) -> tuple[str, str]:
    """The cookie that lets the page try again by itself."""
    return set_cookie(retry_cookie(context), "1", TICKET_MS, is_secure(context), "Lax")


def retry_cookie(context: RequestContext) -> str:
    """The name of that cookie."""
    return f"{flow_cookie(context)}.retry"


def end_trial(context: RequestContext, trial: TrialTicket, flow: Flow | None, error: str) -> str:
    """Where the browser of a test log-in goes, with the provider's answer or an error for `trial.py`."""
    ends_at_ms = context.services.replica.now_ms() + FLOW_MS
    result = TrialResult(ends_at_ms, trial.provider_id, trial.user_id, error=error)
    if not error:
        result = replace(result, flow=flow, answer=context.query)
    code = tickets.write(context.services, result)
    return to_program(trial.port, trial.state, code=code) if trial.port else f"/#/admin/sso?code={code}"


def provider_error(context: RequestContext) -> str:
    """The error that the provider has sent to the callback, with its description; empty without one."""
    if "error" not in context.query:
        return ""
    description = context.request.query.get("error_description", "")[:MAX_LOGGED_CHARACTERS]
    words = " ".join(f"{context.query['error']} {description}".split())
    return "the provider returned an error: " + "".join(filter(str.isprintable, words))
