"""A user's own booking limits, and the period in which the user is barred from booking."""

from aiohttp import web
from msgspec import UNSET

from deskraft.api.accounts.users.schemas import BarredBody, LimitsBody, OwnPolicyBody
from deskraft.api.accounts.warnings_response import warnings_response
from deskraft.api.auth.handlers import path_id, submit_resolved
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.local_time import LAST_YEAR
from deskraft.api.core.problems import body_error
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.views.unusable_passes import Spending, usable_accounts
from deskraft.api.spaces.spaces.ended_flat_rates import FlatRatesBefore
from deskraft.api.spaces.spaces.overrides import check_override, override_after
from deskraft.statemachine.accounts.user_limits.model import OwnLimits, OwnPolicy, SetLimits
from deskraft.statemachine.record import CELL_SECONDS
from deskraft.statemachine.spaces.spaces.overrides import merged, overrides_for
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.spaces import PolicyWarningsView

ROUTES = Routes()


@ROUTES.post(
    "/api/v1/admin/users/{user_id}/limits",
    "Set a user's own booking limits",
    {200: PolicyWarningsView, 204: None},
    body=LimitsBody,
    problems=("forbidden", "user-not-found", "unknown-space", "no-room", "rules-changed"),
    example={"policies": [{"space_id": "hq", "policy": {"weekly_minutes": 2400}}]},
)
async def set_limits(context: RequestContext, body: LimitsBody) -> web.Response:
    """A limit that the user does not set comes from the user's groups, or else from the space. Existing
    bookings are kept.

    The response has `warnings` if the user can no longer spend passes that they hold, or must pay for
    bookings of a flat rate.
    """
    replica, user_id = context.services.replica, path_id(context, "user_id", "user-not-found")
    _check_policies(body.policies or ())
    barred = None if body.barred is UNSET else _cells(body.barred)
    usable_before = usable_accounts(replica.state, [user_id])
    flat_rates = FlatRatesBefore(replica.state, [user_id])
    outcome = await submit_resolved(
        context, body, lambda state: _command(state, user_id, body, barred), "user-not-found"
    )
    warnings = [*Spending(replica.state).warnings(usable_before), *await flat_rates.warnings(replica.state)]
    return warnings_response(warnings, outcome.index)


def _command(state: State, user_id: str, body: LimitsBody, barred: tuple[int, int] | None) -> SetLimits:
    stored = state.accounts.own_limits.get(user_id) or OwnLimits(user_id)
    policies = stored.policies if body.policies is UNSET else _policies(state, stored, body.policies)
    based_on = stored if state.version >= SINCE["SetLimits.based_on"] else None
    return SetLimits(user_id, policies, stored.barred if barred is None else barred, based_on)


def _check_policies(bodies: tuple[OwnPolicyBody, ...]) -> None:
    if len({body.space_id for body in bodies}) < len(bodies):
        raise body_error("/policies", "contains the same space twice")
    for number, body in enumerate(bodies):
        check_override(body.policy, f"/policies/{number}/policy")


def _policies(state: State, stored: OwnLimits, bodies: tuple[OwnPolicyBody, ...]) -> tuple[OwnPolicy, ...]:
    by_space = {entry.space_id: entry for entry in stored.policies}
    group_ids = set(state.accounts.groups_of(stored.user_id))
    policies = []
    for body in bodies:
        rules = rules_of(state, body.space_id)
        base = merged(rules.policy, overrides_for(rules, group_ids))
        override = override_after(body.policy, by_space.get(body.space_id), base, rules, state.version)
        policies.append(OwnPolicy(body.space_id, *override))
    return tuple(policies)


def _cells(barred: BarredBody | None) -> tuple[int, int]:
    if barred is None:
        return 0, 0
    first = int(barred.starts_at.timestamp()) // CELL_SECONDS
    last = -(-int(barred.ends_at.timestamp()) // CELL_SECONDS)
    if not 0 <= first < last or barred.ends_at.year > LAST_YEAR:
        raise body_error("/barred/ends_at", "must be after starts_at and not too far in the future")
    return first, last
