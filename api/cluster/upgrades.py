"""Endpoint to pin or unpin the cluster version during a rolling upgrade."""

from aiohttp import web

from deskraft.api.auth.handlers import submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.cluster.members.schemas import UpgradeBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.statemachine.cluster.upgrades.model import HoldUpgrades
from deskraft.wire.cluster import UpgradeView

ROUTES = Routes()


@ROUTES.post(
    "/api/v1/cluster/upgrade",
    "Hold or release upgrades of the cluster's version",
    {200: UpgradeView},
    body=UpgradeBody,
    problems=("forbidden",),
    example={"held": True},
)
async def hold(context: RequestContext, body: UpgradeBody) -> web.Response:
    await submit(context, HoldUpgrades(body.held), body)
    return json_response(UpgradeView(context.services.replica.state.version, body.held), context.index)
