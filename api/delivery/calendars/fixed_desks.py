"""Expands fixed desks into calendar feed events, one for each date on which the space is open."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import date

from msgspec.structs import replace

from deskraft.api.core.views.assignments import presences_at
from deskraft.statemachine.booking.assignments.days import within
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.state import State


def desks_on(state: State, desks: Iterable[Assignment], day: int, *, released: bool = False) -> list[Booking]:
    """Return one booking for each fixed desk that is held on a local date, given as an ordinal.

    If `released` is true, a released day is included as a cancelled booking.
    """
    on = date.fromordinal(day)
    suffix = f"-{on}"
    by_space: dict[str, list[Assignment]] = {}
    cancelled_ids = set()
    for desk in desks:
        if desk.first_day <= day <= desk.last_day:
            by_space.setdefault(desk.space_id, []).append(replace(desk, released=()) if released else desk)
            if released and within(desk.released, day, day):
                cancelled_ids.add(desk.id)
    return [
        replace(
            presence,
            id=presence.id + suffix,
            status="cancelled" if presence.id in cancelled_ids else "confirmed",
        )
        for space_id, of_space in by_space.items()
        for presence in presences_at(state, state.spaces.by_id[space_id], on, of_space)
    ]
