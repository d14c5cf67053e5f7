"""Test log-ins, which show an administrator the provider's claims and what a real log-in would do, without writing to the Raft log.

The browser goes through `start` and `callback` as usual, but the callback passes the authorization code on in an encrypted
ticket instead of redeeming it. Only the administrator who started the test can redeem the ticket, so claims never appear in a
URL.
"""

from typing import Annotated

from aiohttp import web
from msgspec import Meta
from msgspec.structs import replace

from deskraft.api.accounts.sso.claims import given_groups
from deskraft.api.accounts.sso.login import PATH, provider_in_path
from deskraft.api.accounts.sso.relying_party import PROVIDER_SECONDS, SsoError
from deskraft.api.accounts.sso.verification import Received, claims_from, reason_of, redeem
from deskraft.api.auth import tickets
from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.services import Services
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.statemachine.accounts.sso.preview import preview
from deskraft.statemachine.accounts.sso_settings.model import Provider
from deskraft.wire.sso import LinkView, SsoAccountView, SsoTestView


class SsoTestBody(Body, frozen=True, omit_defaults=True):
    """The return address of a test log-in. A native client sets `port` and `state`; the web page leaves the body empty."""

    port: Annotated[
        int, Meta(ge=0, le=65535, description="The port that the client listens on at 127.0.0.1.")
    ] = 0
    state: Annotated[str, Meta(max_length=128, description="Returned together with `code`.")] = ""


class SsoTestCodeBody(Body, frozen=True):
    """The code with which the browser returned from a test log-in."""

    code: Annotated[str, Meta(max_length=32_768)]


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/admin/sso/providers/{provider}/test",
    "Start a test log-in",
    {200: LinkView},
    body=SsoTestBody,
    body_optional=True,
    keyed=False,
    problems=("forbidden", "provider-not-found"),
    example={},
)
async def begin(context: RequestContext, body: SsoTestBody) -> web.Response:
    """Open the returned `path` in a browser within ten minutes. The browser then returns to the page, or to `port`, with a `code`."""
    _state, user = await require_admin(context)
    provider, services = await provider_in_path(context), context.services
    ends_at_ms = services.replica.now_ms() + tickets.FLOW_MS
    ticket = tickets.TrialTicket(ends_at_ms, provider.id, user.id, body.port, body.state)
    path = f"{PATH}/{provider.id}/start?test={tickets.write(services, ticket)}"
    return json_response(LinkView(path), context.index)


@ROUTES.post(
    "/api/v1/admin/sso/test-result",
    "Finish a test log-in",
    {200: SsoTestView},
    body=SsoTestCodeBody,
    keyed=False,
    problems=("forbidden", "provider-not-found", "sso-test-ended"),
    outside_seconds=PROVIDER_SECONDS,
    example={"code": "NgOBUy2AbRAPos"},
)
async def finish(context: RequestContext, body: SsoTestCodeBody) -> web.Response:
    """Reports the claims and what a log-in would do, and changes nothing. The code works once, and the provider may take 10 seconds."""
    state, user = await require_admin(context)
    ticket = tickets.read(context.services, body.code, tickets.TrialResult)
    if ticket is None or ticket.user_id != user.id:
        raise ApiError("sso-test-ended")
    provider = state.sso.providers.get(ticket.provider_id)
    if provider is None:
        raise ApiError("provider-not-found")
    if ticket.flow is None:
        return json_response(SsoTestView(provider.id, "fails", ticket.error), context.index)
    try:
        received = await redeem(context, provider, ticket.flow, ticket.answer, is_test=True)
    except (SsoError, TimeoutError) as error:
        return json_response(SsoTestView(provider.id, "fails", reason_of(error)), context.index)
    return json_response(_report(context.services, provider, received), context.index)


def _report(services: Services, provider: Provider, received: Received) -> SsoTestView:
    report = SsoTestView(provider.id, "fails", id_token=received.token, userinfo=received.userinfo)
    try:
        claims = claims_from(services, provider, received)
    except SsoError as error:
        return replace(report, error=reason_of(error))
    verdict, user, is_admin, groups = preview(services.replica.state, provider, claims)
    account = SsoAccountView(
        login=user.login if user else claims.login,
        display_name=(user.display_name if user else "") or claims.display_name,
        address=claims.address or None,
        role="admin" if is_admin else "user",
        groups=list(groups),
    )
    # The tester's own account is often linked already, so these notes say what imported colleagues would meet.
    settings = services.replica.state.notifications.settings.values()
    expects_imported = provider.first_login != "approve" and any(
        entry.imported and not entry.confirmed for entry in settings
    )
    domain = claims.address.rpartition("@")[2].lower()
    notes = {
        "no-verified-address": not claims.address,
        "domain-not-trusted": expects_imported and domain and domain not in provider.trusted_domains,
        "address-not-marked": expects_imported and domain and not claims.marked_verified,
        "no-groups-claim": given_groups(provider, received.userinfo | received.token) is None,
        "no-auth-time": not claims.authenticated_at_ms,
        "userinfo-failed": bool(received.userinfo_error),
    }
    return replace(
        report,
        outcome=verdict,
        error=received.userinfo_error or None,
        account=account,
        notes=[name for name, applies in notes.items() if applies],
    )
