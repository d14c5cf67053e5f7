"""The UTC offsets with which the cluster resolves a space's local times, for pages and commands."""

from datetime import UTC, datetime
from functools import lru_cache
from itertools import pairwise

from deskraft.api.core.local_time import instant_of_cell
from deskraft.statemachine.record import CELL_MINUTES, CELL_SECONDS
from deskraft.statemachine.spaces.spaces.closing import offset_at
from deskraft.statemachine.spaces.spaces.model import Offsets
from deskraft.statemachine.state import State
from deskraft.wire.spaces import UtcOffsetView

YEARS_BEFORE = 1
YEARS_AHEAD = 2


def utc_offsets(state: State, zone: str) -> list[UtcOffsetView]:
    """Return the periods of a zone's offsets in the years around today, or none if the log lacks the zone."""
    history = state.zone_data.get(zone)
    year = datetime.fromtimestamp(state.now_ms // 1000, UTC).year
    return _periods(history[-1].offsets, year) if history else []


@lru_cache(maxsize=512)
def _periods(offsets: Offsets, year: int) -> list[UtcOffsetView]:
    first, end = (
        int(datetime(edge, 1, 1, tzinfo=UTC).timestamp()) // CELL_SECONDS
        for edge in (year - YEARS_BEFORE, year + YEARS_AHEAD + 1)
    )
    edges = [first, *(cell for cell, _ in offsets if first < cell < end), end]
    return [
        UtcOffsetView(
            instant_of_cell(start, UTC), instant_of_cell(until, UTC), offset_at(offsets, start) * CELL_MINUTES
        )
        for start, until in pairwise(edges)
    ]
