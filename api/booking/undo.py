"""The endpoint that undoes a cancellation."""

from datetime import date

from aiohttp import web

from deskraft.api.auth.handlers import error_of
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import managed_booking
from deskraft.api.booking.bookings.routes import BOOK_PROBLEMS, booking_response
from deskraft.api.booking.moves import execute_on_booking
from deskraft.api.booking.series.commands import local_start
from deskraft.api.core.local_time import grid_for
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookSeat
from deskraft.statemachine.booking.moves.stays import in_whole_slots
from deskraft.statemachine.booking.series.plans import dates_of
from deskraft.statemachine.booking.undo.model import RestoreBooking
from deskraft.statemachine.booking.undo.rules import is_restorable
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State
from deskraft.wire.bookings import BookingView

ROUTES = Routes()


@ROUTES.post(
    "/api/v1/bookings/{booking_id}/restore",
    "Undo the cancellation of a booking",
    {200: BookingView},
    body=EmptyBody,
    problems=(
        *("booking-not-found", "booking-completed", "booking-cancelled", "booking-changed"),
        *("cancelled-by-staff", "not-restorable", "too-many-changes", "series-day-taken"),
        *("user-not-found", "person-blocked", "not-a-room", "over-capacity"),
        *BOOK_PROBLEMS,
    ),
)
async def restore(context: RequestContext, body: EmptyBody) -> web.Response:
    """The booking returns with its id, texts and attendees. For five minutes it also returns with its status and payment, unless
    something that has changed since prevents that. Otherwise it is approved and charged as a new booking would be. Restoring a
    live booking returns it unchanged. Only staff can restore a no-show.
    """
    user_id = context.identity().user_id

    def build_command(state: State, booking: Booking, space: Space) -> RestoreBooking | None:
        if managed_booking(state, context.unchecked_user(state), booking.id) is None:
            return None
        slots, rest = divmod(booking.end_cell - booking.start_cell, space.slot_cells)
        if is_restorable(state, user_id, booking):
            if rest and booking.id not in state.undo.records:
                if in_whole_slots(state, booking) != booking:
                    raise ApiError("off-grid", "The booking got this seat during a slot. Book again.")
                raise ApiError("off-grid", "The space has changed its slots since. Book again.")
            if _is_day_taken(state, booking, context.services.replica.now_ms()):
                raise ApiError("series-day-taken")
        if rest:
            slots += 1
        grid = grid_for(space, booking.start_cell, slots, state.spaces.rules.get(space.id))
        want = BookSeat(booking.id, space.id, booking.seat_id, booking.start_cell, slots, grid)
        return RestoreBooking(want, context.services.throttle.name_of_client(context.client.address))

    outcome = await execute_on_booking(context, body, build_command)
    if not outcome.ok:
        raise error_of(context, outcome)
    return booking_response(context, outcome)


def _is_day_taken(state: State, booking: Booking, now_ms: int) -> bool:
    """Return whether the booking's series has a live date on the same day. An exact undo counts only the dates placed since."""
    series = state.series.of(booking)
    if series is None:
        return False
    others = [other for other in dates_of(state, series) if other.status in LIVE]
    record = state.undo.records.get(booking.id)
    if record is not None and now_ms < record.expires_at_ms:
        placed_ids = state.undo.placed_since(record)
        if placed_ids is not None:
            others = [other for other in others if other.id in placed_ids]
    day = _local_day(state, booking)
    return any(_local_day(state, other) == day for other in others)


def _local_day(state: State, booking: Booking) -> date:
    return local_start(state.spaces.by_id[booking.space_id], booking.start_cell)[0]
