"""Reports the remaining setup steps of a new cluster, for the web page's first-run guide and checklist."""

from aiohttp import web

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.routing.paging import MAX_SCANNED
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.serializers import sends_mail
from deskraft.node.config.placeholder import placeholder_id
from deskraft.statemachine.accounts.addresses import has_joined
from deskraft.statemachine.accounts.users.rules import is_erased
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.state import State
from deskraft.wire.policies import LIMIT_TRAITS
from deskraft.wire.spaces import SetupView

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/admin/setup", "Get the progress of the initial setup", {200: SetupView}, problems=("forbidden",)
)
async def setup(context: RequestContext, _: None) -> web.Response:
    """`has_public_url` reflects this node's cluster.yml."""
    state, user = await require_admin(context)
    config = context.services.config
    view = SetupView(
        placeholder_space_id=placeholder_id(state),
        has_members=bool(state.registration.invitations) or _has_second_person(state, user.id),
        has_mail=sends_mail(state),
        has_backups=bool(state.backup_schedule),
        has_public_url=bool(config.web.public_url),
        has_second_factor=user.id in state.accounts.factors,
        has_space=bool(state.spaces.by_id.keys() - {placeholder_id(state)}),
        unlimited_spaces=spaces_without_limits(state),
    )
    return json_response(view, context.index)


def spaces_without_limits(state: State) -> list[str]:
    """Return the ids of the spaces in which one member could book every seat."""
    space_ids = []
    for space_id in state.spaces.by_id:
        rules = rules_of(state, space_id)
        is_limited = any(
            getattr(rules.policy, name) for name, traits in LIMIT_TRAITS.items() if traits.stops_hoarding
        )
        if not (rules.retired or is_limited):
            space_ids.append(space_id)
    return space_ids


def _has_second_person(state: State, own_id: str) -> bool:
    accounts = state.accounts
    return any(
        user_id != own_id
        and user_id not in accounts.services
        and not is_erased(accounts.users[user_id])
        and has_joined(state, user_id)
        for user_id in accounts.user_ids.slice(0, MAX_SCANNED)
    )
