"""Finds out whether a report needs earlier settings that their full logs may have evicted.

A log does not record what it evicts. So one that is just full counts too, for the time before its oldest row.
"""

from collections.abc import Sequence

from deskraft.api.core.transport.pacing import paced
from deskraft.node.reports.booking_statistics import Span
from deskraft.statemachine.state import State


async def lacks_places(state: State, spans: Sequence[Span]) -> bool:
    """Return whether opening hours or states of seats within these spans may be lost."""
    past = state.past
    async for span in paced(spans, 1):
        space_id = span.space.id
        ends = [row.until_cell for row in past.openings.oldest_after_eviction(space_id)]
        for seat_id in ("", *past.seat_ids.get(space_id, ())):
            ends += (row.until_cell for row in past.seats.oldest_after_eviction((space_id, seat_id)))
        if span.start_cell < max(ends, default=0):
            return True
    return False


async def lacks_flat_rates(state: State, spans: Sequence[Span]) -> bool:
    """Return whether a user's terms or a space's pricing within these spans may be lost."""
    past, terms_end = state.past, 0
    async for user_id in paced(["", *past.terms.subjects()]):
        terms_end = max([terms_end, *(row.until_cell for row in past.terms.oldest_after_eviction(user_id))])
    for span in spans:
        pricing_ends = (row.until_cell for row in past.pricings.oldest_after_eviction(span.space.id))
        if span.start_cell < max([terms_end, *pricing_ends]):
            return True
    return False
