"""The workload that undoes cancellations, of desks, meetings and dates of series."""

import random

from deskraft.statemachine.booking.bookings.model import Booking, BookSeat, DayGrid
from deskraft.statemachine.booking.undo.model import RestoreBooking
from deskraft.statemachine.spaces.spaces.rules import rules_of
from deskraft.statemachine.state import State
from scripts.tools.simulator.workloads.user_actions import ANNEX, Chosen, windows_under

NEWEST = 3  # A user picks one of this many newest cancelled bookings.


def next_act(user_id: str, state: State, rng: random.Random, *, is_clerk: bool) -> Chosen | None:
    """Choose a cancelled booking to restore, whoever cancelled it. A clerk picks among the bookings of all users."""
    cancelled = [
        booking
        for booking in state.bookings.by_id.values()
        if booking.status == "cancelled" and (is_clerk or booking.user_id == user_id)
    ]
    if not cancelled:
        return None
    booking = rng.choice(sorted(cancelled, key=lambda booking: booking.cancelled_at_ms)[-NEWEST:])
    return restoring(state, booking)


def restoring(state: State, booking: Booking) -> Chosen:
    """Build the command that restores a booking."""
    space = state.spaces.by_id[booking.space_id]
    slots = (booking.end_cell - booking.start_cell) // space.slot_cells
    windows = windows_under(rules_of(state, ANNEX)) if space.id == ANNEX else ((booking.start_cell, slots),)
    grid = DayGrid(space.revision, space.slot_cells, windows)
    want = BookSeat(booking.id, space.id, booking.seat_id, booking.start_cell, slots, grid)
    return "restore", RestoreBooking(want)
