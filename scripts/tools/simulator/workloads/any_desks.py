"""Turns some of the bookings that staff and deputies make into requests for any desk."""

import random

from msgspec.structs import replace

from deskraft.statemachine.booking.front_desk.model import BookFirstFree, BookFor
from scripts.tools.simulator.workloads.user_actions import ANNEX, SEATS, Chosen

ANY_DESK_SHARE = 0.5


def widened(chosen: Chosen, rng: random.Random) -> Chosen:
    """Return the action, or one that accepts any of several seats in the annex at the same time."""
    kind, command = chosen
    if not isinstance(command, BookFor) or command.want.space_id != ANNEX or rng.random() >= ANY_DESK_SHARE:
        return chosen
    positions = rng.sample(range(len(SEATS)), rng.randint(1, len(SEATS)))
    return kind, BookFirstFree(replace(command, want=replace(command.want, seat_id="")), tuple(positions))
