"""What is left to set up in a new cluster, for the page's first-run guide and checklist."""

from __future__ import annotations

from aiohttp import web

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.delivery.notifications.routes import sends_mail
from deskraft.node.config.placeholder import placeholder_id
from deskraft.wire.spaces import SetupView

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/admin/setup", "What is set up, and what is left", {200: SetupView}, problems=("forbidden",)
)
async def setup(context: RequestContext, _: None) -> web.Response:
    """The public address is that of this node's cluster.yml."""
    state, user = await require_admin(context)
    config = context.services.config
    view = SetupView(
        placeholder_space_id=placeholder_id(state),
        has_members=len(state.accounts.users) > 1 or bool(state.registration.invitations),
        has_mail=sends_mail(state),
        has_backups=bool(state.backup_schedule),
        has_public_url=bool(config.web.public_url),
        has_second_factor=user.id in state.accounts.factors,
    )
    return json_response(view, context.index)
