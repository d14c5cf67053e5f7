"""Bookings and series by their ids, archived or not; and the answers to commands about archived ones."""

from __future__ import annotations

from collections.abc import Sequence

from msgspec.structs import replace

from deskraft.api.auth.rights import acting_user, acts_as_staff, acts_for, may_see
from deskraft.api.core.problems import ApiError
from deskraft.node.replica import Replica
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.archive.results import archived_result
from deskraft.statemachine.archive.rows import booking_of, series_of
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.baskets.model import BasketResult
from deskraft.statemachine.booking.bookings.model import Booking, CancelBooking
from deskraft.statemachine.booking.bookings.store import with_details
from deskraft.statemachine.booking.checkin.model import CheckIn
from deskraft.statemachine.booking.front_desk.model import WriteNote
from deskraft.statemachine.booking.moves.model import EndBooking, MoveBooking
from deskraft.statemachine.booking.rooms.model import SetAttendees
from deskraft.statemachine.booking.series.model import CancelSeries, ChangeSeries, Series
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command


async def find_bookings(replica: Replica, ids: Sequence[str]) -> list[Booking]:
    """Those that exist, in the order of `ids`. Raises UnavailableError, as does everything here."""
    state = replica.state
    held = state.bookings.by_id
    found: dict[str, Booking | None] = {each: state.bookings.full(held[each]) for each in ids if each in held}
    if state.archive.mark.rows:
        rows = await replica.archive.with_ids(state.archive.view(), set(ids) - found.keys())
        found |= {each: booking_of(row) for each, row in rows.items()}
    return [booking for each in ids if (booking := found.get(each))]


async def visible_booking(
    replica: Replica, user: User, booking_id: str, *, attended: bool = False
) -> Booking:
    """A booking that the caller may see; with `attended` also one that they are invited to. Raises `ApiError`."""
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
    """The series, from the state or the archive; None if it does not exist."""
    state = replica.state
    series = state.bookings.series.get(series_id)
    if series is None and state.archive.mark.rows:
        rows = await replica.archive.with_ids(state.archive.view(), [series_id])
        series = series_of(rows[series_id]) if rows else None
    return series


async def visible_series(replica: Replica, user: User, series_id: str) -> Series:
    """A series that the caller may see, as they may see its bookings. Raises `ApiError`."""
    series = await find_series(replica, series_id)
    if series is None:
        raise ApiError("series-not-found")
    if not acts_for(replica.state, user, series.user_id):
        last = await find_bookings(replica, series.booking_ids[-1:])
        if not any(acts_as_staff(replica.state, user, each.space_id) for each in last):
            raise ApiError("series-not-found")
    return series


async def completed(replica: Replica, session_id: str, command: Command, outcome: Outcome) -> Outcome:
    """An outcome that this node has applied, with what only the archive knows. Raises `ApiError`."""
    state, result = replica.state, outcome.result
    if outcome.code == "not-live":
        session = state.accounts.session(session_id)
        if session is None:
            raise ApiError("unauthenticated")
        return await _resolved(replica, acting_user(state, session), command, outcome)
    # Archived since the first answer under this key.
    if isinstance(result, Booking) and result.id not in state.bookings.by_id:
        for archived in await find_bookings(replica, [result.id]):
            return replace(outcome, result=with_details(result, state.bookings.details_of(archived), ()))
    return outcome


async def _resolved(replica: Replica, user: User, command: Command, outcome: Outcome) -> Outcome:
    if isinstance(command, CancelSeries):
        series = await visible_series(replica, user, command.series_id)
        if command.from_booking_id not in ("", *series.booking_ids):
            raise ApiError("booking-not-found")
        return replace(outcome, code="ok", result=BasketResult(()))
    if isinstance(command, ChangeSeries):
        await visible_series(replica, user, command.series_id)
        return replace(outcome, code="booking-completed")
    if isinstance(command, SetAttendees):
        await visible_booking(replica, user, command.booking_id)
        return replace(outcome, code="booking-completed")
    if not isinstance(
        command, CancelBooking | CheckIn | WriteNote | AnswerRequest | MoveBooking | EndBooking
    ):
        raise ApiError("booking-not-found")  # a repeated move, for which no command could be made
    booking = await visible_booking(
        replica, user, command.want.booking_id if isinstance(command, MoveBooking) else command.booking_id
    )
    code = archived_result(
        command, booking, replica.now_ms(), is_staff=acts_as_staff(replica.state, user, booking.space_id)
    )
    return replace(outcome, code=code, result=booking if code == "ok" else None)
