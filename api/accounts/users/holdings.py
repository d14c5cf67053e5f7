"""The preview of a hand-over: what moves, what stays, and which of the receiver's desks clash."""

from collections.abc import Iterator
from datetime import date

from deskraft.api.accounts.users.hand_over_costs import costs_of
from deskraft.api.core.local_time import instant_of_cell, zone_of
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.views.serializers import group_names
from deskraft.node.delivery.icalendar import label_of
from deskraft.statemachine import gates
from deskraft.statemachine.accounts.transfers import rules
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.assignments import days, seating
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes.model import AccountKey
from deskraft.statemachine.booking.passes.units import UNITS, Unit, in_units
from deskraft.statemachine.keys import days_of
from deskraft.statemachine.state import State
from deskraft.wire.accounts import ClashView, HoldingsView, KeptView

CLASHES_LISTED = 10

_Desk = Assignment | Booking


async def holdings_view(
    state: State, user_id: str, receiver: User, now_ms: int, *, meetings_only: bool
) -> HoldingsView:
    """Return what a hand-over from the user to the receiver would move, and what it would leave."""
    upcoming = await _upcoming(state, user_id)
    concerned = [
        booking
        async for booking in paced(upcoming)
        if rules.is_concerned(state, booking, meetings_only=meetings_only)
    ]
    movable = [
        booking async for booking in paced(concerned) if rules.can_move(state, booking, receiver.id, now_ms)
    ]
    series_ids = {series.id async for booking in paced(movable) if (series := state.series.of(booking))}
    desks = rules.current_desks(state, user_id, now_ms)
    plans = _planned_units(state, user_id)
    moving_plans = plans - _planned_units(state, receiver.id)
    everything = KeptView(
        desk_bookings=len(upcoming) - len(concerned),
        fixed_desks=len(desks),
        day_passes=_balance(state, user_id, "day"),
        desk_hours=_balance(state, user_id, "desk_hour"),
        room_hours=_balance(state, user_id, "room_hour"),
        monthly_plans=len(plans),
        groups=group_names(state, state.accounts.groups_of(user_id)),
    )
    moving = KeptView() if meetings_only else everything
    costs = []
    if state.version >= gates.HAND_OVER_REPRICES:
        costs = await costs_of(state, movable, user_id, receiver.id, now_ms, meetings_only=meetings_only)
    return HoldingsView(
        to=receiver.login,
        bookings=len(movable),
        series=len(series_ids),
        staying=len(concerned) - len(movable),
        fixed_desks=moving.fixed_desks,
        day_passes=moving.day_passes,
        room_hours=moving.room_hours,
        groups=moving.groups,
        desk_hours=moving.desk_hours,
        monthly_plans=0 if meetings_only else len(moving_plans),
        kept=everything if meetings_only else KeptView(monthly_plans=len(plans - moving_plans)),
        clashes=[] if meetings_only else await _clashes(state, desks, movable, receiver.id, now_ms),
        costs=costs,
    )


async def _upcoming(state: State, user_id: str) -> list[Booking]:
    booking_ids = list(state.bookings.upcoming_of(user_id, state.now_ms))
    return [
        booking
        async for booking_id in paced(booking_ids)
        if (booking := state.bookings.by_id.get(booking_id))
    ]


def _balance(state: State, user_id: str, unit: Unit) -> int | float:
    account = state.passes.accounts.get(AccountKey(user_id, "", unit))
    return in_units(unit, account.balance if account else 0)


def _planned_units(state: State, user_id: str) -> set[Unit]:
    accounts = (state.passes.accounts.get(AccountKey(user_id, "", unit)) for unit in UNITS)
    return {account.key.unit for account in accounts if account and account.plan}


async def _clashes(
    state: State, desks: list[Assignment], bookings: list[Booking], receiver_id: str, now_ms: int
) -> list[ClashView]:
    """Return the receiver's desks that overlap these fixed desks or bookings, each with its first date."""
    theirs = rules.current_desks(state, receiver_id, now_ms)
    overlaps: list[tuple[_Desk, int]] = []
    async for desk in paced(desks, 1):
        overlaps += (
            (other, day) for other in theirs if (day := _first_shared_day(state, desk, other, now_ms))
        )
    async for booking in paced(await _upcoming(state, receiver_id) if desks else (), 1):
        if any(_holding(state, desks, booking)):
            overlaps.append((booking, _day_of(state, booking)))
    async for booking in paced(bookings, 1):
        others: tuple[_Desk, ...] = (
            *_holding(state, theirs, booking),
            *_booked_during(state, receiver_id, booking),
        )
        overlaps += ((other, _day_of(state, booking)) for other in others)
    first: dict[tuple[str, str], tuple[_Desk, int]] = {}
    async for other, day in paced(overlaps):
        seat = other.space_id, other.seat_id
        if seat not in first or day < first[seat][1]:
            first[seat] = other, day
    return [
        ClashView(
            *seat, label_of(state, *seat), date.fromordinal(day).isoformat(), isinstance(other, Assignment)
        )
        for seat, (other, day) in sorted(first.items(), key=lambda item: item[1][1])[:CLASHES_LISTED]
    ]


def _first_shared_day(state: State, one: Assignment, other: Assignment, now_ms: int) -> int:
    first = max(one.first_day, other.first_day, state.assignments.today(one.space_id, now_ms))
    week = range(first, min(one.last_day, other.last_day, first + 6) + 1)
    return next((day for day in week if one.weekdays & other.weekdays & days.weekday_bit(day)), 0)


def _holding(state: State, desks: list[Assignment], booking: Booking) -> Iterator[Assignment]:
    """Yield the fixed desks that their holder can use during a desk booking."""
    for desk in () if state.spaces.is_room(booking.space_id, booking.seat_id) else desks:
        if seating.seated_until(state, desk, booking.space_id, booking.start_cell, booking.end_cell):
            yield desk


def _booked_during(state: State, user_id: str, booking: Booking) -> Iterator[Booking]:
    """Yield the user's desk bookings that overlap a desk booking."""
    for other_id in state.bookings.live_during(user_id, days_of(booking.start_cell, booking.end_cell)):
        other = state.bookings.by_id[other_id]
        has_room = any(state.spaces.is_room(each.space_id, each.seat_id) for each in (booking, other))
        if not has_room and other.start_cell < booking.end_cell and booking.start_cell < other.end_cell:
            yield other


def _day_of(state: State, booking: Booking) -> int:
    zone = zone_of(state.spaces.by_id[booking.space_id].timezone)
    return instant_of_cell(booking.start_cell, zone).toordinal()
