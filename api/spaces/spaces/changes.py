"""Previews and applies a change of a space or its seats, with the consent that it needs.

A change that affects accepted bookings, ends fixed desks or takes seats out of their zone's rules returns the
list of those, and a token. The client repeats the request with the token, and the change is applied if the
list is still the same. The state machine checks the bookings and the fixed desks again. Zones cannot change
unseen, because the command names the space's revision.
"""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from aiohttp import web
from msgspec import UNSET
from msgspec.structs import replace

from deskraft.api.auth.handlers import error_of, execute_resolved, require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.serializers import etag
from deskraft.api.spaces.spaces.closures import MAX_CHECKED_DAYS
from deskraft.api.spaces.spaces.lookup import refuse_restored_namesakes
from deskraft.api.spaces.spaces.renaming_steps import rename_in_steps
from deskraft.api.spaces.spaces.schemas import SeatChangesBody, SpaceChangeBody
from deskraft.api.spaces.spaces.side_effects import SideEffects, SpaceCommand, listed, of_seats, of_space
from deskraft.statemachine import gates
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.rooms.limits import shrinks
from deskraft.statemachine.limits import MAX_AFFECTED
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.inventory.model import ChangeSeats
from deskraft.statemachine.spaces.inventory.rules import affected_by_seats, check_seat_changes
from deskraft.statemachine.spaces.spaces.affected import by_booking, count_spared
from deskraft.statemachine.spaces.spaces.model import PutSeat, Review, ReviseSpace, SpaceChange
from deskraft.statemachine.spaces.spaces.rules import (
    affected_by_revision,
    affected_by_seat,
    taken_days,
    token_of,
    token_with,
)
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.problems import AffectedView
from deskraft.wire.spaces import SpaceChangeView

# Seat-days that one log entry scans for a change of opening hours. Any more are handled by later entries.
MAX_SCANNED_SEAT_DAYS = 50_000

Make = Callable[[State], Command | None]
# Adds to the response what only the endpoint knows, such as the report on an imported file.
Amend = Callable[[SpaceChangeView], SpaceChangeView]


class _Change(NamedTuple):
    """A command with everything that it would do in one state."""

    command: SpaceCommand
    touched: list[Booking]
    effects: SideEffects

    @property
    def size(self) -> int:
        """The number of things that need consent."""
        return len(by_booking(self.touched)) + len(self.effects.ended) + len(self.effects.zone_moves)

    @property
    def token(self) -> str:
        """The token with which the caller consents."""
        return token_with(self.desks_token, [move.detail for move in self.effects.zone_moves])

    @property
    def desks_token(self) -> str:
        """The token of the bookings and the ending fixed desks."""
        return token_with(token_of(self.touched), [desk.id for desk in self.effects.ended])


async def change_or_preview(
    context: RequestContext, body: Body, make: Make, status: int = 200, amend: Amend = lambda view: view
) -> web.Response:
    """Execute the command that `make` builds; with `?dry_run=true`, report what it would affect."""
    if context.query.get("dry_run") == "true":
        return json_response(amend(await _preview(context, body, make)), context.index)
    # This node decides what needs consent, so its state must be current.
    await context.read_state()
    effects = SideEffects()

    def resolve(state: State) -> Command | None:
        nonlocal effects
        command = make(state)
        # The state machine rejects non-administrators and outdated revisions, so their effects do not matter.
        if (
            not isinstance(command, SpaceCommand)
            or not _is_admin(context, state)
            or not command.base_revision
        ):
            return command
        change = _examined(state, body, command)
        effects = change.effects
        return _confirmed(state, change)

    renaming = None
    if context.services.replica.state.version < SINCE["ZoneRenaming"]:
        renaming = _valid_renaming(context.services.replica.state, resolve)
    if renaming is None:
        outcome = await execute_resolved(context, body, resolve, "not-found")
    else:
        outcome = await rename_in_steps(context, body, renaming)
    state = context.services.replica.state
    if outcome.code == "affected-changed":
        command = make(state)
        assert isinstance(command, SpaceCommand)
        change = _examined(state, body, command)
        raise _consent_error(state, change)
    view = amend(await effects.added_to(change_view(context, outcome), state))
    return change_response(view, status)


def _valid_renaming(state: State, resolve: Make) -> PutSeat | ChangeSeats | None:
    """Return the command if it renames a zone.

    Raises `ApiError` if the state machine would refuse it after the first step.
    """
    try:
        command = resolve(state)
    except ApiError:
        return None  # The usual path raises the error again, unless the request is a retry.
    if not isinstance(command, PutSeat | ChangeSeats) or command.renaming is None:
        return None
    if isinstance(command, ChangeSeats) and (code := check_seat_changes(state, command)) is not None:
        raise ApiError(code)
    return command


def _is_admin(context: RequestContext, state: State) -> bool:
    caller = state.accounts.users.get(context.identity().user_id)
    return caller is not None and caller.role == "admin"


def _examined(state: State, body: Body, command: SpaceCommand) -> _Change:
    """Complete the command, and find what it affects. Raises `ApiError`."""
    if isinstance(command, ReviseSpace):
        sets_policy = isinstance(body, SpaceChangeBody) and any(
            rules is not UNSET for rules in (body.policy, body.group_policies, body.zone_rules)
        )
        touched = affected_by_revision(state, command, state.now_ms) or []
        return _Change(command, touched, of_space(state, command, sets_policy=sets_policy))
    refuse_restored_namesakes(state, command)
    command, effects = of_seats(state, command, body.rules_of if isinstance(body, SeatChangesBody) else None)
    if isinstance(command, PutSeat):
        return _Change(command, affected_by_seat(state, command.details, state.now_ms), effects)
    return _Change(command, affected_by_seats(state, command, state.now_ms), effects)


def _confirmed(state: State, change: _Change) -> SpaceCommand:
    """Return the command with the consent that the state machine expects. Raises `ApiError` if the caller's
    consent differs.

    The consent has a `Review` if finding or resolving the affected bookings is too much work for one log
    entry.
    """
    command, touched, consent = change.command, change.touched, change.command.consent
    is_renaming = not isinstance(command, ReviseSpace) and command.renaming is not None
    if change.effects.ended or change.effects.zone_moves or is_renaming:
        if consent.token != change.token:
            raise _consent_error(state, change)
        checks_desks = state.version >= gates.DESK_ENDS_BY_CONSENT
        consent = replace(consent, token=change.desks_token if checks_desks else token_of(touched))
    if state.version >= SINCE["Review"] and (len(touched) > MAX_AFFECTED or _scans_much(state, command)):
        review = Review(
            len(by_booking(touched)), token_of(touched), state.now_ms, count_spared(state, touched)
        )
        consent = replace(consent, review=review)
    return replace(command, consent=consent)


def _scans_much(state: State, command: SpaceCommand) -> bool:
    if isinstance(command, ChangeSeats):
        shrunk = (seat.seat_id for seat in command.changed if shrinks(state, seat))
        return (
            sum(len(state.occupancy.seat(command.space_id, seat_id) or ()) for seat_id in shrunk)
            > MAX_AFFECTED
        )
    if not isinstance(command, ReviseSpace) or command.offsets is None:
        return False
    if state.requests.pending_change_count > MAX_AFFECTED:
        return True
    seats = taken_days(state, command.space_id)
    return sum(map(len, seats)) > MAX_SCANNED_SEAT_DAYS or len(set[int]().union(*seats)) > MAX_CHECKED_DAYS


async def _preview(context: RequestContext, body: Body, make: Make) -> SpaceChangeView:
    state, _user = await require_admin(context)
    command = make(state)
    if not isinstance(command, SpaceCommand):
        raise ApiError("not-found", "There is no such space or seat.")
    space_id = command.details.space_id if isinstance(command, PutSeat) else command.space_id
    seat_id = command.details.seat_id if isinstance(command, PutSeat) else None
    revision = state.spaces.by_id[space_id].revision
    if command.base_revision != revision:
        raise ApiError("revision-changed")
    if isinstance(command, ChangeSeats) and (code := check_seat_changes(state, command)) is not None:
        raise ApiError(code)
    change = _examined(state, body, command)
    view = SpaceChangeView(
        dry_run=True,
        index=context.index,
        space_id=space_id,
        seat_id=seat_id,
        revision=revision,
        affected=change.size,
        cancelled=0,
        token=change.token,
        bookings=listed(change.touched, state),
    )
    return await change.effects.added_to(view, state)


def change_view(context: RequestContext, outcome: Outcome) -> SpaceChangeView:
    """Return the view of an applied change. Raises `ApiError` if the change was refused."""
    change = outcome.result
    if isinstance(change, SpaceChange):
        return SpaceChangeView(
            False, outcome.index, change.space_id, change.seat_id or None, change.revision, change.affected, change.cancelled
        )  # fmt: skip
    if outcome.code == "rules-changed" and "If-Match" in context.request.headers:
        raise ApiError("revision-changed")
    if outcome.code in ("unknown-space", "unknown-seat"):
        raise ApiError("not-found", "There is no such space or seat.")
    raise error_of(context, outcome)


def change_response(view: SpaceChangeView, status: int) -> web.Response:
    """Return the response to an applied change, with the space's new revision as its ETag."""
    extra = [etag(view.revision)]
    if status == 201:
        extra.append(("Location", f"/api/v1/admin/spaces/{view.space_id}"))
    return json_response(view, view.index, status=status, extra=extra)


def _consent_error(state: State, change: _Change) -> ApiError:
    effects, bookings = change.effects, listed(change.touched, state)
    view = AffectedView(
        change.size,
        change.token,
        state.index,
        bookings,
        effects.ended,
        effects.zone_moves,
        effects.disrupted,
        effects.people_with(bookings, state),
    )
    return ApiError("affected-changed", extra_fields={"affected": view})


def affected_error(state: State, touched: Sequence[Booking]) -> ApiError:
    """Build the `affected-changed` error for a change that affects only bookings."""
    view = AffectedView(len(by_booking(touched)), token_of(touched), state.index, listed(touched, state))
    return ApiError("affected-changed", extra_fields={"affected": view})
