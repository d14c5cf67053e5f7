"""Endpoints that set display names: users set their own, and administrators set any user's."""

from aiohttp import web

from deskraft.api.auth.handlers import path_id_or_empty, require_admin, submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.views.people import DisplayName, display_name_of
from deskraft.statemachine.accounts.display_names.model import SetDisplayName


class DisplayNameBody(Body, frozen=True):
    """A display name; null or empty removes it."""

    display_name: DisplayName | None


ROUTES = Routes()


@ROUTES.put(
    "/api/v1/me/display-name",
    "Set my display name",
    {204: None},
    body=DisplayNameBody,
    problems=("no-room",),
    example={"display_name": "Ada Lovelace"},
)
async def set_own(context: RequestContext, body: DisplayNameBody) -> web.Response:
    """The display name is shown wherever the login is shown, and to the same people."""
    return await _rename(context, context.identity().user_id, body)


@ROUTES.put(
    "/api/v1/admin/users/{user_id}/display-name",
    "Set a user's display name",
    {204: None},
    body=DisplayNameBody,
    problems=("forbidden", "user-not-found", "no-room"),
    example={"display_name": "Ada Lovelace"},
)
async def set_for_user(context: RequestContext, body: DisplayNameBody) -> web.Response:
    await require_admin(context)
    return await _rename(context, path_id_or_empty(context, "user_id"), body)


async def _rename(context: RequestContext, user_id: str, body: DisplayNameBody) -> web.Response:
    return await submit_no_content(context, SetDisplayName(user_id, display_name_of(body.display_name)), body)
