"""Expands fixed desks into calendar feed events, one for each date on which the space is open."""

from collections.abc import Iterable
from datetime import date

from msgspec.structs import replace

from deskraft.api.core.views.assignments import Presence, presences_at
from deskraft.api.core.views.seat_holders import left_to_holder
from deskraft.node.delivery.icalendar import sequence_of
from deskraft.statemachine.booking.assignments.days import within
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State


def desks_on(state: State, desks: Iterable[Assignment], day: int, *, released: bool = False) -> list[Booking]:
    """Return the times at which fixed desks are held on a local date, given as an ordinal, as bookings.

    If `released` is true, a released day is included as a cancelled booking.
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
        space = state.spaces.by_id[space_id]
        for presence in presences_at(state, space, on, of_space):
            whole = replace(presence, id=f"{presence.id}-{on}", revision=_revision(state, space, presence))
            if presence.id in cancelled_ids:
                events.append(replace(whole, status="cancelled"))
            else:
                events += (_event(whole, part) for part in left_to_holder(state, whole))
    return events


def _revision(state: State, space: Space, day: Presence) -> str:
    """Return the latest revision that can have changed the day's times, for the event's `SEQUENCE`."""
    zone_data = state.zone_data.get(space.timezone, ())
    revisions = day.revision, space.revision, *(record.revision for record in zone_data[-1:])
    return max(filter(None, revisions), key=sequence_of)


def _event(whole: Presence, part: Presence) -> Booking:
    """Name a part of a day by its times, because no revision rises when a kept booking leaves the desk."""
    if (part.start_cell, part.end_cell) == (whole.start_cell, whole.end_cell):
        return whole
    return replace(part, id=f"{whole.id}-{part.start_cell}-{part.end_cell}")
