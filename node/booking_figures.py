"""Counting bookings and people: how many there were, who did not come, and how long before they booked.

A booking counts on the local day on which it begins. What was given back is counted apart, and so is what was released because nobody had checked
in: a no-show. What staff has not approved is not counted. Zones, groups and their members are those of today. People are counted once in each row,
a guest for each booking, and whoever has erased their account not at all.

The work is done in slices between other tasks, over all bookings of the state and the archived ones of these days.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Literal, NamedTuple
from zoneinfo import ZoneInfo

from deskraft.node.archive.reader import ArchiveReader, scan
from deskraft.statemachine.records import (
    CELL_MINUTES,
    CELL_MS,
    CELL_SECONDS,
    ERASED,
    GUEST,
    Booking,
    Space,
)
from deskraft.statemachine.state import State

By = Literal["day", "seat", "zone", "group", "space", "lead"]

HOUR_MS = 3_600_000
# Hours before the start, and what booking less than that ahead is called.
LEADS = ((1, "hour"), (24, "day"), (72, "three-days"), (168, "week"), (720, "month"))
LATER = "later"


class Span(NamedTuple):
    """What is counted of a space: what begins in these cells."""

    space: Space
    start_cell: int
    end_cell: int


class Figures:
    """One row."""

    __slots__ = ("_leads", "_people", "bookings", "cancelled", "minutes", "no_shows")

    def __init__(self) -> None:
        self.bookings = 0
        self.minutes = 0
        self.cancelled = 0
        self.no_shows = 0
        self._people: set[str] = set()
        self._leads: Counter[int] = Counter()  # by whole hours

    def add(self, booking: Booking) -> None:
        """Count a booking."""
        if booking.status == "cancelled":
            self.cancelled += 1
            return
        if booking.status == "released":
            self.no_shows += 1
            return
        if booking.status != "confirmed":
            return
        self.bookings += 1
        self.minutes += (booking.end_cell - booking.start_cell) * CELL_MINUTES
        self._leads[lead_hours(booking)] += 1
        if booking.user_id != ERASED:
            self._people.add(booking.id if booking.user_id == GUEST else booking.user_id)

    @property
    def people(self) -> int:
        """How many there were."""
        return len(self._people)

    @property
    def median_lead_hours(self) -> int | None:
        """Half of the bookings were made less long before; None without any."""
        left = (self.bookings + 1) // 2
        for hours in sorted(self._leads):
            left -= self._leads[hours]
            if left <= 0:
                return hours
        return None


def lead_hours(booking: Booking) -> int:
    """How many whole hours before its start a booking was made; 0 when it had begun."""
    return max(0, booking.start_cell * CELL_MS - booking.created_at_ms) // HOUR_MS


async def figures_of(
    state: State, archive: ArchiveReader | None, spans: Sequence[Span], by: By
) -> tuple[Figures, dict[str, Figures]]:
    """All of it, and each row by its key. A booking of somebody in two groups is in both rows."""
    total, rows = Figures(), dict[str, Figures]()
    ranges = {span.space.id: (span.start_cell, span.end_cell) for span in spans}
    zones = {span.space.id: ZoneInfo(span.space.timezone) for span in spans}
    async for bookings in scan(state, archive, ranges):
        for booking in bookings:
            total.add(booking)
            for key in _keys(state, booking, by, zones[booking.space_id]):
                (rows.get(key) or rows.setdefault(key, Figures())).add(booking)
    return total, rows


def _keys(state: State, booking: Booking, by: By, zone: ZoneInfo) -> Iterable[str]:
    match by:
        case "day":
            return (datetime.fromtimestamp(booking.start_cell * CELL_SECONDS, zone).date().isoformat(),)
        case "seat":
            return (booking.seat_id,)
        case "zone":
            details = state.spaces.details_of(booking.space_id, booking.seat_id)
            return ("" if details is None else details.zone,)
        case "group":
            return state.accounts.groups_of(booking.user_id) or ("",)
        case "space":
            return (booking.space_id,)
    hours = lead_hours(booking)
    return (next((name for limit, name in LEADS if hours < limit), LATER),)
