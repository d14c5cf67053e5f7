"""Approved places that a change of the space closes while their booking has asked for another place.

The administrator's list shows bookings where they are, so it lacks these. Their users are told if the booking comes back.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Sequence
from operator import itemgetter

from msgspec.structs import replace

from deskraft.statemachine.keys import days_of
from deskraft.statemachine.limits import MAX_PENDING_CHANGES_EXAMINED
from deskraft.statemachine.store.tables import ApplyContext, Tables

PLACE_WORK = 4


def mark_closed(
    tables: Tables,
    context: ApplyContext,
    space_id: str,
    closed_on: Callable[[set[int]], Sequence[tuple[int, int]]],
) -> None:
    """Mark the requests whose approved place is closed. `closed_on` gives the closed ranges of cells, in order, around some UTC days."""
    requests = tables.requests
    if not 0 < requests.approved_count <= MAX_PENDING_CHANGES_EXAMINED:
        return
    context.work += requests.approved_count * PLACE_WORK
    places = {
        booking_id: place
        for of_user in requests.approved_by_user.values()
        for booking_id, place in of_user.items()
        if place.space_id == space_id
    }
    closed = closed_on({day for each in places.values() for day in days_of(each.start_cell, each.end_cell)})
    for booking_id, place in places.items():
        at = bisect_right(closed, place.start_cell, key=itemgetter(1))
        if at < len(closed) and closed[at][0] < place.end_cell:
            requests.put(replace(requests.open[booking_id], approved_closed=True))
