"""The user directory, in which members find each other by name, and each user's opt-out from it."""

from aiohttp import web

from deskraft.api.auth.handlers import submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.people import directory_of
from deskraft.node.contacts import has_opted_out
from deskraft.statemachine.accounts.choices.model import SetListed
from deskraft.wire.bookings import ListingView

ROUTES = Routes()


class ListingBody(Body, frozen=True):
    """Whether every member may find the caller by name. Applies only if the `directory` setting is `everyone`."""

    listed: bool


@ROUTES.get("/api/v1/me/directory", "Get whether I am in the directory", {200: ListingView})
async def get_listing(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    return json_response(ListingView(directory_of(state), not has_opted_out(state, user.id)), context.index)


@ROUTES.put(
    "/api/v1/me/directory",
    "Leave the directory, or return to it",
    {204: None},
    body=ListingBody,
    problems=("no-room",),
    example={"listed": False},
)
async def set_listing(context: RequestContext, body: ListingBody) -> web.Response:
    """A user who has left the directory can be found only as if the cluster's setting were `directory: known`."""
    return await submit_no_content(context, SetListed(body.listed), body)
