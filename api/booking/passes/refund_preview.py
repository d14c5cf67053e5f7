"""Previews the passes that cancelling or ending a booking would refund, so that the user can decide beforehand."""

from aiohttp import web
from msgspec.structs import replace

from deskraft.api.auth.handlers import path_id
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import acts_as_staff, managed_booking
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.views.booking_terms import is_not_covered, shown_passes
from deskraft.statemachine import gates
from deskraft.statemachine.booking import cutoff, lost_time
from deskraft.statemachine.booking.bookings.model import LIVE, Attendance, Booking, BookingStatus
from deskraft.statemachine.booking.checkin.no_shows import excused_until
from deskraft.statemachine.booking.front_desk.rules import check_no_show, check_running
from deskraft.statemachine.booking.passes import bills
from deskraft.statemachine.booking.passes.model import PAID_ELSEWHERE
from deskraft.statemachine.booking.passes.settlement import settle
from deskraft.statemachine.booking.passes.transaction import Transaction
from deskraft.statemachine.booking.passes.units import Unit, in_units
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State
from deskraft.wire.passes import Amount, ChargesView, RefundView

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/bookings/{booking_id}/refund",
    "Preview the refund for cancelling or ending a booking",
    {200: RefundView},
    problems=("booking-not-found",),
)
async def preview_refund(context: RequestContext, _: None) -> web.Response:
    """Available until the booking ends. The refund excludes passes that would expire as soon as they were returned."""
    state, actor = await context.read_user()
    reading = ApplyContext(0, context.services.replica.now_ms())
    booking = managed_booking(state, actor, path_id(context, "booking_id", "booking-not-found"))
    if booking is None or booking.status not in LIVE or booking.end_cell * CELL_MS <= reading.now_ms:
        raise ApiError("booking-not-found")
    if state.version < gates.PASS_SETTLEMENT:
        raise ApiError("not-yet")
    view = _refund_view(state, reading, actor.id, booking)
    if view.unit and acts_as_staff(state, actor, booking.space_id):
        view = replace(view, charges=_charges_view(state, reading, actor.id, booking))
    return json_response(view, context.index)


def _refund_view(state: State, reading: ApplyContext, actor_id: str, booking: Booking) -> RefundView:
    passes = shown_passes(state, booking)
    unit: Unit = passes[0].key.unit if passes else "day"

    def refund(bill: bills.Bill) -> tuple[Amount, Amount]:
        """Return the passes that a bill would return, and those that would expire at once."""
        trial = Transaction(state, reading)
        for paid in passes:
            trial.account(paid.key)
        trial.lines.clear()  # An overdue expiry or renewal is no part of the refund.
        settle(trial, *bill)
        returned = trial.total(unit, "spent", "refunded", "expired")
        return in_units(unit, returned), in_units(unit, -trial.total(unit, "expired"))

    if_cancelled: Amount | None = None
    if_ended: Amount | None = None
    expired: Amount = 0
    if booking.start_cell * CELL_MS <= reading.now_ms:
        end_cell = lost_time.slot_end(state, booking, max(reading.now_ms, booking.start_cell * CELL_MS + 1))
        if_ended = 0
        if end_cell < booking.end_cell:
            if_ended, expired = refund(
                bills.after_change(state, reading, actor_id, booking, end_cell, waits=False)
            )
    if cutoff.check_cancel_policy(state, reading, actor_id, booking) is None:
        cancelled = replace(booking, status="cancelled", cancelled_at_ms=reading.now_ms)
        if_cancelled, expired = refund(
            bills.after_end(state, reading, booking, cancelled, actor_id, revoked=False)
        )
    total = sum(paid.lot.amount for paid in passes)
    return RefundView(
        unit if passes else None,
        in_units(unit, total),
        if_cancelled,
        if_ended,
        expired,
        not_covered=is_not_covered(state, booking, passes),
    )


def _charges_view(state: State, reading: ApplyContext, actor_id: str, booking: Booking) -> ChargesView:
    passes = shown_passes(state, booking)
    unit = passes[0].key.unit
    now_ms = reading.now_ms

    def charge(status: BookingStatus, attendance: Attendance, *, revoked: bool = False) -> Amount:
        ended = replace(booking, status=status, cancelled_at_ms=now_ms)
        trial = Transaction(state, reading)
        settle(
            trial,
            *bills.after_end(
                state, reading, booking, ended, actor_id, revoked=revoked, attendance=attendance
            ),
        )
        kept = (
            paid
            for paid in trial.payment(booking.id).paid
            if paid.key.unit == unit and paid.account_number != PAID_ELSEWHERE
        )
        return in_units(unit, sum(paid.lot.amount for paid in kept))

    if check_no_show(state, booking, now_ms):
        no_show = None
    elif excused_until(state, booking, now_ms) is None:
        no_show = charge("released", "absent")
    else:
        no_show = charge("cancelled", "absent", revoked=True)
    free = None if check_running(state, booking, now_ms) else charge("cancelled", "left")
    return ChargesView(charge("cancelled", ""), no_show, free)
