"""Finds the series in a request's path for a caller who may change it."""

from collections.abc import Callable

from deskraft.api.auth.booking_lookup import visible_series
from deskraft.api.auth.handlers import execute_resolved
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import acts_for_in
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body
from deskraft.statemachine.booking.on_behalf import may_manage, spaces_of
from deskraft.statemachine.booking.series.model import (
    Series,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.state import State


def managed_series(context: RequestContext, state: State) -> Series | None:
    """Return the series in the path, or None unless it is in the state and the caller may change it."""
    series = state.series.by_id.get(context.request.match_info["series_id"])
    user = context.unchecked_user(state)
    if series is None or user is None:
        return None
    space_ids = spaces_of(state, series)
    if not all(acts_for_in(state, user, series.user_id, space_id) for space_id in space_ids):
        return None
    if not may_manage(
        state, user.id, series.user_id, space_ids
    ):  # Older rules let only the owner change a series.
        return None
    return series


async def _refusal_of_unmanaged(context: RequestContext) -> ApiError:
    """Return the error for a series that `managed_series` does not return, which may be in the archive."""
    replica, series_id = context.services.replica, context.request.match_info["series_id"]
    if series_id in replica.state.series.by_id:
        return ApiError("series-not-found")
    await visible_series(replica, context.user_of(replica.state, context.identity()), series_id)
    return ApiError("booking-completed", "The series has no upcoming bookings.")


async def execute_on_series(
    context: RequestContext, body: Body, build: Callable[[State, Series], Command]
) -> Outcome:
    """Build and execute a command for the series in the path. Return the outcome, even a refusal."""

    def build_command(state: State) -> Command | None:
        series = managed_series(context, state)
        return None if series is None else build(state, series)

    try:
        return await execute_resolved(context, body, build_command, "series-not-found")
    except ApiError as refusal:
        if refusal.code != "series-not-found":
            raise
    raise await _refusal_of_unmanaged(context)


async def read_managed(context: RequestContext) -> tuple[State, Series]:
    state, _ = await context.read_user()
    if (series := managed_series(context, state)) is None:
        raise await _refusal_of_unmanaged(context)
    return state, series
