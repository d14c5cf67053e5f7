"""What is left of a member's monthly limits. A flat rate with such a limit is shown beside the balances of passes."""

from collections.abc import Iterator

from msgspec.structs import replace

from deskraft.api.core.local_time import local_date
from deskraft.api.core.transport.pacing import paced
from deskraft.api.spaces.spaces.user_limits import trial_place
from deskraft.statemachine.booking import personal_limits, policies
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.record import CELL_MINUTES, CELL_MS
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.wire.passes import MonthlyLimitView

SPACES_A_TURN = 20


async def monthly_limits(state: State, user_id: str, now_ms: int) -> list[MonthlyLimitView]:
    """Return the user's monthly limits for the desks and the rooms of each space that is not retired."""
    limits: list[MonthlyLimitView] = []
    if policies.is_administrator(state, user_id):
        return limits
    async for space_id in paced(list(state.spaces.by_id), SPACES_A_TURN):
        space = state.spaces.by_id.get(space_id)
        rules = state.spaces.rules.get(space_id)
        if space is not None and (rules is None or not rules.retired):
            limits += _limits_in(state, user_id, space, now_ms)
    return limits


def _limits_in(state: State, user_id: str, space: Space, now_ms: int) -> Iterator[MonthlyLimitView]:
    sample_seats = {"desk": ""}
    if rooms := state.spaces.rooms.get(space.id):
        sample_seats["room"] = next(iter(rooms))
    for seat_kind, seat_id in sample_seats.items():
        policy = policies.policy_for(state, user_id, space.id, seat_id)
        if policy is None or not policy.monthly_minutes:
            continue
        want = replace(trial_place(state, space, now_ms // CELL_MS, 1), seat_id=seat_id)
        start_cell, end_cell = want.grid.month
        usage = personal_limits.Change(state, ApplyContext(0, now_ms), user_id, user_id, policy, want)
        used_cells, _ = usage.cells_in(start_cell, end_cell)
        left = max(0, policy.monthly_minutes - used_cells * CELL_MINUTES)
        renews_on = local_date(space, end_cell).isoformat()
        yield MonthlyLimitView(space.id, seat_kind, policy.monthly_minutes, left, renews_on)
