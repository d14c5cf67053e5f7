"""The days of fixed desks as events of a calendar feed: one for each date on which the space is open."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import date

from msgspec.structs import replace

from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.views.assignments import presences_at
from deskraft.statemachine.booking.assignments.days import within
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.state import State

DESKS_A_TURN = 500


async def days_of_desks(
    state: State, desks: Sequence[Assignment], first: int, last: int, most: int, *, released: bool = False
) -> list[Booking]:
    """From one date to another (ordinals), in whole dates until there are `most`. `released`: days given away are there as cancelled."""
    found: list[Booking] = []
    by_space: dict[str, list[Assignment]] = {}
    for each in desks:
        if each.first_day <= last and first <= each.last_day:
            by_space.setdefault(each.space_id, []).append(replace(each, released=()) if released else each)
    given_away = {each.id: each.released for each in desks}
    async for day in paced(range(first, last + 1) if by_space else (), 1 + DESKS_A_TURN // (1 + len(desks))):
        if len(found) >= most:
            break
        on = date.fromordinal(day)
        for space_id, of_space in by_space.items():
            for held in presences_at(state, state.spaces.by_id[space_id], on, of_space):
                is_away = within(given_away[held.id], day, day)
                found.append(
                    replace(held, id=f"{held.id}-{on}", status="cancelled" if is_away else "confirmed")
                )
    return found
