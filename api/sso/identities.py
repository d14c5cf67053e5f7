"""One's own links to identity providers. A link outlives the session that made it, so making one asks for the password again."""

from __future__ import annotations

from aiohttp import web

from deskraft.api.account.me import confirm_identity, identities_of
from deskraft.api.core.endpoint import Endpoint
from deskraft.api.core.request_context import RequestContext
from deskraft.api.core.responses import empty_answer, json_answer
from deskraft.api.schemas.accounts import GivenPassword
from deskraft.api.schemas.common import Body, EmptyBody
from deskraft.api.sso import tickets
from deskraft.api.sso.login import PATH, provider_in_path
from deskraft.api.sso.settings import in_path
from deskraft.statemachine.records import NO_PASSWORD
from deskraft.statemachine.records.sso import UnlinkIdentity
from deskraft.wire.sso import IdentitiesView, LinkView, ProviderNameView


class LinkBody(Body, frozen=True):
    """The password; empty within five minutes of a single sign-on."""

    password: GivenPassword


async def list_all(context: RequestContext, _: None) -> web.Response:
    """`GET /api/v1/me/identities`."""
    state = await context.read_state()
    user = context.user_of(state, context.identity())
    providers = [ProviderNameView(each.id, each.name) for each in state.sso.providers.values()]
    return json_answer(
        IdentitiesView(identities_of(state, user.id), providers, user.password_hash != NO_PASSWORD),
        context.index,
    )


async def link(context: RequestContext, body: LinkBody) -> web.Response:
    """`POST /api/v1/me/identities/{provider}`.

    The password may be empty within five minutes of a single sign-on. The browser must open `path` within a minute.
    """
    provider, services = await provider_in_path(context), context.services
    await confirm_identity(context, body.password, or_fresh=True)
    ticket = tickets.LinkTicket(
        services.replica.now_ms() + tickets.TICKET_MS, provider.id, context.identity().session_id
    )
    return json_answer(
        LinkView(f"{PATH}/{provider.id}/start?link={tickets.write(services, ticket)}"), context.index
    )


async def unlink(context: RequestContext, _: None) -> web.Response:
    """`DELETE /api/v1/me/identities/{provider}`.

    Ends the sessions opened through it. Only links that the user created can be removed.
    """
    command = UnlinkIdentity(context.identity().user_id, in_path(context, "provider"))
    return empty_answer((await context.carry_out(command, EmptyBody())).index)


_MINE = "/api/v1/me/identities"
CALLS = (
    Endpoint("GET", _MINE, "My links to identity providers", list_all, {200: IdentitiesView}),
    Endpoint(
        "POST", _MINE + "/{provider}", "Begin to link my account", link, {200: LinkView}, body=LinkBody, keyed=False,
        problems=("provider-not-found", "wrong-password", "too-many-attempts", "fresh-login-needed"),
    ),
    Endpoint("DELETE", _MINE + "/{provider}", "Unlink my account", unlink, {204: None}, problems=("forbidden", "last-way-in")),
)  # fmt: skip
