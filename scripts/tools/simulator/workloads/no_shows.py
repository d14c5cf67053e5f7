"""The workload in which staff mark no-shows, free seats, and restore no-shows."""

import random

from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.booking.bookings.model import BookSeat, DayGrid
from deskraft.statemachine.booking.checkin.model import SetCheckIn
from deskraft.statemachine.booking.front_desk.model import FreeSeat, MarkNoShow
from deskraft.statemachine.booking.policies import is_staff
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State
from scripts.tools.simulator.workloads.undo import restoring
from scripts.tools.simulator.workloads.user_actions import CORNER, SEATS, Chosen

UNTIMED_ID = "untimed"
UNTIMED_SLOTS = 4
SHARE = 0.2  # The probability that staff attend to a booking whose time is running.


def next_act(user_id: str, state: State, rng: random.Random, grace_minutes: int) -> Chosen | None:
    """Choose an action on a booking whose time is running, or set the corner's grace period."""
    if not is_staff(state, user_id, CORNER) or rng.random() >= SHARE:
        return None
    # The timer always comes before staff. So one booking is made while the timer is off.
    wanted_grace = grace_minutes if UNTIMED_ID in state.bookings.by_id else 0
    rule = state.check_ins.rules.get(CORNER)
    if rule is not None and rule.grace_minutes != wanted_grace:
        return "check-in-rule", SetCheckIn(CORNER, wanted_grace)
    now_cell = state.now_ms // CELL_MS
    if not wanted_grace:
        grid = DayGrid(state.spaces.by_id[CORNER].revision, 1, ((now_cell + 1, UNTIMED_SLOTS),))
        return "book-corner", BookSeat(
            UNTIMED_ID, CORNER, rng.choice(SEATS[1:]), now_cell + 1, UNTIMED_SLOTS, grid
        )
    bookings = (booking for booking in state.bookings.by_id.values() if booking.space_id == CORNER)
    running = [
        booking
        for booking in bookings
        if booking.status != "cancelled" and booking.start_cell <= now_cell < booking.end_cell
    ]
    if not running:
        return None
    booking = rng.choice(running)
    if booking.status == "released":
        return restoring(state, booking)
    if is_checked_in(state, booking):
        return "free", FreeSeat(booking.id)
    return "no-show", MarkNoShow(booking.id)
