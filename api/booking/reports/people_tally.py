"""Counts each person's booked time, charges and no-shows, from the bookings and the pass ledger."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from datetime import date

from deskraft.api.core.local_time import instant_of_cell, zone_of
from deskraft.api.core.transport.pacing import paced
from deskraft.node.archive.columns import NO_PERSON, Batch, person_key
from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.booking_statistics import Span, all_batches
from deskraft.statemachine.booking.passes.model import LedgerLine
from deskraft.statemachine.record import CELL_MINUTES, CELL_MS
from deskraft.statemachine.state import State

# A charge without a date makes a report incomplete if it was made at most this long before the report's first day.
BOOKED_AHEAD_MS = 31 * 24 * 3_600_000


@dataclass(slots=True)
class Usage:
    """One person's counts. `charged` has stored amounts by unit, net of refunds."""

    desk_minutes: int = 0
    room_minutes: int = 0
    no_shows: int = 0
    charged: Counter[str] = field(default_factory=Counter)

    def add(self, other: Usage) -> None:
        """Add another person's counts."""
        self.desk_minutes += other.desk_minutes
        self.room_minutes += other.room_minutes
        self.no_shows += other.no_shows
        self.charged.update(other.charged)

    def is_empty(self) -> bool:
        """Return whether all counts are zero, as after a booking that was cancelled and refunded."""
        return not (self.desk_minutes or self.room_minutes or self.no_shows or any(self.charged.values()))


class PeopleTally:
    """The usage of some spaces by `person_key`, which is that of a member's id or of a guest's booking id."""

    def __init__(self, state: State, spans: Sequence[Span]) -> None:
        self._state = state
        self._spans = {span.space.id: span for span in spans}
        self.by_person: dict[int, Usage] = defaultdict(Usage)
        self.charges_incomplete = False

    async def count_bookings(self, archive: ArchiveReader) -> None:
        """Add the booked time within the spans, and the no-shows that start within them."""
        async for batch in all_batches(self._state, archive, list(self._spans.values())):
            span = self._spans[batch.space_id]
            if batch.status == "confirmed":
                self._count_time(batch, span)
            elif batch.status == "released":
                for person in batch.beginning_in(span.start_cell, span.end_cell).people:
                    self.by_person[person].no_shows += 1

    def _count_time(self, batch: Batch, span: Span) -> None:
        is_room = [self._state.spaces.is_room(batch.space_id, seat_id) for seat_id in batch.seat_ids]
        for person, seat, start, cells in zip(
            batch.people, batch.seats, batch.starts, batch.cells, strict=True
        ):
            minutes = (min(start + cells, span.end_cell) - max(start, span.start_cell)) * CELL_MINUTES
            if minutes <= 0:
                continue
            if is_room[seat]:
                self.by_person[person].room_minutes += minutes
            else:
                self.by_person[person].desk_minutes += minutes

    async def count_charges(self, first: date, last: date) -> None:
        """Add the charges and refunds for these local dates. A group's passes count for the member who spent them."""
        days = range(first.toordinal(), last.toordinal() + 1)
        start_ms = min((span.start_cell for span in self._spans.values()), default=0) * CELL_MS
        first_named_days = {space_id: self._first_named_day(span) for space_id, span in self._spans.items()}
        # The order does not matter here, and copying a full ledger in its order would hold up the event loop.
        lines: list[LedgerLine] = list(dict.values(self._state.passes.ledger))
        async for line in paced(lines):
            if line.kind not in ("spent", "refunded"):
                continue
            if not line.day:
                self.charges_incomplete |= line.at_ms >= start_ms - BOOKED_AHEAD_MS
            elif line.day in days and line.space_id in self._spans:
                is_named = line.day >= first_named_days[line.space_id]
                person = person_key(line.user_id) if is_named else NO_PERSON
                self.by_person[person].charged[line.key.unit] -= line.amount

    def _first_named_day(self, span: Span) -> int:
        """Return the first date within the space's retention period. The ledger is anonymised later than the bookings."""
        cutoff_cell = self._state.archive.view().redaction.cutoffs.get(span.space.id, 0)
        return instant_of_cell(cutoff_cell, zone_of(span.space.timezone)).toordinal()
