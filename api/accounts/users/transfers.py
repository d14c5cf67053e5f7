"""The endpoint that hands one account's bookings and entitlements over to another account."""

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.accounts.users.holdings import holdings_view
from deskraft.api.auth.handlers import path_id_or_empty, require_admin, submit
from deskraft.api.auth.person_lookup import person_named
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.spaces.spaces.admin import DRY_RUN
from deskraft.statemachine.accounts.transfers import rules
from deskraft.statemachine.accounts.transfers.model import TransferHoldings
from deskraft.statemachine.limits import MAX_ADDRESS_CHARS, MAX_SERIES_BOOKINGS
from deskraft.wire.accounts import HoldingsView


class HoldingsBody(Body, frozen=True, omit_defaults=True):
    """The account that receives the holdings."""

    to: Annotated[
        str,
        Meta(
            min_length=1, max_length=MAX_ADDRESS_CHARS, description="A user id, login, address or full name."
        ),
    ]
    meetings_only: Annotated[bool, Meta(description="Hand over only room bookings, as for a leaver.")] = False


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/admin/users/{user_id}/transfer",
    "Hand a user's bookings, fixed desks, passes and groups to another user",
    {200: HoldingsView},
    body=HoldingsBody,
    query=(DRY_RUN,),
    problems=(
        "forbidden",
        "user-not-found",
        "ambiguous-person",
        "person-blocked",
        "too-many-bookings",
        "too-many-meetings",
        "too-many-groups",
        "too-many-assignments",
        "no-room",
    ),
    step_up="log",
    example={"to": "ada@example.com"},
)
async def transfer(context: RequestContext, body: HoldingsBody) -> web.Response:
    """Returns what the user still holds, so a dry run is the preview. One call moves up to 60 bookings:
    repeat it while `bookings` is not 0.

    Each booking is cancelled and made again under a new id, whatever the new owner's limits. Attendees are
    invited again.
    """
    state, _admin = await require_admin(context)
    user_id = path_id_or_empty(context, "user_id")
    receiver = state.accounts.users.get(body.to) or person_named(state, body.to)
    if receiver is None:
        raise ApiError("user-not-found")
    if receiver.id == user_id:
        raise body_error("/to", "must be another account")
    if (violation := rules.check_people(state, user_id, receiver.id)) is not None:
        raise ApiError(violation)
    replica = context.services.replica
    if context.query.get("dry_run") != "true":
        new_ids = tuple(sorted(uuid7(replica.now_ms()) for _ in range(2 * MAX_SERIES_BOOKINGS)))
        await submit(context, TransferHoldings(user_id, receiver.id, body.meetings_only, new_ids), body)
    view = await holdings_view(
        replica.state, user_id, receiver, replica.now_ms(), meetings_only=body.meetings_only
    )
    return json_response(view, context.index)
