"""Flags pending booking changes whose previously approved time is closed by a change of the space.

Before rules version 13, the administrator's list of affected bookings omitted these bookings.
Their owners are notified if the booking reverts to the approved time.
"""

from bisect import bisect_right
from collections.abc import Callable, Sequence
from itertools import accumulate
from operator import itemgetter

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.booking.bookings.model import Alternative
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
    """Set `approved_closed` on each pending change whose approved time in this space is now closed.

    `closed_on` takes a set of UTC days and returns the sorted, closed cell ranges around those days.
    """
    requests = tables.requests
    examined = _examined(tables, context)
    if not examined:
        return
    context.work += sum(map(len, examined)) * PLACE_WORK
    places = {
        booking_id: place
        for of_user in examined
        for booking_id, place in of_user.items()
        if place.space_id == space_id
    }
    closed = closed_on(
        {day for place in places.values() for day in days_of(place.start_cell, place.end_cell)}
    )
    for booking_id, place in places.items():
        at = bisect_right(closed, place.start_cell, key=itemgetter(1))
        if at < len(closed) and closed[at][0] < place.end_cell:
            requests.put(replace(requests.open[booking_id], approved_closed=True))


def _examined(tables: Tables, context: ApplyContext) -> list[dict[str, Alternative]]:
    """Return the approved seats and times of pending changes, grouped by user, up to MAX_PENDING_CHANGES_EXAMINED in total.

    Over the limit, the users with the most pending changes are omitted first.
    """
    by_user = tables.requests.approved_by_user
    if tables.requests.pending_change_count <= MAX_PENDING_CHANGES_EXAMINED:
        return list(by_user.values())
    if tables.version < gates.CLOSURE_SHARES or len(by_user) > MAX_PENDING_CHANGES_EXAMINED:
        return []
    context.work += len(by_user)
    ranked = [by_user[key] for key in sorted(by_user, key=lambda key: (len(by_user[key]), key))]
    return ranked[: bisect_right(list(accumulate(map(len, ranked))), MAX_PENDING_CHANGES_EXAMINED)]
