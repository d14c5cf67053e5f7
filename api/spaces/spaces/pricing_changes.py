"""Finds the balances that their holders could no longer spend after a change of a space's rules."""

from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.views.unusable_passes import Spending
from deskraft.statemachine.booking.passes.model import AccountKey
from deskraft.statemachine.spaces.spaces.model import GroupPolicy, SpaceRules
from deskraft.statemachine.state import State
from deskraft.wire.spaces import PolicyWarningView


async def after_switch(
    state: State, before: SpaceRules, rules: SpaceRules, limit: int
) -> list[PolicyWarningView]:
    """Return warnings for up to `limit` balances that a change of a space's rules makes unusable."""
    if _pricing(before) == _pricing(rules):
        return []
    earlier = Spending(state, before)
    later = Spending(state, rules)

    def spenders(key: AccountKey) -> int:
        return len(state.accounts.members.get(key.group_id, ())) or 1

    warnings: list[PolicyWarningView] = []
    async for key in paced(list(state.passes.accounts), weight=spenders):
        if len(warnings) >= limit:
            break
        if not earlier.is_unusable(key):
            warnings += later.warnings([key])
    return warnings


def _pricing(rules: SpaceRules) -> object:
    switches = [
        (entry.group_id, entry.inherited, entry.policy.passes_required, entry.policy.desks_by_hour)
        for entry in (GroupPolicy("", rules.policy), *rules.group_policies)
    ]
    return switches, any(zone.passes_required for zone in rules.zones)
