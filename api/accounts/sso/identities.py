"""Endpoints for the caller's links to identity providers. A link outlives the session, so creating one requires the password again."""

from aiohttp import web

from deskraft.api.accounts.sso.login import PATH, provider_in_path
from deskraft.api.accounts.users.me import confirm_identity, identities_of
from deskraft.api.accounts.users.schemas import GivenPassword
from deskraft.api.auth import tickets
from deskraft.api.auth.handlers import path_id_or_empty, submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.statemachine.accounts.sso.model import UnlinkIdentity
from deskraft.statemachine.accounts.users.model import NO_PASSWORD
from deskraft.wire.sso import IdentitiesView, LinkView, ProviderNameView


class LinkBody(Body, frozen=True):
    """The caller's password. It may be empty within five minutes of a single sign-on."""

    password: GivenPassword


ROUTES = Routes()


@ROUTES.get("/api/v1/me/identities", "List my links to identity providers", {200: IdentitiesView})
async def list_all(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    providers = [ProviderNameView(provider.id, provider.name) for provider in state.sso.providers.values()]
    return json_response(
        IdentitiesView(identities_of(state, user.id), providers, user.password_hash != NO_PASSWORD),
        context.index,
    )


@ROUTES.post(
    "/api/v1/me/identities/{provider}",
    "Start linking my account to an identity provider",
    {200: LinkView},
    body=LinkBody,
    keyed=False,
    problems=("provider-not-found", "wrong-password", "too-many-attempts", "fresh-login-needed"),
    example={"password": "a long pass phrase"},
)
async def link(context: RequestContext, body: LinkBody) -> web.Response:
    """The password may be empty within five minutes of a single sign-on. The browser must open `path` within a minute."""
    provider, services = await provider_in_path(context), context.services
    await confirm_identity(context, body.password, or_fresh=True)
    ticket = tickets.LinkTicket(
        services.replica.now_ms() + tickets.TICKET_MS, provider.id, context.identity().session_id
    )
    return json_response(
        LinkView(f"{PATH}/{provider.id}/start?link={tickets.write(services, ticket)}"), context.index
    )


@ROUTES.delete(
    "/api/v1/me/identities/{provider}",
    "Unlink my account from an identity provider",
    {204: None},
    problems=("forbidden", "last-way-in"),
    step_up="log",
)
async def unlink(context: RequestContext, _: None) -> web.Response:
    """Ends the sessions that were opened through this provider. Only links that the user created can be removed."""
    command = UnlinkIdentity(context.identity().user_id, path_id_or_empty(context, "provider"))
    return await submit_no_content(context, command, EmptyBody())
