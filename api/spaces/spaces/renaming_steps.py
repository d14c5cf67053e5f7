"""Renames a zone while the cluster runs a rules version before 11, whose commands cannot change seats and
rules together.

The new name gets its rules first, the seats move second, and the emptied name loses its rules last. So no
seat is open in between, and a step that fails leaves only rules for a name without seats.
"""

from msgspec.structs import replace

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.routing.bodies import Body
from deskraft.api.spaces.spaces.closures import windows_of_line
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.spaces.inventory.model import ChangeSeats
from deskraft.statemachine.spaces.spaces.model import (
    ChangeConsent,
    PutSeat,
    ReviseSpace,
    SpaceChange,
    ZoneRenaming,
)
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.spaces.spaces.zones import renamed


async def rename_in_steps(context: RequestContext, body: Body, command: PutSeat | ChangeSeats) -> Outcome:
    """Execute a command with a `renaming`, and return its seats' outcome with the space's last revision."""
    renaming, state = command.renaming, context.services.replica.state
    assert renaming is not None
    space = state.spaces.by_id[command.details.space_id if isinstance(command, PutSeat) else command.space_id]
    rules = rules_of(state, space.id)

    async def revise(revision: str, change: ZoneRenaming) -> Outcome:
        revision_of_rules = ReviseSpace(
            space_id=space.id,
            base_revision=revision,
            name=space.name,
            timezone=space.timezone,
            slot_minutes=space.slot_minutes,
            rules=renamed(rules, change),
            closing=(),
            until_cell=MAX_CELL,
            consent=ChangeConsent(token="", then="keep", reason=""),
            windows=windows_of_line(context.services.replica.state, space, rules),
            street_address=space.street_address,
            contact=space.contact,
        )
        return await context.execute_as_caller(revision_of_rules, body, None)

    revision = command.base_revision
    if renaming.inherited:
        first = await revise(revision, replace(renaming, emptied=()))
        if not isinstance(first.result, SpaceChange):
            return first
        revision = first.result.revision
    move = replace(command, base_revision=revision, renaming=None)
    outcome = await context.execute_as_caller(move, body, context.idempotency_key())
    if not renaming.emptied or not isinstance(outcome.result, SpaceChange):
        return outcome
    # Before version 11, a change of many seats does not return the space's revision. Its outcome has that
    # position.
    is_bulk = isinstance(command, ChangeSeats)
    last = await revise(
        f"{outcome.index}.{outcome.position}" if is_bulk else outcome.result.revision, renaming
    )
    if not isinstance(last.result, SpaceChange):
        return outcome
    return replace(outcome, index=last.index, result=replace(outcome.result, revision=last.result.revision))
