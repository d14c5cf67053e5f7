"""Adds a space's contact line to the refusals that its front desk can help with."""

from deskraft.api.auth.token_spaces import spaces_of
from deskraft.api.core.problems import KINDS, ApiError
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.http_context import HttpContext
from deskraft.statemachine.booking.bookings.placement import missing_place

REFUSALS_FOR_FRONT_DESK = (
    "barred",
    "after-last-day",
    "cancelled-by-staff",
    "invoice-open",
    "no-pass",
    "too-late-to-cancel",
    "too-many-releases",
)


async def add_contact(context: HttpContext, body: Body | None, error: ApiError) -> None:
    """Add `contact` to the error and to its detail, unless the request concerns spaces with different contact lines."""
    if error.code not in REFUSALS_FOR_FRONT_DESK or "contact" in (error.extra_fields or {}):
        return
    space_ids = await spaces_of(context, body)
    state = context.services.replica.state
    spaces = list(state.spaces.by_id.values())
    if any(space_ids):
        spaces = [space for space in spaces if space.id in space_ids]
    elif body is not None and "seat" in body.sent:  # `POST /book` can name a seat without its space.
        spaces = [
            space for space in spaces if missing_place(state, space.id, body.sent["seat"]) is None
        ] or spaces
    contacts = {space.contact for space in spaces}
    if len(contacts) == 1 and (contact := contacts.pop()):
        error.detail = f"{error.detail or KINDS[error.code].detail} Front desk: {contact}".lstrip()
        error.extra_fields = {**(error.extra_fields or {}), "contact": contact}
