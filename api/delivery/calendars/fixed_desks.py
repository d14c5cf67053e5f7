"""Expands fixed desks into calendar feed events, one for each date on which the space is open."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import date

from msgspec.structs import replace

from deskraft.api.core.views.assignments import Presence, presences_at
from deskraft.api.core.views.seat_holders import left_to_holder
from deskraft.statemachine.booking.assignments.days import within
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.state import State


def desks_on(state: State, desks: Iterable[Assignment], day: int, *, released: bool = False) -> list[Booking]:
    """Return the times at which fixed desks are held on a local date, given as an ordinal, as bookings.

    If `released` is true, a day that is released, or that a kept booking fills, is a cancelled booking.
    """
    on = date.fromordinal(day)
    by_space: dict[str, list[Assignment]] = {}
    cancelled_ids = set()
    for desk in desks:
        if desk.first_day <= day <= desk.last_day:
            by_space.setdefault(desk.space_id, []).append(replace(desk, released=()) if released else desk)
            if released and within(desk.released, day, day):
                cancelled_ids.add(desk.id)
    events: list[Booking] = []
    for space_id, of_space in by_space.items():
        for presence in presences_at(state, state.spaces.by_id[space_id], on, of_space):
            parts = [] if presence.id in cancelled_ids else left_to_holder(state, presence)
            if released and not parts:
                parts = [replace(presence, status="cancelled")]
            events += (_event(part, on, number) for number, part in enumerate(parts))
    return events


def _event(part: Presence, on: date, number: int) -> Booking:
    """Give a part of a day its own id. A kept booking can split the day."""
    return replace(part, id=f"{part.id}-{on}-{number}" if number else f"{part.id}-{on}")
