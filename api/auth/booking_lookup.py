"""Look-up of live and archived bookings and series by id, and the outcomes of commands on archived ones."""

from collections.abc import Sequence

from msgspec.structs import replace

from deskraft.api.auth.rights import acting_user, acts_as_staff, acts_for, may_see
from deskraft.api.core.problems import ApiError
from deskraft.node.replica import Replica
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.archive.results import archived_result
from deskraft.statemachine.archive.rows import booking_of, series_of
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.attendee_edits.model import EditAttendees
from deskraft.statemachine.booking.baskets.model import BasketResult
from deskraft.statemachine.booking.bookings.model import Booking, CancelBooking
from deskraft.statemachine.booking.bookings.store import with_details
from deskraft.statemachine.booking.checkin.model import CheckIn
from deskraft.statemachine.booking.front_desk.model import FreeSeat, MarkNoShow, WriteNote
from deskraft.statemachine.booking.moves.model import EndBooking, MoveBooking
from deskraft.statemachine.booking.rooms.model import SetAttendees
from deskraft.statemachine.booking.series.model import CancelSeries, ChangeSeries, Series
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command


async def find_bookings(replica: Replica, ids: Sequence[str]) -> list[Booking]:
    """Return the bookings that exist, in the order of `ids`. Like every function in this module, this may raise UnavailableError."""
    state = replica.state
    live = state.bookings.by_id
    bookings: dict[str, Booking | None] = {
        booking_id: state.bookings.full(live[booking_id]) for booking_id in ids if booking_id in live
    }
    if state.archive.mark.rows:
        rows = await replica.archive.with_ids(state.archive.view(), set(ids) - bookings.keys())
        bookings |= {booking_id: booking_of(row) for booking_id, row in rows.items()}
    return [booking for booking_id in ids if (booking := bookings.get(booking_id))]


async def visible_booking(
    replica: Replica, user: User, booking_id: str, *, attended: bool = False
) -> Booking:
    """Return the booking if the caller may see it or, with `attended`, is invited to it. Raises `ApiError` otherwise."""
    state = replica.state
    if attended and (meeting := state.meetings.by_booking.get(booking_id)) and meeting.member(user.id):
        return state.bookings.by_id[booking_id]
    booking = state.bookings.by_id.get(booking_id) or next(
        iter(await find_bookings(replica, [booking_id])), None
    )
    if booking is None or not may_see(state, user, booking):
        raise ApiError("booking-not-found")
    return booking


async def find_series(replica: Replica, series_id: str) -> Series | None:
    """Return the series from the state or the archive, or None if it does not exist."""
    state = replica.state
    series = state.series.by_id.get(series_id)
    if series is None and state.archive.mark.rows:
        rows = await replica.archive.with_ids(state.archive.view(), [series_id])
        series = series_of(rows[series_id]) if rows else None
    return series


async def visible_series(replica: Replica, user: User, series_id: str) -> Series:
    """Return the series if the caller may see its bookings. Raises `ApiError` otherwise."""
    series = await find_series(replica, series_id)
    if series is None:
        raise ApiError("series-not-found")
    if not acts_for(replica.state, user, series.user_id):
        last = await find_bookings(replica, series.booking_ids[-1:])
        if not any(may_see(replica.state, user, booking) for booking in last):
            raise ApiError("series-not-found")
    return series


async def completed(replica: Replica, session_id: str, command: Command | None, outcome: Outcome) -> Outcome:
    """Complete an applied outcome with data from the archive, which the state machine cannot read. Raises `ApiError`."""
    state, result = replica.state, outcome.result
    if outcome.code == "not-live":
        session = state.accounts.session(session_id)
        if session is None:
            raise ApiError("unauthenticated")
        return await _resolved(replica, acting_user(state, session), command, outcome)
    # This is a retry, and the booking has been archived since the first response.
    if isinstance(result, Booking) and result.id not in state.bookings.by_id:
        for archived in await find_bookings(replica, [result.id]):
            details = state.bookings.details_of(archived)
            return replace(outcome, result=with_details(result, details, state.bookings.history_of(archived)))
    return outcome


async def _resolved(replica: Replica, user: User, command: Command | None, outcome: Outcome) -> Outcome:
    if isinstance(command, CancelSeries):
        series = await visible_series(replica, user, command.series_id)
        if command.from_booking_id not in ("", *series.booking_ids):
            raise ApiError("booking-not-found")
        return replace(outcome, code="ok", result=BasketResult(()))
    if isinstance(command, ChangeSeries):
        await visible_series(replica, user, command.series_id)
        return replace(outcome, code="booking-completed")
    if isinstance(command, SetAttendees | EditAttendees):
        await visible_booking(replica, user, command.booking_id)
        return replace(outcome, code="booking-completed")
    if not isinstance(
        command,
        CancelBooking
        | CheckIn
        | WriteNote
        | AnswerRequest
        | MoveBooking
        | EndBooking
        | MarkNoShow
        | FreeSeat,
    ):
        # This is a retried move of a booking, for which no command could be built.
        raise ApiError("booking-not-found")
    booking = await visible_booking(
        replica, user, command.want.booking_id if isinstance(command, MoveBooking) else command.booking_id
    )
    code = archived_result(
        command, booking, replica.now_ms(), is_staff=acts_as_staff(replica.state, user, booking.space_id)
    )
    return replace(outcome, code=code, result=booking if code == "ok" else None)
